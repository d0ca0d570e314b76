# The systems of one guest, as a folder of links. They are those of tests/toplevels, but with a
# kernel, an initrd and an init that really boot.
{
  # The folder that parts.sh has filled.
  parts,
  # The public key that may log in.
  key,
  loader,
  # The folders of parts/modules that the initrd loads, and the kernel parameters that tell it how to boot.
  modules,
  layout,
}:
let
  system = "x86_64-linux";
  inherit (import ./toplevels { }) mkToplevel;
  build = import ./toplevels/build { inherit system; };
  part = name: /. + "${parts}/${name}";

  kernel = build.run "linux" (builtins.toFile "linux.sh" ''mkdir "$out" && cp "$image" "$out/bzImage"'') {
    image = part "bzImage";
  };
  initrd = build.run "initrd-linux" ./make-initrd.sh {
    busybox = part "busybox";
    modules = map (name: part "modules/${name}") (builtins.filter builtins.isString (builtins.split " " modules));
    init = ./stage-1.sh;
  };

  # With loglevel 6 the kernel prints its command line. The rest saves time under emulation.
  commonParams = [
    "console=ttyS0" "loglevel=6" "systemd.show_status=error" "printk.devkmsg=on"
    "mitigations=off" "nokaslr" "cryptomgr.notests" "audit=0" "lsm=capability" "init_on_alloc=0" "no_timer_check"
  ];

  make =
    name:
    {
      params ? [ ],
      card ? "eth0",
      authorized ? key,
      etc ? { },
      initrdFolder ? initrd,
    }:
    let
      standIn = mkToplevel {
        inherit name loader;
        kernelParams = commonParams ++ [ layout "guest.system=${name}" ] ++ params;
        etc = etc // { "ssh/authorized_keys" = authorized; };
        units."network-setup.service" = {
          wantedBy = [ "multi-user.target" ];
          text = ''
            [Service]
            Type=oneshot
            RemainAfterExit=yes
            ExecStart=/usr/bin/ip address replace 10.0.2.15/24 dev ${card}
            ExecStart=/usr/bin/ip link set ${card} up
          '';
        };
      };
      old = standIn.drvAttrs;
      # The paths of the stand-ins for a kernel and an initrd, and those of the real ones.
      swap = builtins.replaceStrings [ "${old.kernel}" "${old.initrd}" ] [ "${kernel}" "${initrdFolder}" ];
    in
    derivation (
      old
      // {
        args = [ "-eu" ./make-toplevel.sh ];
        makeStandIn = ./toplevels/build/toplevel.sh;
        inherit kernel;
        initrd = initrdFolder;
        secrets = "${initrd}/secrets";
        bootJson = swap old.bootJson;
        initFile = ./stage-2.sh;
        # The program reads the version from this name.
        systemd = build.tree "systemd-257" {
          links = builtins.listToAttrs (
            map (path: { name = path; value = "/usr/${path}"; }) [
              "lib/systemd/systemd" "lib/systemd/system-generators" "bin/bootctl" "bin/busctl" "bin/journalctl"
              "bin/systemctl" "bin/systemd-run" "bin/systemd-tmpfiles"
            ]
          );
        };
      }
    );
in
build.tree "systems" {
  links = builtins.mapAttrs (name: settings: "${make name settings}") {
    first = { };
    second = { };
    third = { };
    fourth = { };
    # Without an initrd that it can unpack, the kernel finds no root file system and panics.
    panic.initrdFolder = build.tree "initrd-damaged" { files.initrd = "This is no archive.\n"; };
    no-disk.params = [ "guest.root=/dev/missing" ];
    hang.params = [ "guest.hang" ];
    emergency.etc.fstab = "none /data missingfs defaults 0 0\n";
    no-network.card = "eth7";
    no-login.authorized = "";
  };
}
