# The fleet of the soak. `.#round-N` brings every host to a system that none has seen before. A file in /var/soak on a
# host makes a step or a service fail there, also after a reboot.
{
  outputs = { self }:
    let
      inherit (builtins) genList listToAttrs toString;
      # The soak writes its numbers here.
      hosts = 0;
      rounds = 0;
      toplevels = import ./toplevels { };
      system = n: toplevels.mkToplevel {
        name = "round-${toString n}";
        # Too large to travel inside a command, so the host fetches it from the run's cache.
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
          { name = "answers"; check.run = "[ ! -e /var/soak/check ]"; goBack = true; }
          { name = "back in the pool"; on = "deployer"; run = "${pool "in"}; ${peak}"; }
        ];
        nodes = let toplevel = system n; in genList (i: rec {
          inherit toplevel;
          name = "h${toString i}";
          host = name;
          secrets.password = { file = "/root/soak/password-${name}"; restart = [ "shop.service" ]; };
        }) hosts;
      };
      # Each node has a system of its own here, because nodes that share one may share a machine.
      swapped = round 0 // { nodes = map (n: n // { toplevel = toplevels.mkToplevel { name = "own-${n.name}"; }; }) (round 0).nodes; };
    in
    { first = system 0; inherit swapped; } // listToAttrs (genList (n: { name = "round-${toString n}"; value = round n; }) rounds);
}
