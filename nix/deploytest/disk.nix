# A virtual machine that can be deployed to. Unlike other machines of a NixOS test, it has a boot loader,
# and a Nix store on its own disk.
{ lib, ... }:
{
  virtualisation = {
    useBootLoader = lib.mkVMOverride true;
    useEFIBoot = lib.mkVMOverride true;
    # The image is only as large as its contents. The disk takes no space until it is written.
    diskSize = lib.mkDefault 16384;
    fileSystems."/".autoResize = lib.mkVMOverride true;
  };
  boot.growPartition = lib.mkVMOverride true;
  # These replace the boot loader of a real machine's configuration.
  boot.loader = {
    systemd-boot.enable = lib.mkVMOverride true;
    grub.enable = lib.mkVMOverride false;
    generic-extlinux-compatible.enable = lib.mkVMOverride false;
    efi.canTouchEfiVariables = lib.mkVMOverride true;
    efi.efiSysMountPoint = lib.mkVMOverride "/boot";
  };
}
