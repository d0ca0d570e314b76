# Trial boots through systemd-boot: a good system becomes the default after one reboot, and the
# host leaves a system without a network by itself.
{ pkgs }:
let
  systems = {
    good = { };
    offline.networking.interfaces.eth1.ipv4.addresses = pkgs.lib.mkForce [ ];
  };
in
{
  scenarios = [ "TrialBoot" ];
  hosts.web1 = {
    port = 2201;
    reboots = true;
    inherit systems;
  };
  maps =
    node:
    builtins.mapAttrs (system: _: [ (node "web1" system { ssh.options = [ "Port=2201" ]; }) ]) systems;
}
