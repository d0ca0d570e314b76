# Nix on a machine of a NixOS test, where there are no substituters to wait for.
{ lib, ... }:
{
  nix.settings = {
    substituters = lib.mkVMOverride [ ];
    extra-substituters = lib.mkVMOverride [ ];
  };
  # In nix.settings, people write features as a list or as a string, and the two don't merge.
  nix.extraOptions = "extra-experimental-features = nix-command flakes";
}
