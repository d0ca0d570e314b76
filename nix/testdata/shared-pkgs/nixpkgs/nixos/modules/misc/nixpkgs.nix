{ options, lib, ... }:
let
  given = options.nixpkgs;
  first = option: builtins.head option.definitions;
  overlays = builtins.concatLists given.overlays.definitions;
  imported = import ../../.. {
    inherit overlays;
    system = first (if given.hostPlatform.isDefined then given.hostPlatform else given.system);
    config = builtins.foldl' (all: more: all // more) { } given.config.definitions;
  };
  isOverridden = builtins.any (args: args.pkgs.condition or false) options._module.args.definitions;
in
{
  options.nixpkgs = {
    pkgs = { };
    config.default = { };
    overlays.default = [ ];
    system = { };
    localSystem.default = null;
    hostPlatform = { };
    buildPlatform.default = if given.hostPlatform.isDefined then _: null else throw "there is no hostPlatform";
  };
  config = {
    _module.args.pkgs = lib.mkOverride 100 (if given.pkgs.isDefined then (first given.pkgs).appendOverlays overlays else imported);
    assertions = [ { assertion = isOverridden || !given.hostPlatform.isDefined || given.localSystem.highestPrio == 1500; } ];
  };
}
