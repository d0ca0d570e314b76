package fleet

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/hosttest"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestStepsThatLockUsOutAreUndone(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	type change = func(*Fleet, *hosttest.Node)
	upToDate := func(_ *Fleet, m *hosttest.Node) {
		m.Running, m.SystemProfile, m.BootEntry, m.Valid[toplevel] = toplevel, toplevel, toplevel, true
	}
	for name, tt := range map[string]struct {
		before, after string
		change        change
		want          verdict.Verdict
		undone        string
		letsIn        bool
	}{
		"the login works":         {"dump!/", "config!/", nil, verdict.Switched, "", true},
		"only a check fails":      {"", "config!/ answers?", nil, verdict.AfterFailed, "", true},
		"only those on the host":  {"dump!/ drain!/>", "config!/ migrate! keys^/ notify!/>", nil, verdict.AfterFailed, "keys config", true},
		"a later step fails":      {"dump!/", "keys^/ answers?", nil, verdict.AfterFailed, "keys", true},
		"and rolls back":          {"dump!/", "keys^/ answers?<", nil, verdict.WentBack, "keys dump", true},
		"on an up-to-date host":   {"", "keys^/* enable!>", upToDate, verdict.AfterFailed, "keys", true},
		"there also in before":    {"keys^/*", "", upToDate, verdict.AfterFailed, "keys", true},
		"after a reboot":          {"", "keys^/", func(f *Fleet, _ *hosttest.Node) { f.Deploy.Reboot = when("always") }, verdict.AfterFailed, "keys", true},
		"the culprit has no undo": {"dump!/", "config!/ keys^", nil, verdict.NoLogin, "config", false},
		"the undo fails":          {"", "keys^/", func(_ *Fleet, m *hosttest.Node) { m.Checks["stuck"] = true }, verdict.NoLogin, "keys", false},
		"on purpose":              {"", "keys^/", func(f *Fleet, _ *hosttest.Node) { f.Deploy = noWayBack }, verdict.NoLogin, "", false},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("n")
				m.Checks = map[string]bool{"answers": false}
				r := s.runSteps(t.Context(), toplevel, "n", tt.before, tt.after, func(f *Fleet) {
					if f.Deploy = (nodemap.Deploy{}); tt.change != nil {
						tt.change(f, m)
					}
				}).results[0]
				var undone []string
				for call := range strings.SplitSeq(s.NotableCalls(), ", ") {
					if step, ok := strings.CutPrefix(call, "n undo "); ok {
						undone = append(undone, step)
					}
				}
				if r.Verdict != tt.want || strings.Join(undone, " ") != tt.undone || m.LetsIn() != tt.letsIn {
					t.Fatalf("got %s, undone: %q, logins work: %v\n%s", r.Verdict, undone, m.LetsIn(), r.Reason.Whole())
				}
				if strings.Contains(r.Next, "reboot it") && tt.undone != "" {
					t.Errorf("the advice is a reboot: %s", r.Next)
				}
				if r.Verdict == verdict.AfterFailed && undone != nil && !slices.Contains(strings.Fields(m.OpenStepNames()), "keys") {
					t.Errorf("the next deploy would not take the step again; unfinished: %q", m.OpenStepNames())
				}
			})
		})
	}
}
