# The machines of the NixOS tests: a host that is deployed to, and a deployer.
{
  pkgs,
  # What package.nix makes.
  packages,
  # Virtual machines or containers: vm.nix, container.nix.
  kind,
}:
let
  inherit (pkgs) lib;
  inherit (packages) deploy-ssh scenario;

  # What all machines have.
  common.imports = [
    kind.machine
    ../../nix/deploytest/offline.nix
  ];
in
{
  # A host that is deployed to. It has a store of its own.
  #
  # Its address isn't part of its system, and the driver's network module is kept
  # from making it so: the baseline boots into another host's system.
  target =
    { port }:
    {
      imports = [
        common
        kind.target
      ];
      virtualisation.interfaces.eth1.vlan = 1;
      networking.useDHCP = false;
      services.openssh = {
        enable = true;
        startWhenNeeded = false;
        ports = [ port ];
        authorizedKeysInHomedir = true;
        # Scenarios count connections and sessions.
        settings.LogLevel = "VERBOSE";
      };
    };

  # Where deploys are started, and looked at from.
  deployer =
    { hosts }:
    {
      imports = [ common ];
      networking.hosts = lib.mapAttrs' (name: address: lib.nameValuePair address [ name ]) hosts;
      environment.systemPackages = [
        deploy-ssh
        scenario
        pkgs.curl
        pkgs.openssl
      ];
    };
}
