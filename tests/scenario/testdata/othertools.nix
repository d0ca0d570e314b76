# One host in the shapes of deploy-rs, clan and colmena. The file `version` names its system and its home.
{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      version = builtins.readFile ./version;
      system = mkToplevel { name = version; };
      package = name: command: derivation {
        inherit name;
        system = "x86_64-linux";
        builder = "/bin/dash";
        PATH = "/usr/bin:/bin";
        args = [ "-ec" "mkdir $out; ${command}" ];
      };
      activate = base: text: package "activatable-${base.name}" ''
        install ${builtins.toFile "script" "#!/bin/sh\n${text}\n"} $out/deploy-rs-activate
      '' // { paths = [ base { inherit text; } ]; };
      ours.deploy-ssh.deploy.settleTime = "0s";
    in
    {
      first = mkToplevel { name = "first"; };
      nixosConfigurations.spare.config.system.build.toplevel = mkToplevel { name = "spare"; };

      deploy.nodes.web = ours // {
        hostname = "web";
        sshOpts = [ "-p" "2201" ];
        profiles.system = { sshUser = "root"; groups = "servers"; path = activate system "$PROFILE/bin/switch-to-configuration switch"; };
        profiles.home = { sshUser = "ann"; groups = "homes"; path = activate (package "home" "") "echo ${version} $(id -un) >$HOME/active"; };
      };

      clan = {
        clanInternals = { };
        inventory.machines.machine.deploy = { targetHost = "root@web:2201"; buildHost = "root@builder:2202"; };
        nixosConfigurations.machine = {
          options.passthru.definitions = [ ours ];
          config.system.build.toplevel = system;
          config.sops = { secrets.password = { }; age.keyFile = "/var/lib/sops-nix/key.txt"; };
          config.clan.core.vars.settings.secretStore = "sops";
        };
      };

      colmenaHive = {
        __schema = "v0.5";
        nodes.web.options.passthru.definitions = [ ours ];
        nodes.web.config.system.build.toplevel = system;
        nodes.web.config.deployment = {
          targetHost = "web";
          targetPort = 2201;
          targetUser = "root";
          keys.".env" = {
            keyCommand = [ "${package "print" "ln -s /usr/bin/printf $out/print"}/print" "VERSION=%s" version ];
            path = "/srv/app/.env";
            user = "ann";
            group = "root";
            permissions = "0600";
            uploadAt = "pre-activation";
          };
        };
      };
    };
}
