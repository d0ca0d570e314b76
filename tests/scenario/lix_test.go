package scenario_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// Where the daemon's socket exists, Lix takes root there too, unless NIX_REMOTE names a store: see the store "auto" in
// its libstore/store-api.cc. A deploy or a rollback may be what repairs that daemon.
func TestLixWithoutItsDaemon(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := copyWorld(t, rig.DefaultSuite())
	w.sh(t, w.web1, "rm /usr/bin/nix-store /usr/bin/nix-env")
	for _, name := range []string{"nix-store", "nix-env"} {
		w.write(t, w.web1, "/usr/bin/"+name, "#!/bin/bash\nNIX_REMOTE=${NIX_REMOTE:-daemon} exec -a "+name+" /usr/bin/nix \"$@\"\n", 0o755)
	}
	w.deploy(t, "other", "").want(t, "web1", verdict.Switched)
	w.program(t, "", "rollback .#good --settle-time 0s --json").read(t).want(t, "web1", verdict.Switched)
}
