package scenario_test

import (
	_ "embed"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed testdata/unusual.nix
var unusualFlake string

// Each case is a healthy setup that looks like a mistake which a safety check refuses.
func TestUnusualSetups(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, unusualFlake)
	type script = func(code int, script string, patterns ...string) string
	run := func(name string, test func(deployer, web script)) {
		t.Run(name, func(t *testing.T) {
			test(rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/"))
		})
	}
	const (
		quickly  = " --json --settle-time 0s"
		switched = `"verdict":"switched"`
		systems  = "readlink -f /run/current-system /nix/var/nix/profiles/system"
	)

	run("a later step ends what a requirement has asked for", func(deployer, web script) {
		deployer(0, "deploy-ssh apply .#maintenance"+quickly, switched)
		web(0, "[ -e /run/migrated ]; [ ! -e /run/maintenance ]; "+systems, `\.maintenance\n.*\.maintenance\n`)
	})
	run("a step places the secrets of its own node", func(deployer, web script) {
		deployer(0, "printf sesame >/root/token; deploy-ssh apply .#nested"+quickly, switched)
		web(0, "cat /run/deploy-ssh-secrets/token; echo; "+systems, `^sesame\n.*\.nested\n.*\.nested\n`)
	})
	run("a manual node is another system for the same host", func(deployer, web script) {
		deployer(0, "deploy-ssh apply .#variants --on web"+quickly, switched)
		deployer(0, "deploy-ssh apply .#variants --on web-debug"+quickly, switched)
		web(0, systems, `\.debug\n.*\.debug\n`)
		deployer(0, "deploy-ssh rollback .#variants --on web"+quickly, switched)
		web(0, systems, `\.usual\n.*\.usual\n`)
		deployer(0, "deploy-ssh apply .#variants --on web-debug"+quickly, switched)
		deployer(0, "deploy-ssh apply .#variants --on web"+quickly, switched)
		web(0, systems, `\.usual\n.*\.usual\n`)
	})
	run("check accepts an unbuilt system of any name", func(deployer, _ script) {
		deployer(0, "deploy-ssh check .#appliance")
	})
}
