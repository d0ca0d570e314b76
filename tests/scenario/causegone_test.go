package scenario_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// During an outage the service dies as soon as no deploy holds the lock. It may start only once a day.
const causeGoneFlake = `{
  outputs = { self }:
    let toplevels = import ./toplevels { }; in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes = [ {
        name = "web1";
        deploy.settleTime = "0s";
        toplevel = toplevels.mkToplevel {
          name = builtins.readFile ./version;
          units."app.service" = { wantedBy = [ "multi-user.target" ]; text = ''
            [Unit]
            StartLimitIntervalSec=1d
            StartLimitBurst=1
            [Service]
            ExecStart=/bin/sh -c 'test -e /run/outage || exec sleep 1d; until grep -q " 0 0 " /nix/var/deploy-ssh-hold; do sleep 0.5; done; sleep 4; exit 1'
          ''; };
        };
      } ];
    };
}
`

func TestWhenTheCauseIsGone(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web1", 22)}}, causeGoneFlake)
	as := func(author string, code int, script, want string) {
		t.Helper()
		script = "exec 2>&1; git init -qb main; git config user.name " + author + "; " + script
		out, err := r.Deployer.Run(t.Context(), rig.Cmd{Args: []string{"/bin/sh", "-ec", script}, Dir: rigworld.Flake, Env: []string{"EMAIL=x@example.org"}})
		t.Logf("%s\n%s", script, out.Stdout)
		if err != nil || out.Code != code || !strings.Contains(out.Stdout, want) {
			t.Fatalf("got the exit code %d (%v), want %d and %q", out.Code, err, code, want)
		}
	}
	sh, web1 := (&identities{rig: r}).sh, r.Host("web1")

	sh(t, web1, "touch /run/outage")
	as("Bob", 4, `printf v1 >version; git add .; git commit -qm first
		git switch -qc topic; printf v2 >version; git commit -qam topic; deploy-ssh apply --watch 3m`, "app.service")
	sh(t, web1, "rm /run/outage")

	as("Ann", 0, `git switch -q main; printf v2 | tee version >README; git add .; git commit -qm squashed
		deploy-ssh plan --out /root/plan`, "web1")
	sh(t, web1, "test $(cat /nix/var/deploy-ssh-origins/* | wc -l) = 1 && systemctl is-failed app")
	as("Ann", 0, "deploy-ssh apply --plan /root/plan", "started again")
	sh(t, web1, "systemctl is-active app")
	as("Ann", 0, "printf v3 >version; git commit -qam next; deploy-ssh apply", "switched")

	as("Bob", 0, "deploy-ssh rollback", "rolled back")
	as("Ann", 1, "deploy-ssh apply", "reverts or fixes")
	as("Ann", 0, "git revert --no-edit HEAD; deploy-ssh apply", "unchanged")
	as("Ann", 0, "git revert --no-edit HEAD; deploy-ssh apply", "switched")
}
