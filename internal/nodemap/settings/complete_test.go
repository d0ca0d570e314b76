package settings

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Nothing of a node is lost beside its settings.
func TestCompleteKeepsTheRest(t *testing.T) {
	web := nodemap.Node{
		Name: "web", Host: "10.0.0.1", Tags: []string{"eu"}, Expect: nodemap.Expect{MachineID: "0123456789abcdef0123456789abcdef", HostName: "db"},
		IgnoreUnits: []string{"a.service", "b-*"}, Selected: true, Toplevel: storepath.MustParse("/nix/store/00000000000000000000000000000000-w"), DrvPath: storepath.MustParse("/nix/store/00000000000000000000000000000000-w.drv"), System: "x86_64-linux", Combined: true,
	}
	old := nodemap.Node{Name: "old", EvalError: "error: no"}
	m := nodemap.Map{Ref: ".#nodes", Ordered: true, Combined: true, Nodes: []nodemap.Node{web, old}}
	got, err := Complete(m, Environment{})
	if err != nil {
		t.Fatal(err)
	}
	web.SSH.User, web.Origins = "root", got.Nodes[0].Origins
	old.SSH.User, old.Host, old.Origins = "root", "old", got.Nodes[1].Origins
	want := m
	want.Nodes = []nodemap.Node{web, old}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if m.Nodes[1].Host != "" {
		t.Error("the map that was given has changed")
	}
}

func TestCompleteChecksNodesThatAreLeftOut(t *testing.T) {
	m := nodemap.Map{Ref: ".#nodes", Nodes: []nodemap.Node{{Name: "a", SSH: nodemap.SSH{Host: "*"}}}}
	_, err := Complete(m, Environment{})
	var bad *Error
	if !errors.As(err, &bad) {
		t.Errorf("got %v", err)
	}
}

func TestCompleteRefusesUnitsThatTheSchemaCannot(t *testing.T) {
	m := nodemap.Map{Ref: ".#nodes", Nodes: []nodemap.Node{{Name: "a", IgnoreUnits: []string{"a.service", "[ab].service"}}}}
	_, err := Complete(m, Environment{})
	if err == nil || !strings.Contains(err.Error(), `.#nodes nodes.a.ignoreUnits[1]: "[ab].service": expected a unit's full name`) {
		t.Errorf("got %v", err)
	}
}
