package deploy

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/rollout"
)

// A node that has taken all its steps finishes them, although another node breaks a stop rule.
func TestReviewInSpiteOfAStopRule(t *testing.T) {
	toplevel := system(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite("a b", "drain!/", "healthy?", "b.healthy")
		got := s.runSteps(t.Context(), toplevel, "a b", "drain!/", "healthy?", func(f *Fleet) {
			f.Rollout.Strategy, f.Rollout.MaxFailures = rollout.Lockstep, limit("0")
		})
		if want := "a unfinalized, b after-failed"; got.verdicts() != want || len(s.nodes["a"].open) > 0 {
			t.Errorf("%s, want %s; open on a: %q", got.verdicts(), want, s.nodes["a"].open)
		}
	})
}

func TestInterruptedReviewLeavesStepsOpen(t *testing.T) {
	toplevel := system(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite("a", "", "restart!", "")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		got := s.runSteps(ctx, toplevel, "a", "", "restart!", func(f *Fleet) {
			f.Emit = func(r report.Record) {
				if r.Phase != nil && r.Phase.Step == "restart" {
					cancel()
				}
			}
		})
		if m := s.nodes["a"]; got.verdicts() != "a unknown" || len(m.open) == 0 || m.boots == toplevel {
			t.Errorf("%s; open steps %q; the host boots %s", got.verdicts(), m.open, m.boots)
		}
	})
}

func TestLockoutWithoutAnActivation(t *testing.T) {
	toplevel := system(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite("a", "", "", "")
		s.runSteps(t.Context(), toplevel, "a", "", "", nil)
		if got := s.runSteps(t.Context(), toplevel, "a", "firewall^*", "", nil); got.verdicts() != "a no-login" {
			t.Error(got.verdicts())
		}
	})
}

// A step that acts against the first reading of its check makes the later checks due, too.
func TestUnforeseenAction(t *testing.T) {
	toplevel := system(t, "new")
	synctest.Test(t, func(t *testing.T) {
		const after = "slow?* conf?!* health?"
		s := stepsSite("a", "", after, "")
		s.runSteps(t.Context(), toplevel, "a", "", "", nil)
		holds := s.nodes["a"].holds
		holds["slow"], holds["conf"], holds["health"] = true, true, true
		got := s.runSteps(t.Context(), toplevel, "a", "", after, func(f *Fleet) {
			f.Emit = func(r report.Record) {
				if r.Phase != nil && r.Phase.Step == "slow" {
					holds["conf"], holds["health"] = false, false
					f.acted.Add(1) // as by another node
				}
			}
		})
		if got.verdicts() != "a after-failed" {
			t.Error(got.verdicts())
		}
	})
}
