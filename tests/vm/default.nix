# The NixOS tests, by the names of their checks. Each is short: it names hosts, the
# systems that they may get and the node maps, and which scenarios the program
# `scenario` plays with them on the deployer (see ../scenario). The rig plays the same.
#
# Each runs in containers, which need no KVM, and in virtual machines, which have a kernel
# and a boot loader.
{
  pkgs,
  # The programs for a pkgs, as package.nix makes them.
  programs,
}:
let
  inherit (pkgs) lib;
  tests = {
    two-targets = ./two-targets.nix;
    broken-maps = ./broken-maps.nix;
    recovery = ./recovery.nix;
    verdicts = ./verdicts.nix;
    elevation = ./elevation.nix;
    lockout-reboot = ./lockout-reboot.nix;
  };

  # A test keeps all of its evaluated NixOS systems in memory, and `nix flake check` keeps every
  # test until it exits. So the paths come from a second copy of the test, which Nix can free as
  # soon as it has them. The first copy is only evaluated for other attributes, such as `driver`.
  withoutKeepingSystems =
    makeTest:
    let
      paths = { inherit (makeTest { }) drvPath outPath; };
    in
    makeTest { } // { inherit (builtins.deepSeq paths paths) drvPath outPath; };

  play =
    kind:
    lib.mapAttrs' (
      name: file:
      lib.nameValuePair "${kind}-${name}" (
        withoutKeepingSystems (
          _:
          import ./play.nix {
            inherit pkgs programs;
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
  ]
)
