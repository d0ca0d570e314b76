# The file versions/NODE names each node's system. The version "bad" fails its health check, and "kernel" needs a reboot.
{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      version = name: builtins.readFile ./versions/${name};
      system = name: toplevels.mkToplevel ({
        name = "${name}-${version name}";
        etc = { version = version name; } // (if builtins.pathExists ./tofu.json then { "tofu.json" = builtins.readFile ./tofu.json; } else { });
      } // (if version name == "kernel" then { kernel = "6.13"; } else { }));
      node = name: { host = "not-yet.invalid"; toplevel = system name; };
    in
    {
      first = toplevels.mkToplevel { name = "first"; };

      nodes = {
        # None of these may hold up a deploy.
        rollout = { ask = true; canary = 1; pause = "1h"; selection = "explicit"; };
        defaults = {
          deploy = { settleTime = "0"; autoRollback = true; };
          after = [ { name = "healthy"; check.run = "! grep bad /run/current-system/etc/version"; within = "1s"; autoRollback = true; } ];
        };
        n1 = node "n1" // { secrets.token.file = "/root/token"; deploy.buildOnTarget = true; };
        n2 = node "n2" // { optional = true; };
        n3 = node "n3" // { dependsOn = [ "n2" ]; };
      };

      nixosConfigurations.n1.config.system.build.toplevel = system "n1";

      otherHive = with import ./shapes.nix; hive // {
        nodes.n1 =
          let base = (import ./shapes.nix).node "n1" { targetHost = null; keys = keys { token.keyFile = "/root/token"; }; } [ ];
          in base // { config = base.config // self.nixosConfigurations.n1.config; };
      };
    };
}
