package pipeline

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

const (
	pathA = "/nix/store/11111111111111111111111111111111-nixos-system-a"
	pathB = "/nix/store/22222222222222222222222222222222-nixos-system-b"
)

var systemA, systemB = storepath.MustParse(pathA), storepath.MustParse(pathB)

func TestParseGiven(t *testing.T) {
	dir := t.TempDir()
	for name, target := range map[string]string{"result": "/etc", "dangling": "/nix/store/none"} {
		if err := os.Symlink(target, filepath.Join(dir, name)); err != nil {
			t.Fatal(err)
		}
	}
	for _, tt := range []struct {
		items []string
		want  []givenSystem
		err   []string
	}{
		{items: nil},
		{items: []string{"a=" + pathA, "b=" + pathB + "/"}, want: []givenSystem{{"a", systemA}, {"b", systemB}}},
		{items: []string{pathA}, err: []string{"NAME=/nix/store/…"}},
		{items: []string{"a="}, err: []string{"--store-path a=: write a node's name and a store path"}},
		{items: []string{"a b=" + pathA}, err: []string{`"a b"`, "letters, digits"}},
		{items: []string{"a=" + pathA, "a=" + pathB}, err: []string{"--store-path a=" + pathB, "name each node once"}},
		{items: []string{"a=" + pathA + "/bin/x"}, err: []string{"is not a store path"}},
		{items: []string{"a=/nix/store/a"}, err: []string{"is not a store path"}},
		{items: []string{"a=" + pathA + ".drv"}, err: []string{"is a derivation", "nix-store --realise " + pathA + ".drv"}},
		{items: []string{"a=result"}, err: []string{"/etc is not a store path"}},
		{items: []string{"a=dangling"}, err: []string{"neither a store path nor a link"}},
		{items: []string{"a=none", "b=x"}, err: []string{"--store-path a=none", "--store-path b=x"}},
	} {
		got, err := parseGiven(tt.items, dir)
		if (err != nil) != (tt.err != nil) || !cmp.Equal(got, tt.want, cmp.AllowUnexported(givenSystem{})) {
			t.Errorf("%q: %v, %v", tt.items, got, err)
		}
		for _, words := range tt.err {
			if err != nil && !strings.Contains(err.Error(), words) {
				t.Errorf("%q: the error lacks %q: %v", tt.items, words, err)
			}
		}
	}
}

func selectors(t *testing.T, text string) []nodemap.Selector {
	t.Helper()
	if text == "" {
		return nil
	}
	s, err := nodemap.ParseSelectors(text)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestEnvironmentMap(t *testing.T) {
	env := settings.Environment{Maps: []settings.Map{{Source: settings.KeyNodes, Nodes: map[string]settings.Entry{"a": {}, "b": {SSH: nodemap.SSH{Host: "10.0.0.2"}}, "web1": {}, "web2": {}}}}}
	for _, tt := range []struct {
		name          string
		given         []givenSystem
		on, exclude   string
		want, notwant string // selected and other nodes
		err           []string
	}{
		{name: "those with a system", given: []givenSystem{{"b", systemB}, {"a", systemA}}, want: "b a", notwant: "web1 web2"},
		{name: "one of them", given: []givenSystem{{"b", systemB}, {"a", systemA}}, on: "a", want: "a", notwant: "b web1 web2"},
		{name: "all but one", given: []givenSystem{{"b", systemB}, {"a", systemA}}, exclude: "?", err: []string{"the selection leaves no node"}},
		{name: "a glob", given: []givenSystem{{"web2", systemB}, {"web1", systemA}}, on: "web*", want: "web2 web1", notwant: "a b"},
		{name: "selected without a system", given: []givenSystem{{"web1", systemA}}, on: "web*", err: []string{"node web2: it has no system", "--store-path web2=PATH"}},
		{name: "unknown nodes", given: []givenSystem{{"wbe1", systemA}, {"zz", systemA}},
			err: []string{`--store-path wbe1: DEPLOY_SSH_NODES has no such node; did you mean "web1"?`, "--store-path zz"}},
		{name: "unknown selection", given: []givenSystem{{"web1", systemA}}, on: "wbe1,@eu", err: []string{`"wbe1" selects no node; did you mean "web1"?`, `"@eu" selects no node`}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			m, err := environmentMap(env, tt.given, selectors(t, tt.on), selectors(t, tt.exclude))
			if (err != nil) != (tt.err != nil) {
				t.Fatalf("error %v, want %q", err, tt.err)
			}
			for _, words := range tt.err {
				if !strings.Contains(err.Error(), words) {
					t.Errorf("the error lacks %q: %v", words, err)
				}
			}
			if err != nil {
				return
			}
			var selected, others []string
			for _, n := range m.Nodes {
				if n.Selected {
					selected = append(selected, n.Name)
				} else {
					others = append(others, n.Name)
				}
				if n.Selected != (!n.Toplevel.IsZero()) {
					t.Errorf("%s: selected %t with the toplevel %q", n.Name, n.Selected, n.Toplevel)
				}
			}
			if got := strings.Join(selected, " "); got != tt.want || strings.Join(others, " ") != tt.notwant {
				t.Errorf("selected %q beside %q, want %q beside %q", selected, others, tt.want, tt.notwant)
			}
		})
	}
}

func TestUseGivenSystems(t *testing.T) {
	m := nodemap.Map{Ref: ".#nodes", Nodes: []nodemap.Node{
		{Name: "a", Selected: true}, {Name: "b", Selected: true, Toplevel: systemB, DrvPath: storepath.MustParse(pathB + ".drv")}, {Name: "c"},
	}}
	if err := useGivenSystems(m, []givenSystem{{"a", systemA}, {"c", systemB}}); err != nil {
		t.Fatal(err)
	}
	want := []nodemap.Node{{Name: "a", Selected: true, Toplevel: systemA}, {Name: "b", Selected: true, Toplevel: systemB, DrvPath: storepath.MustParse(pathB + ".drv")}, {Name: "c"}}
	if diff := cmp.Diff(want, m.Nodes); diff != "" {
		t.Error(diff)
	}
	err := useGivenSystems(m, []givenSystem{{"d", systemA}, {"zzz", systemA}})
	if err == nil || !strings.Contains(err.Error(), "--store-path d: .#nodes has no such node") || !strings.Contains(err.Error(), "zzz") {
		t.Errorf("error %v", err)
	}
}

// Without a flake reference Nix evaluates nothing, and errors come before any connection.
func TestUnusedSystems(t *testing.T) {
	m := nodemap.Map{Nodes: []nodemap.Node{{Name: "web", Selected: true}, {Name: "db"}, {Name: "log"}}}
	if got := unusedSystems(m, []givenSystem{{"web", systemA}}); got != nil {
		t.Errorf("a selected node: %q", got)
	}
	want := []string{"--store-path names systems for nodes that are not selected: log, db"}
	if diff := cmp.Diff(want, unusedSystems(m, []givenSystem{{"log", systemA}, {"web", systemA}, {"db", systemB}})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestGivenSystemNeedsANodeThatTakesOne(t *testing.T) {
	nodes := []nodemap.Node{{Name: "web", ProfilesOrder: []string{"system", "home"}}}
	nodemap.Select(nodes, []nodemap.Selector{nodemap.SelectorOf("web", "home")}, nil)
	err := useGivenSystems(nodemap.Map{Nodes: nodes}, []givenSystem{{node: "web"}})
	if err == nil || !strings.Contains(err.Error(), "deploys only profiles to the node: home") {
		t.Errorf("got %v", err)
	}
}
