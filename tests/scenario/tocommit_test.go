package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

// Each host's system has the label in the file of its name.
const labelsFlake = `{
  outputs = { self }:
    let
      toplevels = import ./toplevels { };
      node = name: { host = name; toplevel = toplevels.mkToplevel { inherit name; label = builtins.readFile (./. + "/${name}.label"); }; };
    in {
      first = toplevels.mkToplevel { name = "first"; };
      nodes = { defaults.deploy.settleTime = "0s"; web = node "web"; db = node "db"; };
    };
}`

// The good commit has changed only web. Bob has none of Ann's reports.
func TestRollbackToACommit(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22), rigworld.Target("db", 22)}}, labelsFlake)
	deployer := rigworld.Script(t, r.Deployer, rigworld.Flake)
	web, db := rigworld.Script(t, r.Host("web"), "/"), rigworld.Script(t, r.Host("db"), "/")
	commit := func(web, db string) string {
		return "printf " + web + " >web.label; printf " + db + " >db.label; git add .; git commit -qm " + web + "; git tag " + web + "; "
	}
	deployer(0, "git init -q; git config user.name Ann; git config user.email ann@example.org")
	for _, labels := range [][2]string{{"w1", "d1"}, {"w2", "d1"}, {"w3", "d3"}} {
		deployer(0, commit(labels[0], labels[1])+"deploy-ssh apply -p 2")
	}
	deployer(0, "rm -r /root/.local/state/deploy-ssh/run-*; git config user.name Bob")

	deployer(0, "deploy-ssh rollback --all -p 2 --to HEAD~1 --freeze='orders get lost'", "froze web, db|froze db, web", `undoing 1 deploy: \w{8} by Ann`)
	web(0, "cat /run/current-system/nixos-version", "w2")
	db(0, "cat /run/current-system/nixos-version", "d1")
	deployer(1, commit("w4", "d4")+"deploy-ssh apply -p 2", "frozen by Bob .*: orders get lost")

	// Only web knows that commit, and no host knows the newest one.
	deployer(0, "deploy-ssh rollback db --to w2", "asking the others", "unchanged")
	deployer(1, "deploy-ssh rollback web --to w4", `deploy-ssh freeze web --lift`, `deploy-ssh apply \S+rev=\w{40}\S* web --overwrite`, `--to \w{12}`)

	// The revert leaves db with the system that the rollback took from it.
	deployer(0, "git config user.name Ann; deploy-ssh freeze --all --lift; "+commit("w5", "d3")+"deploy-ssh apply -p 2", "brings back a system that was rolled back")
	db(0, "cat /run/current-system/nixos-version", "d3")
}
