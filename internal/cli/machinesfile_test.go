package cli

import (
	"bytes"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// A node imports from a derivation that only a remote builder could build. Nix reads the hive's machinesFile for that,
// and complains about its one line.
func TestMachinesFileAppliesToTheEvaluation(t *testing.T) {
	tooltest.Need(t, "ssh")
	store := nixtest.New(t)
	hive := func(host, system string) string {
		return store.Flake(t, `let
		  imported = import (derivation { name = "imported"; system = "mips-linux"; builder = "/bin/sh"; });
		  system = derivation { name = "nixos-system-web"; system = "x86_64-linux"; builder = "/bin/sh"; };
		in { colmenaHive = {
		  __schema = "v0.5";
		  metaConfig.machinesFile = builtins.toFile "machines" "dummy:// mips-linux - machines-file-is-read";
		  nodes.web.config = { deployment.targetHost = `+host+`; system.build.toplevel = `+system+`; };
		}; }`)
	}
	inSettings, inSystem := hive("imported", "system"), hive(`"web"`, "imported")
	for _, tt := range []struct {
		args []string
		used bool
	}{
		{[]string{inSettings}, true},
		{[]string{inSystem}, true},
		{[]string{inSystem}, true}, // the settings come from the cache
		{[]string{inSystem, "--option", "builders", ""}, false},
		{[]string{inSystem, "--untrusted"}, false},
	} {
		var out bytes.Buffer
		Run(t.Context(), Process{Args: append([]string{"check"}, tt.args...), Env: store.Runner.Env, Dir: store.Runner.Dir, Stdout: &out, Stderr: &out})
		used := strings.Contains(out.String(), "machines-file-is-read")
		if used != tt.used || (!used && !strings.Contains(out.String(), "imported")) {
			t.Errorf("check %s: used the builders: %t, want %t:\n%s", tt.args, used, tt.used, &out)
		}
	}
}
