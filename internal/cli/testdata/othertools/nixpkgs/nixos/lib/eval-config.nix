# As much of NixOS as a hive needs. The test puts the stand-in's module system beside this folder.
{ system, modules, specialArgs }:
(import ../../modules.nix).evalModules {
  inherit specialArgs;
  modules = modules ++ [ { _module.freeformType = null; platform = system; } ];
}
