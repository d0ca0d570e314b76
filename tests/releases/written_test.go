package releases

import (
	_ "embed"
	"flag"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/rigworld"
)

//go:embed written.nix
var writtenFlake string

var release = flag.String("release", "", "run TestWhatWorkedBefore with the release `COMMIT` instead of today's program")

// Each case is a setup that worked with bd7515b, and that a later safety check refused. It looks only at exit codes, verdicts
// and the host, so that the release itself passes, too.
func TestWhatWorkedBefore(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	r, _ := rigworld.Start(t, rig.Config{Targets: []rig.Target{rigworld.Target("web", 22)}}, writtenFlake)
	const program = "/usr/local/bin/program"
	if *release == "" {
		rigworld.Script(t, r.Deployer, "/")(0, "ln -s "+rigworld.Program+" "+program)
	} else if err := r.Deployer.WriteFile(t.Context(), program, programOf(t, *release), 0o755); err != nil {
		t.Fatal(err)
	}
	type script = func(code int, script string, patterns ...string) string
	run := func(name string, test func(deployer, web script)) {
		t.Run(name, func(t *testing.T) {
			test(rigworld.Script(t, r.Deployer, rigworld.Flake), rigworld.Script(t, r.Host("web"), "/"))
		})
	}
	const (
		quickly  = " --json --settle 0s"
		switched = `"verdict":"switched"`
		systems  = "readlink -f /run/current-system /nix/var/nix/profiles/system"
	)

	run("a later step ends what a requirement has asked for", func(deployer, web script) {
		deployer(0, "program apply .#maintenance"+quickly, switched)
		web(0, "[ -e /run/migrated ]; [ ! -e /run/maintenance ]; "+systems, `\.maintenance\n.*\.maintenance\n`)
	})
	run("a step places the secrets of its own node", func(deployer, web script) {
		deployer(0, "printf sesame >/root/token; program apply .#nested"+quickly, switched)
		web(0, "cat /run/deploy-ssh-secrets/token; echo; "+systems, `^sesame\n.*\.nested\n.*\.nested\n`)
	})
	run("a manual node is another system for the same host", func(deployer, web script) {
		deployer(0, "program apply .#variants --on web"+quickly, switched)
		deployer(0, "program apply .#variants --on web-debug"+quickly, switched)
		web(0, systems, `\.debug\n.*\.debug\n`)
		deployer(0, "program rollback .#variants --on web"+quickly, switched)
		web(0, systems, `\.usual\n.*\.usual\n`)
		deployer(0, "program apply .#variants --on web-debug"+quickly, switched)
		deployer(0, "program apply .#variants --on web"+quickly, switched)
		web(0, systems, `\.usual\n.*\.usual\n`)
	})
	run("check accepts an unbuilt system of any name", func(deployer, _ script) {
		deployer(0, "program check .#appliance")
	})
}
