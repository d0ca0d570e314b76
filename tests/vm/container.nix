# Containers, which systemd-nspawn runs in Nix's sandbox: they need no KVM. They have no
# kernel and no boot loader: the driver starts each with its own first system.
{ pkgs }:
{
  option = "containers";
  # Older drivers ask for KVM in any case.
  requiredFeatures.kvm = false;

  machine = {
    # The driver leaves it out of containers.
    system.switch.enable = true;
    # The sandbox forbids both set-user-ID programs and access control lists, so the units
    # that make them would fail.
    security.enableWrappers = false;
    networking.resolvconf.enable = false;
    # Group ids above 65535 don't exist there, and a default of systemd names one.
    systemd.services.systemd-sysctl.enable = false;
    # It needs kernel modules that the machine below may not have.
    networking.firewall.enable = false;
  };
  target = { };

  card = "eth1";

  prepare =
    name: machine:
    let
      system = machine.system.build.toplevel;
      closure = pkgs.closureInfo { rootPaths = [ system ] ++ machine.system.build.stored; };
    in
    ''
      with subtest("${name} has a store of its own"):
          ${name}.succeed("sh ${./own-store.sh} ${closure} ${system}")
          # systemd reports its progress to the driver through this socket. Some drivers stop reading
          # once the container is ready, and a full socket then blocks systemd forever.
          ${name}.succeed("mount --bind /dev/null /run/host/notify")
    '';
  enter = host: [
    ''${host}.succeed("/nix/var/nix/profiles/system/bin/switch-to-configuration switch")''
  ];
}
