# Virtual machines: each has a kernel, a disk and a boot loader of its own.
_: {
  # The test driver's option for them.
  option = "nodes";
  requiredFeatures = { };

  # What each machine has, and a host that is deployed to.
  machine =
    { config, ... }:
    {
      # With enough cores, `nix flake check` runs all 17 machines at once. They must fit in 16 GB.
      virtualisation.memorySize = 768;
      virtualisation.additionalPaths = config.system.build.stored;
    };
  target = {
    imports = [ ../../nix/deploytest/disk.nix ];
    virtualisation.diskSize = 4096;
  };

  # The card for network 1, by the MAC address that the driver gives it: its name depends on
  # the system, and the baseline runs another host's.
  card = "$(grep -l ^52:54:00:12:01: /sys/class/net/*/address | cut -d/ -f5)";

  # Python that prepares a machine.
  prepare = _: _: "";
  # Python statements that take a host to its profile's system.
  enter = host: [
    ''${host}.succeed("/nix/var/nix/profiles/system/bin/switch-to-configuration boot")''
    "${host}.shutdown()"
    "${host}.start()"
  ];
}
