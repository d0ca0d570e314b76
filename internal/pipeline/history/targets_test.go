package history

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func TestTarget(t *testing.T) {
	run := func(head Head, node string, chosen int) Run {
		return Run{Head: head, Nodes: []string{node, "other"}, Phases: []report.Phase{{Node: node, Generation: chosen}, {Node: node}, {Node: "other", Generation: 99}}}
	}
	degraded := run(Head{}, "web", 4)
	for name, c := range map[string]struct {
		newer Run
		want  int
	}{
		"another node":                {run(Head{}, "db", 7), 4},
		"a newer choice":              {run(Head{}, "web", 3), 3},
		"an unreachable retry":        {run(Head{Retry: true}, "web", 0), 4},
		"an unreachable new rollback": {run(Head{}, "web", 0), 0},
		"unreachable with --to":       {run(Head{To: 2}, "web", 0), 2},
	} {
		if got := Target([]Run{c.newer, degraded}, "web"); got != c.want {
			t.Errorf("%s: generation %d, want %d", name, got, c.want)
		}
	}
}
