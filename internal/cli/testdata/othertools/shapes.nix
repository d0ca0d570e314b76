# Maps in the shapes that deploy-rs and colmena read.
rec {
  package = name: derivation { inherit name; system = "x86_64-linux"; builder = "/bin/sh"; };
  system = name: package "nixos-system-${name}-26.05";

  # As deploy-rs's activate functions, whose program must never be evaluated.
  activate =
    base: script:
    let
      env = args: { inherit (args) name; outPath = throw "the wrapper is evaluated"; override = f: env (args // f args); } // args.passthru or { };
    in
    env {
      name = "activatable-${base.name}";
      paths = [ base { text = "#!/bin/sh\nset -euo pipefail\n${script}\n"; } (throw "deploy-rs's program is evaluated") ];
    };
  # Other profiles are deployed with their wrapper.
  wrap = base: script: activate base script // removeAttrs (package "activatable-${base.name}") [ "name" ];
  home = wrap (package "home-manager-generation") "$PROFILE/activate";
  nixos = name: activate (system name) ''
    if [[ "''${BOOT:-}" == "1" ]]
    then
      $PROFILE/bin/switch-to-configuration boot
    else
      cd /tmp
      $PROFILE/bin/switch-to-configuration switch
      sed -i '/^default /d' /boot/loader/loader.conf
    fi
  '';

  mac = { hostname = "mac"; sshUser = "root"; profiles.system.path = wrap (package "darwin-system-26.05") "HOME=/var/root $PROFILE/activate"; };

  deploy = {
    sshUser = "ann";
    user = "root";
    sshOpts = [ "-o" "ConnectTimeout 7" "-p" "2200" ];
    deploy-ssh.after = [ { name = "shared"; run = "true"; } ];
    nodes = {
      web = {
        hostname = "10.0.0.2";
        sshOpts = [ "-tA" "-p 2222" "-i" "/keys/my key" ];
        sudo = "doas -u";
        fastConnection = true;
        confirmTimeout = 45;
        unknownToBoth = throw "read";
        profiles.system = { path = nixos "web"; activationTimeout = 600; };
        profiles.home = { user = "bob"; path = home; };
        deploy-ssh = { optional = true; after = [ { name = "own"; run = "true"; } ]; ssh.options = [ "Compression=yes" ]; };
      };
      db = { hostname = "db.example"; magicRollback = false; profiles.system = { sshUser = "root"; path = nixos "db"; }; };
      home = {
        hostname = "laptop";
        profilesOrder = [ "tools" ];
        profiles.home-manager = { user = "ann"; path = home; };
        profiles.tools = { user = "ann"; sshUser = "root"; profilePath = "/opt/tools"; path = wrap (package "tools") ":"; };
      };
      tunnel = { hostname = "tunnel"; sshOpts = [ "-L" "80:localhost:80" ]; profiles.system.path = nixos "tunnel"; };
      custom = { hostname = "custom"; profiles.system.path = activate (system "custom") "if [ -e /x ]; then migrate; fi\n$PROFILE/bin/switch-to-configuration switch"; };
    };
  };

  # As colmena's makeHive.
  node = name: deployment: passthru: {
    options.passthru.definitions = passthru;
    config.system.build.toplevel = system name;
    config.deployment = {
      targetHost = name;
      targetPort = null;
      targetUser = "root";
      sshOptions = [ ];
      privilegeEscalationCommand = [ "sudo" "-H" "--" ];
      tags = [ ];
      keys = { };
      buildOnTarget = false;
      allowLocalDeployment = false;
      replaceUnknownProfiles = true;
    } // deployment;
  };
  keys = builtins.mapAttrs (name: key: {
    text = null; keyFile = null; keyCommand = null;
    path = "/run/keys/${name}"; user = "root"; group = "root"; permissions = "0600"; uploadAt = "pre-activation";
  } // key);
  withKeys = given: hive // { nodes.vault = node "vault" { keys = keys given; } [ { deploy-ssh.secrets.own.command = [ "echo" "own secret" ]; } ]; };
  hive = {
    __schema = "v0.5";
    metaConfig.allowApplyAll = false;
    nodes = {
      web = node "web" { targetHost = "10.0.0.3"; targetPort = 2022; targetUser = "ann"; tags = [ "eu" "env:prod" ]; } [
        { deploy-ssh.ignoreUnits = [ "own.service" ]; }
        { deploy-ssh.expect.hostName = "web"; other = throw "read"; }
      ];
      alias = node "alias" { targetUser = null; } [ ];
      vault = node "vault" { keys = keys { token.text = "the text of a key"; }; } [ ];
      laptop = node "laptop" { targetHost = null; allowLocalDeployment = true; } [ ];
    };
  };

  raw = {
    meta = {
      nixpkgs = { path = ./nixpkgs; overlays = [ ]; config = { }; stdenv.hostPlatform.system = "x86_64-linux"; };
      specialArgs.domain = "example.org";
      nodeSpecialArgs.db.domain = "example.net";
    };
    defaults = { name, domain, ... }: { deployment.targetHost = "${name}.${domain}"; system.build.toplevel = system name; };
    web = { nodes, ... }: { deployment.targetPort = nodes.db.config.deployment.targetPort + 1; };
    db = [ { deployment.targetPort = 2200; } { deployment.tags = [ "data" ]; } ];
  };
}
