{ system, modules, specialArgs }:
let
  lib = import ../../lib/modules.nix;
  finish = configuration: configuration // {
    inherit (configuration._module.args) pkgs;
    extendModules = more: finish (configuration.extendModules more);
  };
in
finish (lib.evalModules {
  inherit specialArgs;
  modules = [ ../modules/misc/nixpkgs.nix { nixpkgs.system = lib.mkDefault system; } ] ++ modules;
})
