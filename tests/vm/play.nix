# Makes a NixOS test of a scenario file. The machines are prepared by the test script,
# through the driver's own console: neither ssh nor the program under test has a part
# in it. Then the program `scenario` plays on the deployer.
{
  pkgs,
  packages,
  # Virtual machines or containers: vm.nix, container.nix.
  kind,
}:
let
  inherit (pkgs) lib;
  inherit (builtins)
    attrNames
    attrValues
    concatMap
    concatStringsSep
    elemAt
    genList
    length
    listToAttrs
    mapAttrs
    toJSON
    ;
  machines = import ./machines.nix { inherit pkgs packages kind; };
in
name:
{
  # Scenarios, in order; see ../scenario/cmd/scenario.
  scenarios,
  # Hosts by name, which is also that of their nodes. Targets come first, in list order.
  #   port     the only port that its sshd listens on
  #   module   what its first system and all others have, beside what every host has
  #   systems  what else each system has that it may get, by name
  #   seen     what it serves in the end: { serverName; page; certificate; }
  #   boots    the host and the system that it is booted into without any transport:
  #            it is the baseline
  #   reboots  whether a scenario reboots it; only for virtual machines
  hosts,
  # A function of `node`, which makes a node of a host's name, a system's name and
  # settings: the node maps by attribute of the deployer's flake.
  maps,
  # More outputs of that flake, as Nix text; `maps` is in scope.
  outputs ? "{ }",
  # ssh client configuration that the operator gives.
  clientConfig ? "",
  # Python that prepares a host, given `host`, `keys` and the configuration's machine.
  prepare ? (_: ""),
}:
let
  names = lib.naturalSort (attrNames hosts);
  targets = builtins.filter (host: !(hosts.${host} ? boots)) names;
  baselines = builtins.filter (host: hosts.${host} ? boots) names;
  rebooting = builtins.filter (host: hosts.${host}.reboots or false) names;
  addresses = listToAttrs (
    genList (i: {
      name = elemAt names i;
      value = "192.168.1.${toString (101 + i)}";
    }) (length names)
  );

  # A host whose next systems are in `system.build.deployed`. They aren't part of the
  # host's own closure, so they have to be copied.
  machine =
    host:
    {
      port,
      module ? { },
      systems ? { },
      reboots ? false,
      ...
    }:
    {
      extendModules,
      nodes,
      containers,
      ...
    }:
    {
      imports = [
        (machines.target { inherit port; })
        module
        # The address that the test script adds would not survive a reboot.
        (lib.mkIf reboots {
          networking.interfaces.eth1.ipv4.addresses = [
            {
              address = addresses.${host};
              prefixLength = 24;
            }
          ];
        })
      ];
      system.build.stored = lib.optional (hosts.${host} ? boots) (booted (nodes // containers) host);
      # Only the paths: a derivation would keep its evaluated system in memory.
      system.build.deployed = mapAttrs (
        system: more:
        (extendModules {
          modules = [
            more
            { environment.etc.deployed.text = system; }
          ];
        }).config.system.build.toplevel.outPath
      ) systems;
    };
  deployed =
    nodes: host: system:
    nodes.${host}.system.build.deployed.${system};
  booted = nodes: host: deployed nodes hosts.${host}.boots.host hosts.${host}.boots.system;

  flake =
    nodes:
    pkgs.writeText "flake.nix" ''
      { outputs = _: let maps = builtins.fromJSON (builtins.readFile ./maps.json); in maps // ${outputs}; }
    '';
  mapsFile =
    nodes:
    pkgs.writeText "maps.json" (
      toJSON (
        maps (
          host: system: settings:
          {
            name = host;
            inherit host;
            toplevel = "${deployed nodes host system}";
          }
          // settings
        )
      )
    );

  clientFile = pkgs.writeText "client.conf" clientConfig;

  # As tests/scenario/cmd/scenario reads it.
  described =
    host:
    {
      node = host;
      inherit host;
      inherit (hosts.${host}) port;
    }
    // hosts.${host}.seen or { };
  world = pkgs.writeText "world.json" (
    toJSON {
      flake = "/root/fleet";
      program = "deploy-ssh";
      clientConfig = "/root/client.conf";
      ssh = {
        user = "root";
        key = "/root/onlooker";
        knownHosts = "/root/onlooker.known_hosts";
      };
      targets = map described targets;
      baseline = if baselines == [ ] then null else described (builtins.head baselines);
    }
  );

  # What the deployer's store has, though its system doesn't.
  given =
    nodes:
    [
      (flake nodes)
      (mapsFile nodes)
      clientFile
      world
    ]
    ++ concatMap (host: attrValues nodes.${host}.system.build.deployed) targets;

  enterBaseline = nodes: host: ''
    with subtest("${host} gets the system that is deployed elsewhere"):
        ${host}.succeed("nix-env -p /nix/var/nix/profiles/system --set ${booted nodes host}")
        ${concatStringsSep "\n    " (kind.enter host)}
  '';
in
pkgs.testers.runNixOSTest {
  name = "deploy-ssh-${name}";
  inherit (kind) requiredFeatures;

  ${kind.option} = mapAttrs machine hosts // {
    deployer =
      { nodes, containers, ... }:
      {
        imports = [ (machines.deployer { hosts = addresses; }) ];
        system.build.stored = given (nodes // containers);
      };
  };

  testScript =
    { nodes, containers }:
    let
      all = nodes // containers;
    in
    ''
      ${concatStringsSep "\n" (map (host: "${host}.start(allow_reboot=True)") rebooting)}
      start_all()

      ${concatStringsSep "\n" (map (name: kind.prepare name all.${name}) (attrNames all))}
      ${concatStringsSep "\n" (map (enterBaseline all) baselines)}
      with subtest("keys, addresses and the flake are in place"):
          keys = deployer.succeed(
              "mkdir -p -m 700 /root/.ssh /root/fleet",
              "ssh-keygen -q -t ed25519 -N \"\" -f /root/.ssh/id_ed25519",
              "ssh-keygen -q -t ed25519 -N \"\" -f /root/onlooker",
              "cp ${flake all} /root/fleet/flake.nix",
              "cp ${mapsFile all} /root/fleet/maps.json",
              "install -m 600 ${clientFile} /root/client.conf",
              "cat /root/.ssh/id_ed25519.pub /root/onlooker.pub",
          ).strip()
          for host, address in (
              ${concatStringsSep "\n        " (map (host: "(${host}, \"${addresses.${host}}\"),") names)}
          ):
              host.wait_for_unit("sshd.service")
              host.succeed(
                  f"mkdir -p -m 700 /root/.ssh && echo '{keys}' > /root/.ssh/authorized_keys",
                  "card=${kind.card}"
                  f" && ip link set $card up && ip address replace {address}/24 dev $card",
              )
              deployer.wait_until_succeeds(f"ping -c 1 -w 1 {address}", timeout=60)
      ${prepare all}
      print(deployer.succeed("scenario run ${concatStringsSep " " scenarios} --world ${world}"))
      # The driver ends by running a command on each machine, but it has lost its shell in a reboot.
      ${concatStringsSep "\n" (map (host: "${host}.crash()") rebooting)}
    '';
}
