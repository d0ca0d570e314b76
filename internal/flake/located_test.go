package flake

import (
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
)

func TestContentAddressedSystems(t *testing.T) {
	t.Parallel()
	store := nixtest.New(t)
	if version, _ := store.Runner.Run(t.Context(), child.Command{Name: "nix", Args: []string{"--version"}}); strings.Contains(string(version.Stdout), "Lix") {
		t.Skip("Lix has no content-addressed derivations")
	}
	options := [][2]string{{"extra-experimental-features", "ca-derivations"}}
	ref := store.Flake(t, `let ca = { __contentAddressed = true; outputHashMode = "recursive"; outputHashAlgo = "sha256"; }; in { nodes = {
	  broken.toplevel = system "broken" (ca // { args = [ "-c" "echo the reason; exit 3" ]; });
	  itself.toplevel = system "itself" ca;
	  part.toplevel = system "part" { part = system "p" ca; };
	  plain.toplevel = system "plain" { };
	  text.toplevel = "${system "text" ca}";
	}; }`) + "#nodes"
	systems := func(b *Builder) (got []nodemap.Node, m nodemap.Map) {
		s, err := Evaluator{Runner: store.Runner, Processes: 1}.Open(t.Context(), Request{Ref: ref, Options: options})
		if err != nil {
			t.Fatal(err)
		}
		defer s.Close()
		s.Builder = b
		if err := s.Systems(t.Context(), func(n nodemap.Node) { got = append(got, n) }); err != nil {
			t.Fatal(err)
		}
		return got, s.Map
	}
	// A run that builds nothing doesn't build these either.
	if got, m := systems(nil); len(got) != 1 || !strings.Contains(m.Nodes[1].EvalError, "--goal build") {
		t.Errorf("without builds: %s, %s", brief(m), m.Nodes[1].EvalError)
	}
	b := &Builder{Runner: store.Runner, Roots: t.TempDir(), Options: options}
	got, m := systems(b)
	if len(got) != 4 || !strings.Contains(m.Nodes[0].EvalError, "the reason") {
		t.Fatalf("got %s, %s", brief(m), m.Nodes[0].EvalError)
	}
	if failed, err := b.Build(t.Context(), got); err != nil || len(failed) > 0 {
		t.Fatal(failed, err)
	}
	for _, n := range got {
		if text, err := os.ReadFile(n.Toplevel.String()); string(text) != n.Name+"\n" {
			t.Errorf("the system of %s has %q, %v", n.Name, text, err)
		}
	}
	if _, after := systems(nil); after.Nodes[1].Toplevel != m.Nodes[1].Toplevel || after.Nodes[2].Toplevel != m.Nodes[2].Toplevel {
		t.Errorf("without builds, after one: %s, %s", brief(after), after.Nodes[1].EvalError)
	}
}
