package scenario_test

import (
	_ "embed"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed testdata/elsewhere.nix
var elsewhereFlake string

// Copies and steps on hosts that aren't NixOS: for a user with a Nix of her own, and on a Mac with and without root.
func TestCopiesAndStepsElsewhere(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, ctx := rigworld.StartDeployer(t, rig.Config{Targets: []rig.Target{{Name: "single"}, {Name: "mac"}}}, elsewhereFlake), t.Context()
	if err := r.Host("single").PoseAsDebian(ctx, true); err != nil {
		t.Fatal(err)
	}
	if err := r.Host("mac").PoseAsMac(ctx); err != nil {
		t.Fatal(err)
	}
	if _, err := r.Host("mac").Sh(ctx, "sed -i 's/NOPASSWD: //' /mac/etc/sudoers && echo alice:hunter2 | chpasswd && cp /etc/shadow /mac/etc"); err != nil {
		t.Fatal(err)
	}
	rigworld.Script(t, r.Deployer, rigworld.Flake)(0, "printf /etc/app >folder; umask 077; echo hunter2 >/root/password; echo wrong >/root/wrong")

	for _, c := range []struct{ node, host, folder, prepare, account, notes, large string }{
		{"single", "single", "/home/alice/app", "chown alice .; ln -s app ../link", "alice:alice", "/home/alice/.local/state/deploy-ssh/nix/var/deploy-ssh", "direct"},
		{"user", "mac", "/Users/alice/app", "chown alice .; ln -s app ../link", "alice:alice", "/Users/alice/.local/state/deploy-ssh/nix/var/deploy-ssh", "nix copy"},
		{"root", "mac", rig.MacRoot + "/etc/app", ":", "root:root", "/nix/var/deploy-ssh", "nix copy"},
	} {
		t.Run(c.node, func(t *testing.T) {
			rigworld.Script(t, r.Host(c.host), "/")(0, "mkdir "+c.folder+"; cd "+c.folder+"; "+c.prepare)
			run, host := rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host(c.host), c.folder)
			on := " --on " + c.node
			if c.node == "root" {
				on += " --password-file /root/password"
			}
			user, _, _ := strings.Cut(c.account, ":")

			run(0, "printf 30000000 >size; deploy-ssh plan"+on, `config \(`+user)
			run(0, "deploy-ssh apply --json"+on, `"by":"`+c.large+`[^"]*"`, `"verdict":"switched"`)
			host(0, "stat -c '%U:%G %a %s' config empty; cat drained; test ! -e "+c.notes, "^"+c.account+" 640 16\n"+c.account+" 644 0\n"+user+"\ninput\n$")
			run(0, "cat /root/got/"+c.node+"/config; deploy-ssh status"+on+"; deploy-ssh apply"+on, "^size = 30000000\n", "up to date", "unchanged")

			host(0, "touch fails; rm empty")
			run(1, "printf 100 >size; deploy-ssh apply --json"+on, `"by":"direct[^"]*"`, `"verdict":"before-failed"`)
			host(0, "cat config; ls -A; test ! -e "+c.notes+"; mv fails hangs", "^size = 30000000\nconfig\nfails\n$")
			run(1, "deploy-ssh apply"+on, `longer\s+than\s+1s`)
			host(0, `await '! kill -0 $(cat sleeper)'; rm hangs`)
			run(0, "printf 101 >size; deploy-ssh apply"+on, "switched")
		})
	}

	t.Run("builds, commands, facts and refusals", func(t *testing.T) {
		run := rigworld.Script(t, r.Deployer, rigworld.Flake)
		run(0, "printf 100 >size; deploy-ssh apply --on built", "built +switched")
		run(0, "deploy-ssh exec --on user -- id -un; deploy-ssh facts --on user os", "alice\n", "macOS 15.5")
		run(1, "deploy-ssh facts --on user unit name=sshd", `needs\s+systemd`)
		run(1, "printf /Users/alice >folder; printf 102 >size; deploy-ssh apply --on root --password-file /root/password", `another\s+user\s+can\s+change\s+/Users/alice`)
		run(1, "deploy-ssh apply --on root --password-file /root/wrong", "password")
		rigworld.Script(t, r.Host("mac"), rig.MacRoot)(0, "test ! -e run; test ! -e Users/alice/config; ls -A tmp/", "^$")
	})
}
