package flake

import (
	"context"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/child"
	"github.com/deploy-ssh/deploy-ssh/internal/nixtest"
)

// lix is the real Nix without what Lix 2.94 has removed (lix/nix/eval.cc).
type lix struct{ child.Runner }

func (l lix) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if slices.Contains(c.Args, "--write-to") {
		return child.Result{}, said("error: --write-to is gone")
	}
	return l.Runner.Run(ctx, c)
}

// The answers come between the flake's own traces, in any format, and the operator sees only the latter.
func TestAnswersAmongMessages(t *testing.T) {
	t.Parallel()
	store := nixtest.New(t)
	ref := store.Flake(t, `{ nodes = {
	  a.toplevel = builtins.trace "own words" (system "a" { });
	  b.toplevel = throw "no b";
	  c.toplevel = "${system "c" { }}";
	  d.toplevel = abort "no d";
	}; }`) + "#nodes"
	for _, args := range [][]string{nil, {"--quiet", "--quiet", "--quiet"}, {"-L"}, {"--log-format", "internal-json"}} {
		var shown strings.Builder
		m, err := Evaluator{Runner: lix{store.Runner}, Processes: 1}.Evaluate(t.Context(), Request{Ref: ref, Args: args, Stderr: func() io.Writer { return &shown }})
		if want := "a b:failed c d:failed by name"; err != nil || brief(m) != want {
			t.Fatalf("%q: got %s, %v; want %s", args, brief(m), err, want)
		}
		if all := shown.String() + m.Nodes[3].EvalError; !strings.Contains(all, "trace: own words") || strings.Contains(all, m.Nodes[0].DrvPath.String()) {
			t.Errorf("%q: shown\n%s", args, all)
		}
	}
}
