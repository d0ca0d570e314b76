package screen_test

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// A new field is covered without a word here.
func TestNoFieldOfARecordBeginsALine(t *testing.T) {
	tooltest.Slow(t)
	node := []string{"web1"}
	checked := map[string][]string{
		"Node": node, "Nodes": node, "Failed": node, "Skipped": node,
		"Verdict": {"", "switched", "unchanged", "updated", "degraded", "refused", "unreachable", "build-failed"},
		"Line":    {"deploy-ssh status"}, // our commands, which must stay fit to paste
	}
	found := map[string]bool{}
	first := tooltest.Seed(t)
	for seed := first; seed < first+tooltest.Cases(6000); seed++ {
		random := rand.New(rand.NewPCG(seed, 0))
		r := tooltest.Hostile[report.Record](random, checked)
		if r.Result != nil {
			r.Result.Verdict = cmp.Or(r.Result.Verdict, "partial")
			for i, p := range r.Result.Profiles {
				r.Result.Profiles[i].Verdict = cmp.Or(p.Verdict, "partial")
			}
		}
		var shown strings.Builder
		text := &screen.Text{Out: &shown, Err: &shown, Plans: plan.Form{}, Verbose: seed%2 == 0, Width: 80 * random.IntN(2)}
		last := []report.Record{{Result: r.Result}, {Status: r.Status}, {Facts: r.Facts}, {Exec: r.Exec}, {Planned: r.Planned}, {Generations: r.Generations}}[seed/2%6]
		for _, one := range []report.Record{
			{Run: r.Run}, {Reach: r.Reach}, {Plan: r.Plan}, {Announce: r.Announce}, {Phase: r.Phase}, {Progress: r.Progress}, {Output: r.Output}, last, {Summary: r.Summary},
		} {
			if err := text.Handle(one); err != nil {
				t.Fatal(err)
			}
		}
		for _, place := range tooltest.Forged(shown.String()) {
			if !found[place] {
				found[place] = true
				t.Errorf("seed %d: %q", seed, place)
			}
		}
	}
}

// Each verb wraps the sentences of a refusal, and shows its setting once, with no line that the terminal would break.
func TestRefusalInEveryVerb(t *testing.T) {
	const (
		v      = verdict.ElevationRefused
		rule   = `security.sudo.extraRules = [ { users = [ "alice" ]; runAs = "root"; commands = [ "/bin/sh" ]; } ]; # or security.sudo-rs`
		reason = "becoming root: sudo refused alice: alice is not in the sudoers file, and this incident has been reported\nadd this:\n  " + rule
	)
	for verb, of := range map[string]func(string) report.Record{
		"apply": func(node string) report.Record {
			return report.Record{Result: &report.Result{Node: node, Verdict: v, Reason: message.Of(reason)}}
		},
		"plan": func(node string) report.Record {
			return report.Record{Planned: &report.Planned{Node: node, Verdict: v, Reason: message.Of(reason)}}
		},
		"status": func(node string) report.Record {
			return report.Record{Status: &report.Status{Node: node, Verdict: v, Reason: reason}}
		},
		"exec": func(node string) report.Record {
			return report.Record{Exec: &report.Exec{Node: node, Verdict: v, Reason: message.Of(reason)}}
		},
	} {
		var out, errs strings.Builder
		text := screen.Text{Out: &out, Err: &errs, Plans: plan.Form{}, Width: 80, ErrWidth: 80}
		for _, r := range []report.Record{of("a"), of("b"), {Summary: &report.Summary{}}} {
			if err := text.Handle(r); err != nil {
				t.Fatal(err)
			}
		}
		got := cmp.Or(out.String(), errs.String())
		isShownOnce := strings.Count(strings.Join(strings.Fields(got), " "), rule) == 1
		if !isShownOnce || screen.Height(got, 80) != strings.Count(got, "\n") {
			t.Errorf("%s:\n%s", verb, got)
		}
	}
}
