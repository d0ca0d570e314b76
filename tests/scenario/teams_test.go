package scenario_test

import (
	"regexp"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

const teamsFlake = `{
  outputs = { self }:
    let toplevels = import ./toplevels { }; in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes = [ {
        name = "web1";
        deploy.settleTime = "0s";
        toplevel = toplevels.mkToplevel {
          name = builtins.readFile ./ann + builtins.readFile ./bob;
          units."app.service" = { wantedBy = [ "multi-user.target" ];
            text = "[Service]\nType=oneshot\nRemainAfterExit=yes\nExecStart=/bin/test ! -e /run/breaks-${builtins.readFile ./ann}\n"; };
        };
      } ];
    };
}
`

// Ann and Bob deploy one host, each from a clone.
func TestTeams(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, teamsFlake)
	in := func(dir string) func(int, string, ...string) {
		return func(code int, script string, patterns ...string) {
			t.Helper()
			out, err := r.Deployer.Run(t.Context(), rig.Cmd{Args: []string{"/bin/sh", "-ec", "exec 2>&1; " + script}, Dir: dir, Env: []string{"EMAIL=x@example.org"}})
			if err != nil || out.Code != code {
				t.Fatalf("%s: exit code %d, want %d (%v)\n%s", script, out.Code, code, err, out.Stdout)
			}
			for _, pattern := range patterns {
				if !regexp.MustCompile(pattern).MatchString(out.Stdout) {
					t.Errorf("%s: %s is not in:\n%s", script, pattern, out.Stdout)
				}
			}
		}
	}
	ann, bob, web1 := in("/root/ann"), in(rigworld.Flake), r.Host("web1")
	sh := (&identities{rig: r}).sh

	bob(0, `printf a1 >ann; printf b1 >bob; git init -q; git config user.name Bob; git add .; git commit -qm A
		git clone -q -c user.name=Ann . /root/ann; printf b2 >bob; git commit -qam B; deploy-ssh apply`)
	ann(1, "printf a2 >ann; git commit -qam C; deploy-ssh plan --out /root/plan", "refused", "Bob")
	ann(1, "deploy-ssh apply --plan /root/plan", "does not contain that commit")
	ann(1, "deploy-ssh apply", `deployed by Bob \(root@.*from revision [0-9a-f]{8}`, "git -C /root/ann pull", "deploy-ssh apply web1 --overwrite")
	sh(t, web1, "! ls -d /nix/store/*a2b1")
	ann(0, "git pull -q --rebase; deploy-ssh apply; deploy-ssh status", `web1 +up to date .* revision [0-9a-f]{8}, by Ann on `)

	// After a degraded rollback, the newest generation that doesn't run is the one that the host has just left.
	sh(t, web1, "touch /run/breaks-a1")
	bob(4, "deploy-ssh rollback", "degraded", `log +/root/\S+\.logs/web1\.log`)
	bob(0, `cd "$(deploy-ssh report | sed -n 's/^output of the hosts: //p')"; stat -c %a . web1.log; cat web1.log`, "^700\n600\n", `switch \| .*app.service`)
	sh(t, web1, "rm /run/breaks-a1")
	bob(0, "deploy-ssh rollback --retry-failed")
	sh(t, web1, "readlink -f /run/current-system | grep a1b2")
	ann(1, "deploy-ssh apply", "rollback by Bob")

	ann(0, "deploy-ssh apply --overwrite --goal boot", "overwriting: ")
	bob(1, "deploy-ssh apply", "the system for the next boot was deployed by Ann")
}
