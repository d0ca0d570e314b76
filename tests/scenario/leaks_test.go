package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// leaksFlake has a host whose key is in the flake's known_hosts. Its services log their secrets, and shop does so until it is stopped.
const leaksFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      service = command: { wantedBy = [ "multi-user.target" ]; text = "[Service]\nExecStart=${command}\n"; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      nixosConfigurations.web1 = {
        options = { };
        config = { system.build.toplevel = self.first; services.openssh = { enable = true; settings.PermitRootLogin = "no"; }; };
      };
      nodes.web = {
        host = "web1";
        ssh.options = [ "UserKnownHostsFile=${./known_hosts}" ];
        deploy.settleTime = "0s";
        toplevel = toplevels.mkToplevel {
          name = "web";
          units."shop.service" = service "/bin/sh /root/shop";
          units."mail.service" = service "/bin/sh -c 'cat /run/deploy-ssh-secrets/smtp; exec sleep infinity'";
          units."blog.service" = service "/bin/sh -c 'echo blog is up; exec sleep infinity'";
        };
        secrets.token = { command = [ "sed" "s/^/Qx7token/" "/root/version" ]; restartUnits = [ "shop.service" ]; };
        secrets.smtp.command = [ "sed" "s/^/Qx7smtp/" "/root/version" ];
        facts.token.run = "echo it is $(cat /run/deploy-ssh-secrets/token)";
      };
    };
}`

func TestOldPinsAndSecrets(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, leaksFlake)
	deployer, web := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web1"), "/")

	// The flake's file has another key than the host, also after Nix has collected its copy.
	deployer(0, `ssh-keygen -q -t ed25519 -N '' -f /root/other; echo "web1 $(cat /root/other.pub)" >known_hosts; git init -q; git add .`)
	for range 2 {
		deployer(1, "deploy-ssh exec -- touch /run/reached", "host-key-refused", "different key")
		deployer(0, "nix-store --delete /nix/store/*-known_hosts")
	}
	unknown := deployer(1, ": >known_hosts; deploy-ssh exec -- touch /run/reached", "host-key-refused", "add this line")
	web(1, "test -e /run/reached")
	_, line, _ := strings.Cut(unknown, "that file:")
	deployer(0, "echo "+strings.Join(strings.Fields(line)[:3], " ")+" >known_hosts")

	web(0, `echo 'read -r token </run/deploy-ssh-secrets/token; while :; do echo "shop has $token"; sleep 0.1; done' >/root/shop`)
	deployer(0, "echo 1 >/root/version; deploy-ssh apply")
	deployer(0, "CI=true deploy-ssh logs web mail -o cat; deploy-ssh facts token", `web \| x{8}\n`, "it is x{9}")
	deployer(0, "echo 2 >/root/version; deploy-ssh secrets")
	web(0, "sleep 0.3; journalctl --sync")
	deployer(0, "CI=false deploy-ssh logs web shop mail -n all", "shop has Qx7token1", "Qx7smtp1")
	for arguments, patterns := range map[string][]string{
		"shop -n all":         {`left out \d+ lines of shop.service`, "CI=false", "shop has x{9}"},
		"mail":                {`left out \d lines of mail.service`},
		"-b -o cat":           {`(?s)blog is up.*shop has x{9}`},
		"--since deploy":      {"blog is up", "Reached target|Reloading"},
		"-g 'Qx7|up' -o json": {"blog is up", "shop has x{9}"},
		"shop blog -f -n all | sed '/shop has/q'": {"blog is up", "shop has x{9}"},
	} {
		if out := deployer(0, "CI=true deploy-ssh logs web "+arguments, patterns...); strings.Contains(out, "Qx7") {
			t.Errorf("logs %s shows an old secret:\n%s", arguments, out)
		}
	}
	if out := deployer(0, "CI=true deploy-ssh logs web blog", "blog is up"); strings.Contains(out, "note") {
		t.Errorf("a unit without secrets gets a note:\n%s", out)
	}

	// Last, because sshd holds a failed login against the deployer.
	deployer(1, "DEPLOY_SSH_KEY=/root/other deploy-ssh apply .#nixosConfigurations web1", "login-refused", `forbids\s+root's\s+login`, `ssh.user\s+=`)
}
