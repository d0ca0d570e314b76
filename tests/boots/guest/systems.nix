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
  # A folder whose program "install" writes /boot in the running guest; empty for the script of the stand-ins.
  installer,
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

  # The kernel skips the zeros behind an archive.
  largeInitrd = build.run "initrd-large" (builtins.toFile "large.sh" ''
    mkdir "$out" && cat "$initrd/initrd" >"$out/initrd" && truncate -s +8M "$out/initrd"
  '') { inherit initrd; };

  # With loglevel 6 the kernel prints its command line. The rest saves time under emulation.
  commonParams = [
    "console=ttyS0" "loglevel=6" "systemd.show_status=error" "printk.devkmsg=on"
    "mitigations=off" "nokaslr" "cryptomgr.notests" "audit=0" "lsm=capability" "init_on_alloc=0" "no_timer_check"
    # qemu keeps translated code by its address. With random addresses, it would translate the libraries again for each process.
    "norandmaps"
  ];

  # A build of the boot loader: the version of its systemd, and a package whose program installs it. A working one is on the disk already.
  loaderBuild = version: script: {
    inherit version;
    package = build.tree "loader-${version}" { scripts."sbin/grub-install" = script; };
  };
  working = version: loaderBuild version "#!/bin/sh\n";

  # The lines behind exec are those by which nixpkgs' installers name their folder, their limit and their GRUB.
  installerOf =
    { package, ... }: limit:
    build.tree "install-boot-loader" {
      scripts.install = ''
        #!/bin/sh -e
        export LOADER=${loader} LOADER_PACKAGE=${package} LOADER_TIMEOUT=0 LOADER_LIMIT=${limit}
        ${if installer == "" then "" else "[ ! -d /run/systemd/system ] || exec ${/. + installer}/install \"$@\""}
        ${package}/sbin/grub-install
        exec /bin/bash ${build.host}/install-boot-loader.sh "$@"
        ${
          if loader == "grub" then
            "<attr name=\"bootPath\">\n<string value=\"/boot\" />\n<attr name=\"grub\">\n<string value=\"${package}\" />\n<attr name=\"configurationLimit\">\n<int value=\"${limit}\" />"
          else
            "EFI_SYS_MOUNT_POINT = Path(\"/boot\")\nBOOT_MOUNT_POINT = Path(\"/boot\")\nCAN_TOUCH_EFI_VARIABLES = \"\" == \"1\"\nCONFIGURATION_LIMIT = int(\"${limit}\")"
        }
      '';
    };

  # As system.autoUpgrade does, it makes a system the default without anybody's help.
  upgrade = {
    wantedBy = [ "multi-user.target" ];
    text = ''
      [Service]
      ExecStart=/bin/sh -ec 'new=$$(readlink /run/booted-system); nix-env -p /nix/var/nix/profiles/system --set $$new; $$new/bin/switch-to-configuration boot; echo the guest has upgraded itself >/dev/console'
    '';
  };

  # A service with data, which notes each version that opens it.
  shop = version: {
    wantedBy = [ "multi-user.target" ];
    text = ''
      [Service]
      Type=oneshot
      RemainAfterExit=yes
      StateDirectory=shop
      ExecStart=/bin/sh ${builtins.toFile "shop-${version}" "echo ${version} >>/var/lib/shop/opened"}
    '';
  };

  make =
    name:
    {
      params ? [ ],
      card ? "eth0",
      authorized ? key,
      etc ? { },
      initrdFolder ? initrd,
      # Without it, a switch leaves the network up, but a boot doesn't start it.
      networkAtBoot ? true,
      networkRequires ? "",
      bootLoader ? working "257",
      limit ? 100,
      units ? { },
      faults ? { },
    }:
    let
      standIn = mkToplevel {
        inherit name loader faults;
        kernelParams = commonParams ++ [ layout "guest.system=${name}" ] ++ params;
        etc = etc // { "ssh/authorized_keys" = authorized; };
        units = units // {
          "network-setup.service" = {
            wantedBy = if networkAtBoot then [ "multi-user.target" ] else [ ];
            text = ''
              [Unit]
              Requires=${networkRequires}
              [Service]
              Type=oneshot
              RemainAfterExit=yes
              ExecStart=/usr/bin/ip address replace 10.0.2.15/24 dev ${card}
              ExecStart=/usr/bin/ip link set ${card} up
              ExecStart=/usr/bin/ip route replace default via 10.0.2.2
            '';
          };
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
        installBootLoader = "${installerOf bootLoader (toString limit)}/install";
        initFile = ./stage-2.sh;
        # The program reads the version from this name.
        systemd = build.tree "systemd-${bootLoader.version}" {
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
    no-driver.initrdFolder = derivation (initrd.drvAttrs // { without = "virtio_blk"; });
    # Only this unit pulls in the network, so that stays down whichever job systemd deletes.
    cycle.networkAtBoot = false;
    # systemd drops either job of the cycle by chance, so each unit requires the other.
    cycle.networkRequires = "loop.service";
    cycle.units."loop.service" = {
      wantedBy = [ "multi-user.target" ];
      text = "[Unit]\nRequires=network-setup.service\nBefore=network-setup.service\nAfter=network-setup.service\n[Service]\nExecStart=/bin/true\n";
    };
    hang.params = [ "guest.hang" ];
    emergency.etc.fstab = "/dev/vdz /data ext4 x-systemd.device-timeout=3s 0 0\n";
    no-network.card = "eth7";
    bad-mount.faults.mount = "fails";
    lasting-mount.faults.mount = "fails-until-reboot";
    no-login.authorized = "";
    offline.networkAtBoot = false;
    offline-too.networkAtBoot = false;
    upgrades = { networkAtBoot = false; units."upgrade.service" = upgrade; };
    old-shop.units."shop.service" = shop "1.0";
    new-shop = { units."shop.service" = shop "2.0"; faults.unit = "fails"; };
    limited.limit = 1;
    limited-large = { limit = 1; initrdFolder = largeInitrd; };
    limited-no-disk = { limit = 1; params = [ "guest.root=/dev/missing" ]; };
    new-loader.bootLoader = working "998";
    broken-loader.bootLoader = loaderBuild "999" (builtins.readFile ./break-loader.sh);
    # It needs an initrd with systemd.
    hanging-job.params = [ "guest.job" ];
  };
}
