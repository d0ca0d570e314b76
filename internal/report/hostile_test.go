package report

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

// A new field is covered without a word here.
func TestNoFieldOfARecordBeginsALine(t *testing.T) {
	node := []string{"web1"}
	checked := map[string][]string{
		"Node": node, "Nodes": node, "Failed": node, "Skipped": node,
		"Verdict": {"", "switched", "unchanged", "updated", "degraded", "refused", "unreachable", "build-failed"},
		"Line":    {"deploy-ssh status"}, // our commands, which must stay fit to paste
	}
	found := map[string]bool{}
	for seed := range uint64(6000) {
		random := rand.New(rand.NewPCG(seed, 0))
		r := tooltest.Hostile[Record](random, checked)
		if r.Result != nil {
			r.Result.Verdict = cmp.Or(r.Result.Verdict, "partial")
			for i, p := range r.Result.Profiles {
				r.Result.Profiles[i].Verdict = cmp.Or(p.Verdict, "partial")
			}
		}
		var screen strings.Builder
		text := &Text{Out: &screen, Err: &screen, Verbose: seed%2 == 0, Width: 80 * random.IntN(2)}
		last := []Record{{Result: r.Result}, {Status: r.Status}, {Facts: r.Facts}, {Exec: r.Exec}, {Planned: r.Planned}, {Generations: r.Generations}}[seed/2%6]
		for _, one := range []Record{
			{Run: r.Run}, {Reach: r.Reach}, {Plan: r.Plan}, {Announce: r.Announce}, {Phase: r.Phase}, {Progress: r.Progress}, {Output: r.Output}, last, {Summary: r.Summary},
		} {
			if err := text.Handle(one); err != nil {
				t.Fatal(err)
			}
		}
		for _, place := range tooltest.Forged(screen.String()) {
			if !found[place] {
				found[place] = true
				t.Errorf("seed %d: %q", seed, place)
			}
		}
	}
}
