# lib.runDeployTest: a NixOS test with a host that boots its old system, and a deployer that has the new one.
# options.nix has the arguments.
arguments:
let
  inherit (arguments.old.pkgs or (throw "deploy-ssh.lib.runDeployTest: `old.pkgs` is missing")) lib;
  inherit ((lib.evalModules { modules = [ ./options.nix { config = arguments; } ]; }).config)
    name
    package
    old
    new
    node
    defaults
    deployer
    testScript
    ;
  inherit (old) pkgs;

  # Anyone can read this key in the store, so it must stay in tests.
  keyPair = pkgs.runCommand "deploy-test-key" { nativeBuildInputs = [ pkgs.openssh ]; } ''
    mkdir $out
    ssh-keygen -q -t ed25519 -N "" -C deploy-test -f $out/key
  '';
  keyFile = "ssh/deploy_test_key";

  everyMachine = {
    imports = [ ./offline.nix ];
    # Outside Nix's sandbox, as in the interactive driver, a step could otherwise reach real machines.
    virtualisation.restrictNetwork = lib.mkVMOverride true;
  };

  # The key is good for any user, whatever the configuration says about home folders. A definition would be lost
  # beside a forced one, or else replace the host's own files, so this adds to the merged value.
  acceptsTheKey =
    { config, ... }:
    let
      file = "/etc/${keyFile}.pub";
      setting = config.services.openssh.settings.AuthorizedKeysFile or null;
    in
    {
      options.services.openssh.authorizedKeysFiles = lib.mkOption {
        type = lib.types.listOf lib.types.str;
        apply = files: files ++ [ file ];
      };
      config.services.openssh = {
        authorizedKeysFiles = lib.mkDefault [ ];
        # That setting comes first in sshd_config, so only a Match block wins over it.
        extraConfig = lib.mkIf (setting != null) (lib.mkAfter "Match all\nAuthorizedKeysFile ${toString setting} ${file}");
      };
    };

  host = {
    imports = [
      everyMachine
      ./disk.nix
      acceptsTheKey
    ];
    environment.etc."${keyFile}.pub" = {
      source = "${keyPair}/key.pub";
      mode = "0444";
    };
    # This service is the driver's shell. A new nixpkgs changes it, and the driver doesn't survive its restart.
    systemd.services.backdoor.restartIfChanged = lib.mkVMOverride false;
  };

  deployerWithFleet = {
    imports = [
      everyMachine
      deployer
    ];
    environment.systemPackages = [ package ];
    environment.variables.DEPLOY_SSH_FLAKE = "/root/fleet";
    environment.etc.${keyFile} = {
      source = "${keyPair}/key";
      mode = "0600";
    };
    virtualisation.additionalPaths = [ nodeFile ];
  };

  # The new system is the host of a second test, which never runs. So it has the same virtual hardware and address
  # as the old one, and the modules of its own nixpkgs.
  testOf =
    system: script:
    system.pkgs.testers.runNixOSTest {
      name = "deploy-${name}";
      node = {
        inherit (system) specialArgs;
        # Real configurations set nixpkgs.hostPlatform, overlays and the like.
        pkgsReadOnly = false;
      };
      nodes = {
        ${name}.imports = [ host ] ++ system.modules;
        deployer = deployerWithFleet;
      };
      testScript = script;
    };
  test = testOf old (preparation + testScript);
  oldHost = test.nodes.${name};
  newHost = (testOf new "").nodes.${name};

  exported = import ./export.nix {
    inherit name node defaults;
    address = oldHost.networking.primaryIPAddress;
    port = builtins.head oldHost.services.openssh.ports;
    key = "/etc/${keyFile}";
    configuration = {
      config = newHost;
      inherit (new) pkgs;
    };
  };
  nodeFile = pkgs.writeText "node.json" (builtins.toJSON exported);
  flakeFile = pkgs.writeText "flake.nix" ''
    { outputs = _: { nodes = import ./import.nix (builtins.fromJSON (builtins.readFile ./node.json)); }; }
  '';
  importFile = pkgs.writeText "import.nix" (builtins.readFile ./import.nix);

  machine = builtins.replaceStrings [ "-" ] [ "_" ] name;
  port = exported.node.ssh.port or exported.defaults.ssh.port;
  # The flake is a copy, because Nix refuses to parse JSON from a store path that has references.
  preparation = ''
    ${machine}.start(allow_reboot=True)
    deployer.start()
    ${machine}.wait_for_unit("multi-user.target")
    deployer.wait_for_unit("multi-user.target")
    deployer.wait_for_open_port(${toString port}, "${exported.node.host}")
    deployer.succeed(
        "mkdir /root/fleet",
        "cp ${flakeFile} /root/fleet/flake.nix",
        "cp ${importFile} /root/fleet/import.nix",
        "cp ${nodeFile} /root/fleet/node.json",
    )

  '';
in
test
