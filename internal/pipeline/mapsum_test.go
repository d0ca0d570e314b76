package pipeline

import (
	"os"
	"path/filepath"
	"testing"
)

// All ways to write one map have the same sum, and different maps have different sums.
func TestMapSum(t *testing.T) {
	base := t.TempDir()
	for _, dir := range []string{"fleet/hosts/db", "fleet/sub", "other"} {
		if err := os.MkdirAll(filepath.Join(base, dir), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, flake := range []string{"fleet/flake.nix", "fleet/sub/flake.nix", "other/flake.nix"} {
		if err := os.WriteFile(filepath.Join(base, flake), nil, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := os.Symlink("fleet", base+"/link"); err != nil {
		t.Fatal(err)
	}
	sum := func(dir, ref string, nixArgs ...string) string {
		return MapSum(Deployer{Dir: filepath.Join(base, dir)}, ref, nixArgs, false)
	}
	fleet := sum("fleet", ".#nodes")
	for _, same := range []string{
		sum("fleet", "."), sum("fleet/hosts", ".."), sum("other", "../fleet"), sum("other", "path:"+base+"/fleet"),
		sum("fleet", "./#nodes"), sum("fleet/hosts", ".#nodes"), sum("fleet/hosts/db", "../..#nodes"), sum("link", ".#nodes"), sum("other", "../fleet#nodes"),
		sum("other", base+"/fleet#nodes"), sum("other", "path:"+base+"/link#nodes"), sum("other", "git+file://"+base+"/fleet#nodes"), sum("fleet", ".#nodes", "--refresh"), sum("fleet", "#nodes"),
		sum("fleet", ".?submodules=1"), sum("fleet", ".?dir=."), sum("other", "git+file://"+base+"/fleet?ref=main#nodes"),
	} {
		if same != fleet {
			t.Errorf("%s, want %s", same, fleet)
		}
	}
	if MapSum(Deployer{Dir: filepath.Join(base, "fleet")}, ".#nodes", nil, true) == fleet {
		t.Error("the system of all nodes has the sum of the nodes")
	}
	all := map[string]bool{fleet: true}
	others := []string{
		sum("other", ".#nodes"), sum("fleet", ".#hosts"), sum("fleet", "github:me/fleet#nodes"), sum("fleet", ".?dir=sub#nodes"), sum("fleet", ""), sum("other", ""),
		sum("fleet", "nodes", "-f", "fleet.nix"), sum("other", "nodes", "-f", "fleet.nix"), sum("fleet", "nodes", "--expr", "import ./x"),
	}
	for _, other := range others {
		all[other] = true
	}
	if len(all) != len(others)+1 {
		t.Errorf("%d sums for %d maps", len(all), len(others)+1)
	}
	if sum("fleet", "nodes", "-f", "x.nix") != sum("other", "nodes", "--file", "../fleet/x.nix") {
		t.Error("one file has two sums")
	}
}
