package pipeline

import (
	"os"
	"path/filepath"
	"testing"
	"testing/fstest"
)

func TestHivesAndTheirReports(t *testing.T) {
	root := t.TempDir()
	if err := os.CopyFS(root, fstest.MapFS{"hive.nix": {}, "hosts/web/a": {}, "own/flake.nix": {}, "own/colmena.nix": {}, "own/below/a": {}}); err != nil {
		t.Fatal(err)
	}
	in := func(dir string) Deployer { return Deployer{Dir: filepath.Join(root, dir)} }
	for dir, want := range map[string]string{".": "./hive.nix", "hosts/web": "../../hive.nix", "own": "", "own/below": ""} {
		if got := NearestHive(in(dir)); got != want {
			t.Errorf("in %s: got %q, want %q", dir, got, want)
		}
	}
	if MapSum(in("hosts/web"), ".", nil, false) != MapSum(in("."), ".", nil, false) {
		t.Error("a subfolder has other reports than the hive's folder")
	}
	if MapSum(in("own"), "./colmena.nix", nil, false) == MapSum(in("own"), ".", nil, false) {
		t.Error("a hive shares the reports of the flake beside it")
	}
	// Only root can give a file away.
	if os.Chown(filepath.Join(root, "hive.nix"), 4711, -1) == nil && os.Chmod(root, 0o777) == nil && NearestHive(in("hosts")) != "" {
		t.Error("a stranger's hive in a public folder was taken")
	}
}
