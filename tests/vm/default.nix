# The NixOS tests, by the names of their checks. Each is short: it names hosts, the
# systems that they may get and the node maps, and which scenarios the program
# `scenario` plays with them on the deployer (see ../scenario). The rig plays the same.
#
# Each runs in virtual machines, which have a kernel and a boot loader. Some also run in
# containers, which need no KVM.
{
  pkgs,
  # The programs for a pkgs, as package.nix makes them.
  programs,
}:
let
  inherit (pkgs) lib;
  # Shared by all tests, because each call filters and hashes the sources again.
  packages = programs pkgs;
  tests = {
    two-targets = ./two-targets.nix;
    broken-maps = ./broken-maps.nix;
    recovery = ./recovery.nix;
    verdicts = ./verdicts.nix;
    elevation = ./elevation.nix;
    lockout-reboot = ./lockout-reboot.nix;
    trial-boot = ./trial-boot.nix;
  };

  # An evaluated test keeps all of its NixOS systems in memory, and `nix flake check` keeps every
  # test until it exits. So what Nix asks of a derivation comes from separate copies of the test,
  # which it can free at once. The remaining copy is only evaluated for attributes such as `driver`.
  withoutKeepingSystems =
    makeTest:
    let
      # An attribute that is not evaluated yet would keep the whole copy alive.
      strictly = values: builtins.deepSeq values values;
    in
    makeTest { }
    // {
      inherit (strictly { inherit (makeTest { }) name system outputName; }) name system outputName;
      inherit (strictly { inherit (makeTest { }) drvPath outPath; }) drvPath outPath;
    };

  play =
    kind:
    lib.mapAttrs' (
      name: file:
      lib.nameValuePair "${kind}-${name}" (
        withoutKeepingSystems (
          _:
          import ./play.nix {
            inherit pkgs packages;
            kind = import ./${kind}.nix { inherit pkgs; };
          } name (import file { inherit pkgs; })
        )
      )
    );
in
play "vm" tests
# A test runs in Nix's sandbox, where no program can change its user: neither sudo nor doas.
# And a container has neither a boot loader nor its own kernel modules for the firewall.
// play "container" (
  removeAttrs tests [
    "elevation"
    "lockout-reboot"
    "trial-boot"
  ]
)
