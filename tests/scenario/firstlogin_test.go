package scenario_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// firstLoginFlake has one system as a plain configuration, and another one in a hive with colmena's default user.
const firstLoginFlake = `{
  outputs = { self }:
    let system = name: (import ./toplevels { }).mkToplevel { inherit name; }; in
    {
      first = system "first";
      nixosConfigurations.web.config.system.build.toplevel = system "plain";
      hive = {
        __schema = "v0.5";
        metaConfig = { };
        nodes.web.config = {
          system.build.toplevel = system "bee";
          deployment = { targetHost = "web"; targetPort = null; targetUser = "root"; };
        };
      };
    };
}
`

var retryCommand = regexp.MustCompile(`(?m)^ +retry +(deploy-ssh .*)$`)

// Somebody who comes from nixos-rebuild logs in as herself, and root has no key on the host.
func TestAdviceForTheFirstLogin(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, firstLoginFlake)
	run, host := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/root")
	host(0, `useradd -m ann; echo "ann ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/ann; mv .ssh ~ann; chown -R ann ~ann/.ssh`)

	t.Log("root is refused, and the ssh configuration has a user")
	run(0, `printf 'Host web\n  User ann\n' >>/root/.ssh/config`)
	for _, tt := range []struct{ args, setting, system string }{
		{"switch --flake .#web --target-host web", `nodes\.defaults`, "-plain"},
		{"apply .#hive", `deployment\.targetUser`, "-bee"},
	} {
		out := run(1, "deploy-ssh "+tt.args+" --settle-time 0s 2>&1", "login-refused", tt.setting)
		t.Log(out)
		retry := retryCommand.FindStringSubmatch(out)
		if retry == nil || strings.Contains(out, "ssh-copy-id") {
			t.Fatalf("expected a command, and no word of ssh-copy-id:\n%s", out)
		}
		run(0, retry[1], "switched")
		host(0, "readlink /run/current-system", tt.system)
	}

	t.Log("her key is in a password manager that isn't running")
	run(0, `useradd -m ann; install -d -o ann ~ann/.ssh; ssh-keygen -q -t ed25519 -N '' -f /root/vaulted; install -o ann -m 644 /root/vaulted.pub ~ann/.ssh
		printf '%s\n' 'IdentityAgent ~/vault.sock' 'IdentitiesOnly yes' 'IdentityFile ~/.ssh/vaulted.pub' >~ann/.ssh/config`)
	out := run(1, `runuser -l ann -c 'deploy-ssh status --target-host ann@web' 2>&1`, `agent\s+at\s+/home/ann/vault.sock`)
	t.Log(out)
	if strings.Contains(out, "proxy said") {
		t.Errorf("ssh's own warning is quoted as the host's:\n%s", out)
	}

	t.Log("she runs the command with sudo")
	run(0, `echo "ann ALL=(ALL) NOPASSWD: ALL" >/etc/sudoers.d/ann; mv /root/.ssh /root/ssh.kept`)
	t.Log(run(1, `runuser -l ann -c 'sudo deploy-ssh status --target-host ann@web' 2>&1`, `as\s+ann,\s+without\s+sudo`))
	run(1, `runuser -l ann -c 'sudo deploy-ssh status --target-host ssh://ann@web:23' 2>&1`, "refuses the connection", "note +under sudo")
}
