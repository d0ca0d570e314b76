# The module for the nodes of a hive. The benchmark replaces the words between @ signs.
{ name, nodes, pkgs, ... }:
let
  # Nodes whose packages are stand-ins can offer the real ones through an overlay.
  real = pkgs.realPackages or pkgs;
  server = with real; [
    systemd linux grub2 nix openssh sudo iptables dbus linux-pam shadow util-linux lvm2 e2fsprogs dhcpcd
    perl python3 curl git man-db nano rsync strace nginx postgresql
  ];
in
{
  environment.etc."@marked@".text = "@file@";
  # Without their context, the packages are evaluated but not built.
  environment.etc."@marked@-packages".text = builtins.unsafeDiscardStringContext (toString server);
  systemd.services."@marked@" = {
    wantedBy = [ "multi-user.target" ];
    environment.MARK = "@service@";
    environment.FIRST = if name == builtins.head (builtins.attrNames nodes) then "@first@" else "@notFirst@";
    script = "exec sleep infinity";
  };
}
