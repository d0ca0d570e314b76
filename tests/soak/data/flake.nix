# One host of the data soak. Each commit rewrites config.json; commit.go describes it.
{
  outputs = { self }:
    let
      inherit (builtins) concatLists concatStringsSep elem elemAt fromJSON genList length listToAttrs match readFile;
      config = fromJSON (readFile ./config.json);
      lib = import ./nix/lib.nix;
      inherit (import ./toplevels { }) mkToplevel;
      inherit (import ./toplevels/build { system = "x86_64-linux"; }) tree;

      has = trait: elem trait config.traits;
      only = condition: list: if condition then list else [ ];
      onlyUnits = condition: units: if condition then units else { };
      wanted = lines: { wantedBy = [ "multi-user.target" ]; text = concatStringsSep "\n" lines + "\n"; };

      folder = elemAt config.folders (length config.lines);
      # A list with the folder's name in /var/lib, or null.
      state = match "/var/lib/(.*)" folder;

      package = tree "shop-${toString config.major}.0" {
        scripts."bin/shop" = ''
          #!/bin/sh
          exec ${config.shop} -major ${toString config.major} "$@"
        '';
      };
      shop = arguments: only (has "socket") [ "[Unit]" "Requires=shop.socket" ]
        ++ [ "[Service]" "Type=notify" "Environment=TUNING=${toString config.tunings}" "ExecStart=${package}/bin/shop ${arguments}" ];
      withFiles = arguments:
        shop "${arguments} --dir ${folder}${if has "link" then " -link" else ""}"
        ++ (if has "dynamic" then [ "DynamicUser=yes" "User=shop-dynamic" ] else [ "User=shop" ])
        ++ only (state != null) [ "StateDirectory=${elemAt state 0}" ];
      fileUnits = { "shop.service" = wanted (withFiles "-port 7000"); }
        // onlyUnits (has "worker") { "worker.service" = wanted (withFiles "-port 7001 -at-stop"); };

      postgresMajor = baseNameOf folder;
      postgres = tree "postgresql-${postgresMajor}.0" {
        links = listToAttrs (map (name: { name = "bin/${name}"; value = "${config.postgres}/${postgresMajor}/bin/${name}"; }) [
          "initdb" "pg_controldata" "pg_ctl" "pg_dump" "pg_dumpall" "pg_isready" "pg_resetwal" "pg_restore" "pg_upgrade" "postgres" "psql" "vacuumdb"
        ]);
      };
      # As on NixOS, the server makes a cluster if its folder has none.
      postgresUnits = {
        "shop.service" = wanted ([ "[Unit]" "Wants=postgresql.service" "After=postgresql.service" ]
          ++ shop "-port 7000 -psql ${config.postgres}/18/bin/psql" ++ [ "User=shop" ]);
        "postgresql.service" = wanted [
          "[Service]"
          "User=postgres"
          "KillSignal=SIGINT"
          "KillMode=mixed"
          "StateDirectory=postgresql postgresql/${postgresMajor}"
          "StateDirectoryMode=0750"
          "Environment=PGDATA=${folder}"
          "ExecStartPre=/bin/sh -c 'test -e ${folder}/PG_VERSION || ${postgres}/bin/initdb --no-sync --locale=C --wal-segsize=1'"
          "ExecStart=${postgres}/bin/postgres"
          "ExecStartPost=/bin/sh -c 'until ${postgres}/bin/pg_isready -q; do sleep 0.1; done'"
          "ExecStartPost=${postgres}/bin/psql -Xqc 'create table if not exists orders (name text)'"
        ];
      };

      keeper = if has "postgres" then "postgresql.service" else "shop.service";
      wakers = onlyUnits (has "socket") { "shop.socket" = wanted [ "[Socket]" "ListenStream=127.0.0.1:7000" ]; }
        // onlyUnits (has "wants") {
          "billing.timer" = wanted [ "[Timer]" "OnActiveSec=1" "OnUnitInactiveSec=1" "AccuracySec=10ms" ];
          "billing.service".text = "[Unit]\nWants=${keeper}\nAfter=${keeper}\nStartLimitIntervalSec=0\n[Service]\nType=oneshot\nExecStart=/bin/true\n";
        };

      toplevel = mkToplevel {
        name = "shop";
        inherit (config) label;
        units = (if has "postgres" then postgresUnits else fileUnits) // wakers;
        tmpfiles = only (state == null) [ "d ${folder} 0750 shop shop" ];
        faults = if config.broken then { unit = "fails"; } else { };
      };

      moveModule = line: from: to:
        if has "postgres" then lib.postgresUpgrade { from = 17; to = 18; }
        else lib.moveData { service = [ "shop.service" ] ++ only (has "worker" && line == "complete") [ "worker.service" ]; inherit from to; };
      moves = concatLists (genList (i:
        let line = elemAt config.lines i; in
        only (line != "none") [ (moveModule line (elemAt config.folders i) (elemAt config.folders (i + 1))) ]) (length config.lines));
      chat = lib.mkModule { name = "chat"; config = { }; make = _: { before = [ { name = "announce"; on = "deployer"; run = "sleep 1"; } ]; }; } { };
    in
    {
      inherit toplevel;
      nodes.${config.host} = {
        inherit toplevel;
        modules = moves ++ only (has "chat") [ chat ];
        deploy.settleTime = "0s";
        deploy.confirmTimeout = config.confirmTimeout;
        deploy.autoRollback = if has "unless-upgraded" then "unless-upgraded" else has "auto-rollback";
      };
    };
}
