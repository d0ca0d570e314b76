{
  description = "Modules: a database upgrade, on a server that leaves its pool meanwhile";

  # No inputs: this example runs without a network. `./deploy-ssh` and `./toplevels` are links to folders of this
  # project. In your flake, the library is `deploy-ssh.lib` of the input, and the system a real one.
  outputs =
    { self }:
    let
      lib = import ./deploy-ssh/lib.nix;
      toplevels = import ./toplevels { };
      poolMember = import ./pool-member.nix lib;
    in
    {
      # The hosts that `deploy-ssh apply` deploys.
      nodes = {
        # Who can read the secrets. Yours are in ~/.ssh/id_ed25519.pub.
        recipients = [ (builtins.readFile ./alice.pub) ];
        nodes.web1 = {
          host = "web1";
          toplevel = toplevels.mkToplevel {
            name = "web1";
            web.page = "Hello from web1.\n";
            units."postgresql.service" = {
              text = ''
                [Service]
                Environment=PGDATA=/var/lib/postgresql/17
                ExecStartPre=test -e /var/lib/postgresql/17/PG_VERSION
                ExecStart=sleep infinity
              '';
              wantedBy = [ "multi-user.target" ];
            };
          };
          secrets.db-password = {
            age = ./secrets/db-password.age;
            restartUnits = [ "postgresql.service" ];
          };
          modules = [
            (poolMember {
              server = "web1";
              url = "https://localhost/";
              token.age = ./secrets/pool-token.age;
            })
            (lib.postgresUpgrade {
              from = 16;
              to = 17;
              package = "${./stand-ins}";
            })
          ];
        };
      };
    };
}
