package pipeline

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestGetWhoseFileNixWouldCopy(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	const inGit = "git init -q && git add flake.nix"
	const fetched = " && mkdir -p logs/web && touch logs/web/app.log logs/README"
	for name, tt := range map[string]struct {
		setup, ref, to string
		refused        bool
	}{
		"outside git":                {":", ".#nodes", "./logs", true},
		"beside the flake":           {":", ".", "../flake-logs", false},
		"a link out of the flake":    {"mkdir ../away && ln -s ../away logs", ".", "logs/today", false},
		"a link into the flake":      {"ln -s flake ../alias", ".", "../alias/logs", true},
		"in git":                     {inGit + fetched, ".", "./logs", false},
		"git tracks another file":    {inGit + fetched + " && git add logs/README", ".", "./logs", false},
		"git tracks the file":        {inGit + fetched + " && git add logs", ".", "./logs", true},
		"path: ignores git":          {inGit, "path:.", "./logs", true},
		"a flake from elsewhere":     {":", "github:example/fleet", "./logs", false},
		"a map from the environment": {":", "", "./logs", false},
		"a hive, which isn't copied": {"touch hive.nix", "hive.nix", "./logs", false},
	} {
		dir := filepath.Join(t.TempDir(), "flake")
		setup := exec.CommandContext(t.Context(), "sh", "-c", `mkdir "$0" && cd "$0" && touch flake.nix && `+tt.setup, dir)
		if out, err := setup.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", name, err, out)
		}
		var p Pipeline
		p.Deployer, p.Source.Ref = Deployer{Dir: dir, Env: os.Environ()}, tt.ref
		if err := p.checkGet(t.Context(), "web", nodemap.Get{Path: "/var/log/app.log", To: tt.to}); (err != nil) != tt.refused {
			t.Errorf("%s: %v", name, err)
		}
	}
}
