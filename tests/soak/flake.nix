# The fleet of the soak. `.#round-N` brings every host to a system that none has seen before. `.#beside-N` adds two
# profiles, and `.#profiles-N` has only those. A file in /var/soak on a host makes a step, a service or a profile fail there,
# also after a reboot.
{
  outputs = { self }:
    let
      inherit (builtins) genList listToAttrs toString;
      # The soak writes its numbers here.
      hosts = 0;
      rounds = 0;
      toplevels = import ./toplevels { };
      # The noise of a healthy host, which must fail no deploy: a worker, a failed health probe, a port scan, and now and then
      # a service that exits once.
      noise = n:
        let
          wanted = text: { wantedBy = [ "multi-user.target" ]; inherit text; };
          # Without output, because the census would count their sockets to the journal as leaks.
          service = settings: script: wanted "[Unit]\nStartLimitIntervalSec=0\n[Service]\nStandardOutput=null\n${settings}\nExecStart=/bin/sh -c '${script}'\n";
          every = rounds: units: if n - n / rounds * rounds == 1 then units else { };
        in
        every 3 {
          "noise-worker.service" = service "Restart=always\nRestartSec=3" "sleep 2";
          "noise-port.socket" = wanted "[Socket]\nListenStream=127.0.0.1:7007\nAccept=yes\n";
          "noise-port@.service".text = "[Service]\nExecStart=/bin/false\n";
          "noise-scan.service" = service "Type=oneshot" "systemd-run -u noise-probe false; nc -z 127.0.0.1 7007; true";
        } // every 12 {
          "noise-late.service" = service "Restart=on-failure\nRestartSec=2" "mkdir /run/noise-${toString n} && exit 1; exec sleep infinity";
        };
      noisy = n: arguments: toplevels.mkToplevel (arguments // { units = arguments.units // noise n; });
      system = n: noisy n {
        name = "round-${toString n}";
        # Too large to travel inside a script, so its stream has a session of its own.
        payload = if n / 5 * 5 == n then { incompressible = 1000000 + n; } else { };
        units."shop.service" = {
          wantedBy = [ "multi-user.target" ];
          text = ''
            [Unit]
            ConditionPathExists=/run/deploy-ssh-secrets/password
            [Service]
            Type=oneshot
            RemainAfterExit=yes
            Environment=ROUND=${toString n}
            ExecStart=/bin/sh -ec '[ ! -e /var/soak/service ]; read -r serial _ </run/deploy-ssh-secrets/password; echo "$ROUND $serial" >>/var/lib/shop'
          '';
        };
        # It stops with the shop. No switch restarts it for its own sake, and the secret's restart doesn't name it.
        units."front.service" = {
          wantedBy = [ "multi-user.target" ];
          text = ''
            [Unit]
            Requires=shop.service
            After=shop.service
            ConditionPathExists=/run/deploy-ssh-secrets/password
            [Service]
            Type=oneshot
            RemainAfterExit=yes
            ExecStart=/bin/sh -ec 'read -r serial _ </run/deploy-ssh-secrets/password; echo "$serial" >>/var/lib/front'
          '';
        };
        # It fails when its deploy has released the host's lock.
        units."mortal.service" = {
          wantedBy = [ "multi-user.target" ];
          text = ''
            [Unit]
            ConditionPathExists=/var/soak/late
            [Service]
            ExecStart=/bin/sh -c 'until grep -q " 0 0 " /nix/var/deploy-ssh-hold; do sleep 0.5; done; sleep 1; exit 1'
          '';
        };
        # It cuts the host off once, in a switch that has a rollback timer. Now and then it misses the SIGTERM of emergency mode,
        # and holds that up until its timeout, which must be shorter than the deployer's patience.
        units."trap.service" = {
          wantedBy = [ "multi-user.target" ];
          text = ''
            [Unit]
            ConditionPathExists=|/var/soak/emergency
            ConditionPathExists=|/var/soak/hang
            ConditionPathExists=|/var/soak/lasting
            [Service]
            Type=oneshot
            TimeoutStopSec=50
            ExecCondition=/bin/sh -c 'for run in /run/deploy-ssh/*/; do cd $run; [ ! -e back.sh ] || [ -e test.result ] || exit 0; done; exit 1'
            ExecStart=/bin/sh -c 'if rm /var/soak/hang; then systemctl stop ssh.service; fi'
            ExecStart=/bin/sh -c 'if rm /var/soak/emergency; then systemctl --no-block --job-mode=replace-irreversibly start emergency.target; fi'
            ExecStart=/bin/sh -c 'if mv /var/soak/lasting /var/soak/lasts; then sh /var/soak/lasts; fi'
            ExecStart=/bin/sleep infinity
          '';
        };
        # A test host has no console on which the real one could wait for a password.
        units."emergency.service".text = "[Unit]\nDefaultDependencies=no\n[Service]\nExecStart=/bin/sleep infinity\n";
        # It looks healthy most of the time, and systemd never calls it failed.
        units."worker.service" = {
          wantedBy = [ "multi-user.target" ];
          text = ''
            [Unit]
            ConditionPathExists=/var/soak/loop
            StartLimitIntervalSec=0
            [Service]
            Restart=always
            ExecStart=/bin/sh -c 'sleep 1; exit 1'
          '';
        };
      };
      pool = state: "echo ${state} $DEPLOY_SYSTEM >>/root/soak/pool-$DEPLOY_NODE";
      peak = "grep -hs VmHWM /proc/$SOAK_PID/status >>/root/soak/peaks || :";
      round = n: {
        defaults.before = [
          { name = "out of the pool"; on = "deployer"; run = pool "out"; undo = pool "in"; }
          { name = "dump"; run = "[ ! -e /var/soak/step ]; echo $DEPLOY_SYSTEM >>/var/lib/dumps"; }
        ];
        defaults.after = [
          { name = "answers"; check.run = "[ ! -e /var/soak/check ]"; autoRollback = true; }
          { name = "back in the pool"; on = "deployer"; run = "${pool "in"}; ${peak}"; }
        ];
        nodes = let toplevel = system n; in genList (i: rec {
          inherit toplevel;
          name = "h${toString i}";
          host = name;
          secrets.password = { file = "/root/soak/password-${name}"; restartUnits = [ "shop.service" ]; };
        }) hosts;
      };
      # Its activation notes its package in $HOME/active when it has run to its end. `flawed NAME` tests whether
      # /var/soak/NAME is there and names another package, so that the rollback to that one works.
      package = name: n: work: derivation {
        name = "${name}-round-${toString n}";
        system = "x86_64-linux";
        builder = "/bin/dash";
        PATH = "/usr/bin:/bin";
        script = ''
          #!/bin/sh -e
          flawed() { [ -e "/var/soak/$1" ] && [ "$(cat "/var/soak/$1")" != ${placeholder "out"} ]; }
          : >"$HOME/active"
          sleep 0.3
          ${work}
          echo ${placeholder "out"} >"$HOME/active"
        '';
        args = [ "-ec" ''mkdir $out; echo 1 >$out/gen-version; printf %s "$script" >$out/activate; chmod +x $out/activate'' ];
      };
      profiles = n: {
        home.user = "alice";
        home.kind = "home-manager";
        home.package = package "home" n ''
          if flawed home; then exit 1; fi
          mkdir -p "$HOME/.local/state/home-manager/gcroots"
          ln -sfn ${placeholder "out"} "$HOME/.local/state/home-manager/gcroots/current-home"
        '';
        app.user = "root";
        app.activate = "./activate";
        app.package = package "app" n ''
          [ ! -e "$HOME/.ssh/away" ] || mv "$HOME/.ssh/away" "$HOME/.ssh/authorized_keys"
          if flawed login; then mv "$HOME/.ssh/authorized_keys" "$HOME/.ssh/away"; fi
        '';
      };
      withProfiles = n: nodes: map (node: node // { profiles = profiles n; profilesOrder = [ "home" "app" ]; }) nodes;
      beside = n: round n // { nodes = map (node: node // { profilesOrder = [ "system" "home" "app" ]; }) (withProfiles n (round n).nodes); };
      profilesAlone = n: { nodes = withProfiles n (map (node: { inherit (node) name host; }) (round n).nodes); };
      everyRound = name: nodeMap: listToAttrs (genList (n: { name = "${name}-${toString n}"; value = nodeMap n; }) rounds);
      # Each node has a system of its own here, because nodes that share one may share a machine.
      swapped = round 0 // { nodes = map (n: n // { toplevel = toplevels.mkToplevel { name = "own-${n.name}"; }; }) (round 0).nodes; };
    in
    { first = system 0; inherit swapped; } // everyRound "round" round // everyRound "beside" beside // everyRound "profiles" profilesAlone;
}
