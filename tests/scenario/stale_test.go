package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// A job writes the token where agenix would. Two services read it, and the shop refuses the token "bad-token".
// A tunnel to sshd reads it too, and stays closed with the token "typo".
// Another job restarts the mail service before it moves the link to its new secret, as sops-nix does.
const staleFlake = `{
  outputs = { self }:
    let
      inherit (import ./toplevels { }) mkToplevel;
      service = text: { wantedBy = [ "multi-user.target" ]; text = "[Unit]\nAfter=decrypt.service\n[Service]\n${text}\n"; };
      node = token: port: restartStale: [ {
        name = "web";
        ssh.port = if token == "typo" || token == "next" then 2222 else 22;
        deploy = { inherit restartStale; autoRollback = true; settleTime = "1s"; };
        toplevel = mkToplevel {
          name = "web";
          units = {
            "decrypt.service" = {
              wantedBy = [ "multi-user.target" ];
              text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'mkdir -p /run/agenix; echo TOKEN=${token} >/run/agenix/token'\n";
            };
            "sops-install-secrets.service" = {
              wantedBy = [ "multi-user.target" ];
              text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/sh -c 'mkdir -p /run/${token}; echo TOKEN=${token} >/run/${token}/token; "
                + "systemctl try-restart mail; ln -sfn /run/${token} /run/secrets'\n";
            };
            "mail.service" = service "EnvironmentFile=-/run/secrets/token\nExecStart=/bin/sleep 9999";
            "billing.service" = service "EnvironmentFile=/run/agenix/token\nExecStart=/bin/sleep 9999";
            "shop.service" = service "EnvironmentFile=/run/agenix/token\nExecStartPre=/bin/sh -c 'echo refused $TOKEN; test $TOKEN != bad-token'\nExecStart=/bin/sleep 9999";
            "newt.service" = service ("EnvironmentFile=/run/agenix/token\nExecStart=/bin/sh -c 'test $TOKEN != typo || exec sleep 9999; "
              + "exec systemd-socket-activate -l 2222 /usr/lib/systemd/systemd-socket-proxyd 127.0.0.1:22'");
            "site.service" = service "ExecStart=/usr/bin/python3 -m http.server --bind 127.0.0.1 ${port}";
          };
        };
      } ];
    in {
      first = mkToplevel { name = "first"; };
      leaked = node "leaked" "8471" false;
      rotated = node "fresh" "8472" false;
      restarting = node "fresh" "8472" null;
      typo = node "typo" "8472" null;
      next = node "next" "8472" null;
      bad = node "bad-token" "8472" null;
    };
}
`

func TestStaleServicesAndClosedPorts(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, staleFlake)
	run, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/")
	const token = "for unit in billing mail; do grep -az ^TOKEN= /proc/$(systemctl -P MainPID show $unit)/environ; done | tr '\\0' ' '"

	t.Log("a rotation names the services that keep the old token, until they restart")
	run(0, "deploy-ssh apply .#leaked")
	web(0, "systemctl restart mail && timeout 60 sh -c 'until ss -Hltn | grep :8471; do sleep 0.1; done'")
	run(0, "deploy-ssh apply .#rotated", "old secret /run/agenix/token: billing.service, newt.service, shop.service", "old secret /run/secrets/token: mail.service",
		"systemctl restart billing.service mail.service newt.service shop.service", "site.service .* port 8471")
	web(0, "systemctl restart shop newt && "+token, "leaked TOKEN=leaked")
	run(5, "deploy-ssh status .#rotated --json", `"condition":"drifted"`, `"stale":\[\{"unit":"billing.service","kind":"secret","path":"/run/agenix/token"\},\{"unit":"mail.service",[^}]*\}\]`)

	t.Log("by default a deploy restarts them, also on a host that is up to date")
	run(0, "deploy-ssh apply .#restarting", "restarted: billing.service, mail.service")
	web(0, token, "fresh TOKEN=fresh")

	t.Log("a token that a service refuses is rolled back, also in the service that took it")
	run(1, "deploy-ssh apply .#bad", "web +rolled back", "shop.service", "refused x{9}")
	web(0, "systemctl is-active shop && "+token, "fresh TOKEN=fresh")

	t.Log("the host rolls back a token that closes our tunnel")
	run(1, "deploy-ssh apply .#typo --confirm-timeout 8s", "web +rolled back")
	web(0, token, "fresh TOKEN=fresh")

	t.Log("without a timer, the tunnel is spared")
	run(0, "deploy-ssh apply .#next --confirm-timeout 0", `may carry our\s+connection`, "systemctl restart newt.service")
	web(0, token, "next TOKEN=next")
}
