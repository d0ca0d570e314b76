# Nodes for TestFingerprintsStayTheSame. An edit outdates the recorded fingerprints, so add a node instead.
# The packages are stand-ins with fixed paths, because a real derivation's path depends on the test's store.
{
  outputs =
    { self }:
    let
      package = name: {
        type = "derivation";
        inherit name;
        system = "x86_64-linux";
        outputName = "out";
        outPath = "/nix/store/00000000000000000000000000000000-${name}";
        drvPath = "/nix/store/11111111111111111111111111111111-${name}.drv";
      };
      system = package "nixos-system-web-26.05";
    in
    {
      nixosConfigurations.plain.config.system.build.toplevel = system;

      nodes.full = {
        host = "web.invalid";
        ssh = { user = "ann"; options = [ "Port=2222" ]; };
        elevate = "sudo";
        expect.hostName = "web";
        ignoreUnits = [ "backup-*" ];
        deploy = { specialisation = "safe"; autoRollback = true; };
        toplevel = system;
        profiles.tools = { package = package "tools-1"; activate = "sh ${self}/script.sh"; };
        secrets.encrypted = { age = "${self}/secret.age"; owner = "ann"; mode = "0440"; restartUnits = [ "app.service" ]; };
        secrets.file.file = "/keys/token";
        secrets.command.command = [ "pass" "show" "token" ];
        before = [ { name = "drain"; run = "touch /run/drained"; undo = "rm /run/drained"; } ];
        after = [
          { name = "migrate"; run = "sh ${self}/script.sh"; stdin.command = [ "pass" "show" "db" ]; }
          { name = "healthy"; check.run = "true"; within = "30s"; autoRollback = true; }
          { name = "put"; put = { path = "/etc/x"; text = [ "key=" { age = "${self}/secret.age"; } ]; }; }
        ];
      };

      # These fields are stored under other names.
      nodes.renamed = {
        toplevel = system;
        deploy = { confirmTimeout = "5m"; settleTime = "1s"; keepGenerations = 3; };
        facts.level = { run = "cat /level"; user = "ann"; };
        after = [ { name = "raise"; description = "to 3"; user = "ann"; run = "echo 3 >/level"; check = { fact = "level"; user = "bob"; equals = "3"; }; } ];
      };

      colmenaHive = {
        __schema = "v0.5";
        metaConfig = { };
        nodes.bee.config = {
          system.build.toplevel = system;
          deployment = {
            targetHost = "bee.invalid";
            targetPort = 2022;
            targetUser = "root";
            keys.token = {
              text = null; keyFile = "/keys/token"; keyCommand = null;
              path = "/run/keys/token"; user = "root"; group = "root"; permissions = "0600"; uploadAt = "pre-activation";
            };
          };
        };
      };
    };
}
