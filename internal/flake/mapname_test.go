package flake

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// Maps with one name would remove each other's secrets.
func TestMapsInFilesHaveTheirOwnNames(t *testing.T) {
	tooltest.Need(t, "git")
	store := nixtest.New(t)
	folder := filepath.Join(store.Runner.Dir, "fleet")
	nameOf := func(stage string) string {
		file := filepath.Join(folder, stage, "map.nix")
		if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(file, []byte(`{ nodes.web.toplevel = throw "read"; }`), 0o600); err != nil {
			t.Fatal(err)
		}
		inFolder := store.Runner
		inFolder.Dir = filepath.Dir(file)
		m, err := Evaluator{Runner: inFolder, Dir: inFolder.Dir}.Evaluate(t.Context(), Request{Ref: "nodes", Args: []string{"-f", "map.nix"}, SettingsOnly: true})
		if err != nil {
			t.Fatal(err)
		}
		return m.Nodes[0].MapName
	}
	if name := nameOf("prod"); name == nameOf("staging") {
		t.Errorf("without a repository, both maps are called %q", name)
	}
	if out, err := exec.CommandContext(t.Context(), "git", "init", folder).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if got, want := nameOf("prod"), "prod/map.nix#nodes"; got != want {
		t.Errorf("in a repository, the map is called %q, want %q", got, want)
	}
}
