# The options of NixOS that nix/target.nix reads to make its rules.
{ lib, ... }:
let
  switch = default: lib.mkOption { type = lib.types.bool; inherit default; };
  sudo = enabled: {
    enable = switch enabled;
    execWheelOnly = switch false;
    wheelNeedsPassword = switch true;
    extraRules = lib.mkOption { type = lib.types.listOf lib.types.anything; default = [ ]; };
  };
in
{
  options.security = {
    sudo = sudo true;
    sudo-rs = sudo false;
  };
}
