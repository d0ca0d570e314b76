package fleet

import (
	"slices"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// upToDate adds a host that runs and boots the system, and returns it with its node.
func (s *site) upToDate(name, toplevel string) (*hosttest.Node, nodemap.Node) {
	m := s.Add(name)
	m.Running, m.SystemProfile, m.BootEntry = toplevel, toplevel, toplevel
	return m, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel)}
}

// The check "up" fails on a, which is up to date. b depends on a, and every stop rule is on.
func TestAnUnwellHostFailsAndBlocksNothing(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	const fails, passes = "a after-failed, b switched", "a unchanged, b switched"
	for _, tt := range []struct {
		name, before, after string
		change              func(*Fleet, *nodemap.Node)
		want                string
	}{
		{"a health check", "", "up?", nil, fails},
		{"with autoRollback", "", "up?<", nil, fails},
		{"one that runs always", "", "up?*", nil, fails},
		{"after an action", "", "migrate! up?", nil, fails},
		{"before the return to a pool", "drain!/>", "up? enable!>", nil, fails},
		{"in lockstep", "", "up?", func(f *Fleet, _ *nodemap.Node) { f.Rollout.Strategy = rollout.Lockstep }, fails},
		{"a requirement before the activation", "up?", "", nil, passes},
		{"a later step is meant to change it", "", "up? migrate!", nil, passes},
		{"its guard doesn't hold", "", "wanted:up?", nil, passes},
		{"it isn't watched", "", "up?", func(_ *Fleet, a *nodemap.Node) { a.After[0].Watch = new(false) }, passes},
		{"without steps", "", "up?", func(f *Fleet, _ *nodemap.Node) { f.NoSteps = true }, passes},
		{"only the boot entry", "", "up?", func(f *Fleet, _ *nodemap.Node) { f.Goal = job.GoalBoot }, "a unchanged, b staged"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m, a := s.upToDate("a", toplevel)
			s.Add("b")
			a.Before, a.After = hosttest.ParseSteps(tt.before), hosttest.ParseSteps(tt.after)
			m.Checks["up"], m.Checks["wanted"] = false, false
			nodes := []nodemap.Node{a, {Name: "b", Toplevel: a.Toplevel, DependsOn: []string{"a"}, Awaits: []string{"a"}}}
			change := func(f *Fleet) {
				f.Rollout = rollout.Policy{Canary: 1}
				if err := f.Rollout.MaxFailures.Set("0"); err != nil {
					t.Fatal(err)
				}
				if tt.change != nil {
					tt.change(f, &nodes[0])
				}
			}
			run := s.runNodes(t.Context(), nodes, change)
			if got := run.verdicts(); got != tt.want || run.results[0].HostChanged != verdict.No {
				t.Errorf("%s: got %s, and a changed: %s", tt.name, got, run.results[0].HostChanged)
			}
			m.Checks["up"] = true
			if got := s.runNodes(t.Context(), nodes, change).verdicts(); got != "a unchanged, b unchanged" {
				t.Errorf("%s: when the check passes, got %s", tt.name, got)
			}
		})
	}
}

func TestWhatActivatesAnUpToDateHost(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	force := func(goal job.Goal) func(*Fleet) { return func(f *Fleet) { f.Force, f.Goal = true, goal } }
	for _, tt := range []struct {
		name      string
		bootFails bool
		change    func(*Fleet)
		want      verdict.Verdict
	}{
		{"a good boot", false, nil, verdict.Unchanged},
		{"a failed one", true, nil, verdict.Switched},
		{"--force", false, force(job.GoalSwitch), verdict.Switched},
		{"--force without an activation", false, force(job.GoalBoot), verdict.Unchanged},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m, node := s.upToDate("a", toplevel)
			nodes := []nodemap.Node{node}
			m.BootSnippetFails, m.BootedLink = tt.bootFails, m.CurrentLink
			isBroken := func() bool { return s.status(t.Context(), s.fleetWith(nil), nodes)[0].Condition == report.Broken }
			if isBroken() != tt.bootFails {
				t.Errorf("%s: broken is not %v", tt.name, tt.bootFails)
			}
			run := s.runNodes(t.Context(), nodes, tt.change)
			activated := slices.ContainsFunc(run.records, func(r report.Record) bool { return r.Phase != nil && r.Phase.Name == report.Switch })
			if got := run.results[0].Verdict; got != tt.want || activated != (got == verdict.Switched) {
				t.Errorf("%s: got %s, activated: %v", tt.name, got, activated)
			}
			if isBroken() || s.runNodes(t.Context(), nodes, nil).verdicts() != "a unchanged" {
				t.Errorf("%s: the host is not well afterwards", tt.name)
			}
		})
	}
}

// A host that stops answering has not said that it is unwell, so the stop rules count it.
func TestAHostLostInItsHealthCheckIsNotUnwell(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m, a := s.upToDate("a", toplevel)
		s.Add("b")
		a.After = hosttest.ParseSteps("up?")
		m.Checks["up"] = false
		m.Fault = &hosttest.Fault{Kind: hosttest.FaultGone, At: "ask up", Skips: 1}
		nodes := []nodemap.Node{a, {Name: "b", Toplevel: a.Toplevel, DependsOn: []string{"a"}, Awaits: []string{"a"}}}
		if got, want := s.runNodes(t.Context(), nodes, nil).verdicts(), "a unreachable, b not-started"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}
