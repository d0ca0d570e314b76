package fleet

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// A node that has taken all its steps finishes them, although another node breaks a stop rule.
func TestReviewInSpiteOfAStopRule(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "a b", "drain!/", "healthy?", "b.healthy")
		got := s.runSteps(t.Context(), toplevel, "a b", "drain!/", "healthy?", func(f *Fleet) {
			f.Rollout.Strategy, f.Rollout.MaxFailures = rollout.Lockstep, limit("0")
		})
		if want := "a unfinalized, b after-failed"; got.verdicts() != want || len(s.Nodes["a"].OpenSteps) > 0 {
			t.Errorf("%s, want %s; open on a: %q", got.verdicts(), want, s.Nodes["a"].OpenSteps)
		}
	})
}

func TestInterruptedReviewLeavesStepsOpen(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "a", "", "restart!", "")
		ctx, cancel := context.WithCancel(t.Context())
		defer cancel()
		got := s.runSteps(ctx, toplevel, "a", "", "restart!", func(f *Fleet) {
			f.Emit = func(r report.Record) {
				if r.Phase != nil && r.Phase.Step == "restart" {
					cancel()
				}
			}
		})
		if m := s.Nodes["a"]; got.verdicts() != "a unknown" || len(m.OpenSteps) == 0 || m.BootEntry == toplevel {
			t.Errorf("%s; open steps %q; the host boots %s", got.verdicts(), m.OpenSteps, m.BootEntry)
		}
	})
}

func TestLockoutWithoutAnActivation(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "a", "", "", "")
		s.runSteps(t.Context(), toplevel, "a", "", "", nil)
		if got := s.runSteps(t.Context(), toplevel, "a", "firewall^*", "", nil); got.verdicts() != "a no-login" {
			t.Error(got.verdicts())
		}
	})
}

// breakAfter makes these checks fail when a step has ended, as the action of another node can.
func breakAfter(step string, holds map[string]bool, checks ...string) func(*Fleet) {
	return func(f *Fleet) {
		f.Emit = func(r report.Record) {
			if r.Phase == nil || r.Phase.Step != step {
				return
			}
			for _, check := range checks {
				holds[check] = false
			}
			f.Acted.Add(1)
		}
	}
}

// A step that acts against the first reading of its check makes the later checks due, too.
func TestUnforeseenAction(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		const after = "slow?* conf?!* health?"
		s := stepsSite(t, "a", "", after, "")
		s.runSteps(t.Context(), toplevel, "a", "", "", nil)
		holds := s.Nodes["a"].Checks
		holds["slow"], holds["conf"], holds["health"] = true, true, true
		got := s.runSteps(t.Context(), toplevel, "a", "", after, breakAfter("slow", holds, "conf", "health"))
		if got.verdicts() != "a after-failed" {
			t.Error(got.verdicts())
		}
	})
}

// A requirement whose turn has passed still stands before a step that an unforeseen action makes due.
func TestRequirementBeforeAnUnforeseenAction(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		const after = "health? slow?* conf?!* pool?!"
		s := stepsSite(t, "a", "", after, "")
		s.runSteps(t.Context(), toplevel, "a", "", "", nil)
		holds := s.Nodes["a"].Checks
		got := s.runSteps(t.Context(), toplevel, "a", "", after, breakAfter("slow", holds, "health", "conf", "pool"))
		if got.verdicts() != "a after-failed" || holds["pool"] {
			t.Errorf("%s; in the pool: %t", got.verdicts(), holds["pool"])
		}
	})
}

// A deploy that finishes another one takes no step in before, but their guards decide about the undo.
func TestGuardOfAnInheritedStep(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, pooled := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			s := stepsSite(t, "a", "", "health?<", "a.health")
			s.runSteps(t.Context(), toplevel, "a", "", "", nil)
			m := s.Nodes["a"]
			m.OpenSteps, m.SystemProfile, m.BootEntry, m.Checks["pooled"] = []string{"drain"}, "/old", "/old", pooled
			node := nodemap.Node{Name: "a", Toplevel: storepath.MustParse(toplevel), Before: hosttest.ParseSteps("pooled:drain!/>"), After: hosttest.ParseSteps("health?<")}
			node.Before[0].When.On = "deployer"
			got := s.runNodes(t.Context(), []nodemap.Node{node}, nil)
			if undone := slices.Contains(got.results[0].Notes.Whole(), `undone: "drain"`); got.verdicts() != "a returned" || undone != pooled {
				t.Errorf("the guard holds: %t; %s, %q", pooled, got.verdicts(), got.results[0].Notes.Whole())
			}
		})
	}
}

func TestOpenStepsAreNotSkippedSilently(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct{ before, after, want string }{
		{"pooled:drain!/", "pooled:enable!", `"drain", "enable"`},
		{"pooled:drain!", "pooled:enable!", `"drain", "enable"`},
		{"drain!/ pooled:enable!", "", `"enable"`},
		{"pooled:snapshot! drain!/", "enable!", ""},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := stepsSite(t, "a", "", "", "")
			s.Nodes["a"].OpenSteps, s.Nodes["a"].Checks["pooled"] = []string{"drain"}, false
			got := s.runSteps(t.Context(), toplevel, "a", tt.before, tt.after, nil)
			_, note, _ := strings.Cut(strings.Join(got.results[0].Notes.Whole(), "\n"), `began "drain", and this one skipped `)
			if skipped, _, _ := strings.Cut(note, ";"); skipped != tt.want {
				t.Errorf("%+v: %s: %q", tt, got.verdicts(), got.results[0].Notes.Whole())
			}
		})
	}
}
