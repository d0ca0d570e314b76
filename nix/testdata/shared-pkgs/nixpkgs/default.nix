# A stand-in for nixpkgs with a single package.
arguments@{ system, config, overlays }:
let
  package = attrs: derivation attrs // { overrideAttrs = more: package (attrs // more); };
  isAllowed = config.allowUnfreePredicate or (_: true) { pname = "hello"; };
  base = {
    _type = "pkgs";
    inherit config overlays;
    lib = import ./lib/modules.nix;
    path = ./.;
    stdenv.hostPlatform = { inherit system; };
    appendOverlays = more: import ./. (arguments // { overlays = overlays ++ more; });
    hello = package { name = "hello"; builder = "none"; inherit system isAllowed; };
  };
  pkgs = builtins.foldl' (prev: overlay: prev // overlay pkgs prev) base overlays;
in
pkgs
