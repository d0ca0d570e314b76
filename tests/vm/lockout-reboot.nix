# What needs a kernel and a boot loader: NixOS's firewall locks the deployer out and the host
# rolls back, and then a deploy reboots the host through systemd-boot.
_:
let
  systems = {
    good = { };
    other = { };
    closed.services.openssh.openFirewall = false;
  };
in
{
  scenarios = [
    "LockOut"
    "Reboot"
  ];
  hosts.web1 = {
    port = 2201;
    reboots = true;
    inherit systems;
  };
  maps =
    node:
    builtins.mapAttrs (system: _: [ (node "web1" system { ssh.options = [ "Port=2201" ]; }) ]) systems;
}
