# Nix on a machine of a NixOS test, where there are no substituters to wait for.
{ lib, ... }:
{
  nix.settings = {
    substituters = lib.mkForce [ ];
    experimental-features = [
      "nix-command"
      "flakes"
    ];
  };
}
