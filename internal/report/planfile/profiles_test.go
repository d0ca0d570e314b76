package planfile

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// A plan brings its own profiles, as it does its system. The map only has to have the same ones in the same order.
func TestPlanKeepsProfiles(t *testing.T) {
	p := some()
	p.Nodes = p.Nodes[:1]
	path, order := p.Nodes[0].Toplevel, []string{"app", "system"}
	now := p.Nodes[0].Node
	now.ProfilesOrder, now.Profiles = order, []nodemap.Profile{{Name: "app", First: true}}
	want := []nodemap.Profile{{Name: "app", Kind: nodemap.ProfileCustom, User: "ann", Link: "/p", Package: path, Activate: "a", Needs: []nodemap.Need{{Path: path}}, First: true}}
	planned := want[0]
	planned.DrvPath, planned.Output, planned.Needs = path, "bin", []nodemap.Need{{Path: path, DrvPath: path, Output: "out"}}
	p.Nodes[0].ProfilesOrder, p.Nodes[0].Profiles = order, []nodemap.Profile{planned}

	read, err := Decode([]byte(encoded(t, p)), p.Created)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, read.Nodes[0].BuiltProfiles(), cmp.Comparer(func(a, b storepath.Path) bool { return a == b })); diff != "" {
		t.Error(diff)
	}
	if changes := read.Changes(Now{Nodes: []nodemap.Node{now}, ClientConfig: p.ClientConfig}); len(changes) > 0 {
		t.Errorf("got %q", changes)
	}
	now.ProfilesOrder = []string{"system", "app"}
	if changes := read.Changes(Now{Nodes: []nodemap.Node{now}, ClientConfig: p.ClientConfig}); len(changes) != 1 || !strings.Contains(changes[0], "profilesOrder") {
		t.Errorf("got %q", changes)
	}
}
