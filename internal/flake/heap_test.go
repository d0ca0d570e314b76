package flake

import (
	"context"
	"errors"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/nixtest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestHeap(t *testing.T) {
	const plenty = 20000
	for _, tt := range []struct {
		name        string
		limit, free int64
		// sizes are those of the process after each system. Only the last one may fill it.
		sizes []int64
		want  bool
	}{
		{"the first system pays for parsing", 4096, plenty, []int64{2200, 2300, 2400}, false},
		{"real systems", 4096, plenty, []int64{826, 1446, 2066, 2686, 3306, 3926}, true},
		{"the largest later system counts", 1536, plenty, []int64{60, 600, 1000}, true},
		{"small systems", 1536, plenty, []int64{60, 61, 62, 63}, false},
		{"a first system that leaves no room", 1536, plenty, []int64{1100}, true},
		{"a size that isn't known", 1536, plenty, []int64{0}, false},
		{"a second system may be as large as the first", 4096, 1500, []int64{826}, true},
		{"others have taken the memory", 4096, 1700, []int64{826, 1200, 2100}, true},
	} {
		h := heap{limits: limits{processes: 2, memory: tt.limit}}
		for i, size := range tt.sizes {
			if got, want := h.full(size, tt.free), tt.want && i == len(tt.sizes)-1; got != want {
				t.Errorf("%s: full at %d: %t, want %t", tt.name, size, got, want)
			}
		}
	}
}

// A process is stopped for its memory even while nobody follows it, as in a head start, and keeps its answers.
func TestAFullProcessEnds(t *testing.T) {
	k := newKeeping(t, `{ nodes = { a.toplevel = system "a" { }; b.toplevel = system (toString (`+endless+`)) { }; }; }`)
	s := &Session{Runner: k.run, request: Request{Ref: k.ref}}
	n := s.startNix(t.Context(), limits{processes: 1, memory: 1 << 20}, 2, func(mark string) string {
		return s.request.systemsExpression(mark, []string{"a", "b"})
	})
	n.running.Wait()
	if answers := n.traces.between(0, 2); !errors.Is(n.err, errFull) || len(answers) != 1 {
		t.Errorf("%d answers and the error %v", len(answers), n.err)
	}
}

// tightMachine runs a script in front of each Nix that has the large heap.
type tightMachine struct {
	child.Runner
	script string
	tries  int
}

func (m *tightMachine) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if slices.ContainsFunc(c.Env, func(entry string) bool { return strings.HasPrefix(entry, HeapVariable) }) {
		m.tries++
		c.Name, c.Args = "sh", append([]string{"-c", m.script + `; exec "$@"`, "sh", c.Name}, c.Args...)
	}
	return m.Runner.Run(ctx, c)
}

func TestLargeHeapCausesNoFailure(t *testing.T) {
	tooltest.Linux(t, "ulimit -v")
	if freeMemory(t.Context(), child.Local{}, runtime.GOOS) < 2*processMemory {
		t.Skip("too little memory is free for such a heap")
	}
	store := nixtest.New(t)
	ref := store.Flake(t, hiveOf(""))
	for _, script := range []string{"kill -KILL $$", "exit 137", "ulimit -v 1200000"} {
		for _, on := range []string{"n10", "n10,n11"} {
			machine := &tightMachine{Runner: store.Runner, script: script}
			r := Request{Ref: ref}
			selecting(t, on, "")(&r)
			m, err := Evaluator{Runner: machine, Processes: 1}.Evaluate(t.Context(), r)
			if err != nil {
				t.Fatalf("%s, %s: %v", script, on, err)
			}
			if m.Nodes[0].Toplevel.IsZero() || machine.tries != 1 {
				t.Errorf("%s, %s: %d tries with the large heap, and the error %q", script, on, machine.tries, m.Nodes[0].EvalError)
			}
		}
	}
}
