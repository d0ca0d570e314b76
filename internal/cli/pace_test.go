package cli

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestDescribeRollout(t *testing.T) {
	for _, tt := range []struct {
		policy         rollout.Policy
		changing, want string
	}{
		{rollout.Policy{}, "a", ""},
		{rollout.Policy{}, "a b", "Rollout: one at a time, starting with a; a failure doesn't stop the rest."},
		{rollout.Policy{Canary: 1, Parallel: 8}, "db a b c", "Rollout: canary db first; then all 3 at once."},
		{rollout.Policy{Canary: 1}, "db a", "Rollout: canary db first; then a."},
		{rollout.Policy{Canary: 9}, "db a b c", "Rollout: canary db, a, b, c first."},
		{rollout.Policy{Canary: 1, Parallel: 2}, "a b c", "Rollout: canary a first; then both at once."},
	} {
		var plan []report.Planned
		for _, node := range []string{"db", "a", "b", "c"} {
			n := report.Planned{Node: node}
			if !strings.Contains(" "+tt.changing+" ", " "+node+" ") {
				n.Verdict = verdict.Unchanged
			}
			plan = append(plan, n)
		}
		if got := describeRollout(tt.policy, nil, plan, strings.Fields(tt.changing)); got != tt.want {
			t.Errorf("%+v: got %q, want %q", tt.policy, got, tt.want)
		}
	}
}

func TestParallelHint(t *testing.T) {
	results := func(count int, seconds float64, last verdict.Verdict) []report.Result {
		all := make([]report.Result, count)
		for i := range all {
			all[i].Verdict, all[i].Seconds = verdict.Switched, seconds
		}
		all[count-1].Verdict = last
		return all
	}
	if got := parallelHint(nil, results(8, 5, verdict.Switched)); !strings.Contains(got, "-p 8 could save up to 30s") {
		t.Errorf("eight hosts: %q", got)
	}
	for name, got := range map[string]string{
		"three hosts":  parallelHint(nil, results(3, 60, verdict.Switched)),
		"a quick run":  parallelHint(nil, results(8, 1, verdict.Switched)),
		"a failure":    parallelHint(nil, results(8, 5, verdict.Degraded)),
		"a dependency": parallelHint([]nodemap.Node{{DependsOn: []string{"db"}}}, results(8, 5, verdict.Switched)),
	} {
		if got != "" {
			t.Errorf("%s: %q", name, got)
		}
	}
}
