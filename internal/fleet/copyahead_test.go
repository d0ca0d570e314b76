package fleet

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// Closures are copied while earlier nodes switch, to a bounded number of nodes. Nodes still switch one
// at a time and in list order, and the records are those of copies in their turn.
func TestCopiesAhead(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		for _, name := range strings.Fields(names(12)) {
			m := s.Add(name)
			m.CopyTime, m.SwitchTime = 10*time.Second, 3*time.Second
		}
		began := time.Now()
		got := s.run(t, t.Context(), toplevel, names(12), func(f *Fleet) { f.Limits.ProbeAge = time.Hour })
		took := time.Since(began)
		var want []string
		for _, name := range strings.Fields(names(12)) {
			want = append(want, strings.ReplaceAll("+N N.connect N.probe N.copy N.switch N.finalize -N", "N", name))
		}
		if diff := cmp.Diff(strings.Join(want, " "), got.shown()); diff != "" {
			t.Errorf("records (-want +got):\n%s", diff)
		}
		if serial := 12 * 13 * time.Second; took > serial/2 {
			t.Errorf("it took %v, and would take %v without copies ahead", took, serial)
		}
		var switches []string
		copied := 0
		for _, call := range s.Calls {
			switch name, what, _ := strings.Cut(call, " "); what {
			case "copy":
				if copied++; copied > len(switches)+1+copiesAhead {
					t.Errorf("%s got its closure when only %d nodes had switched", name, len(switches))
				}
			case "test":
				switches = append(switches, name)
			}
		}
		if !slices.Equal(switches, strings.Fields(names(12))) {
			t.Errorf("the nodes switched in the order %q", switches)
		}
	})
}

// With several nodes at once, as many get their closures ahead.
func TestCopiesAheadInParallel(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		for _, name := range strings.Fields(names(12)) {
			m := s.Add(name)
			m.CopyTime, m.SwitchTime = 10*time.Second, 10*time.Second
		}
		began := time.Now()
		got := s.run(t, t.Context(), toplevel, names(12), func(f *Fleet) { f.Rollout.Parallel = 4 })
		// The first four copy and switch; the others only have to switch.
		if took := time.Since(began).Round(time.Second); took != 40*time.Second {
			t.Errorf("it took %v", took)
		}
		if want := strings.Join(strings.Fields(names(12)), " switched, ") + " switched"; got.verdicts() != want {
			t.Errorf("%s, want %s", got.verdicts(), want)
		}
	})
}

// Nothing is copied to a node that may never get its turn, nor to the machine of another one.
func TestNoCopyAhead(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name   string
		change func(*Fleet, *site)
		want   string
		copies string
	}{
		{"behind a failed canary", func(f *Fleet, s *site) {
			f.Rollout.Canary, s.Nodes["a"].LoaderFails = 1, true
		}, "a unfinalized, b not-started, c not-started, d not-started", "a"},
		{"behind a failed batch", func(f *Fleet, s *site) {
			f.Rollout, s.Nodes["b"].LoaderFails = rollout.Policy{Batch: 2, MaxFailures: limit("0")}, true
		}, "a switched, b unfinalized, c not-started, d not-started", "a b"},
		{"behind a pause", func(f *Fleet, s *site) {
			f.Rollout, s.Nodes["a"].LoaderFails = rollout.Policy{Pause: time.Hour, MaxFailures: limit("0")}, true
		}, "a unfinalized, b not-started, c not-started, d not-started", "a"},
		{"after a stop rule", func(f *Fleet, s *site) {
			f.Rollout.MaxFailures, s.Nodes["a"].CopyFails = limit("0"), true
		}, "a copy-failed, b not-started, c not-started, d not-started", "a"},
		{"the machine of an earlier node", func(_ *Fleet, s *site) {
			s.Nodes["b"].ID, s.Nodes["a"].ConnectTime = "id-a", 5*time.Second
		}, "a switched, b wrong-host, c switched, d switched", "a c d"},
		{"the machine of an earlier node that answers late", func(_ *Fleet, s *site) {
			s.Nodes["c"].ID = "id-b"
			s.Nodes["b"].Refuses = func() error {
				if !s.HasCall("a test") {
					return hosttest.ErrRefused
				}
				return nil
			}
		}, "a switched, b switched, c wrong-host, d switched", "a b d"},
		{"the goal", func(f *Fleet, s *site) {
			f.Goal, f.Rollout.MaxFailures, s.Nodes["b"].CopyFails = job.GoalPush, limit("0"), true
		}, "a staged, b copy-failed, c not-started, d not-started", "a b"},
		{"in lockstep", func(f *Fleet, s *site) {
			f.Rollout, s.Nodes["b"].CopyFails = rollout.Policy{Strategy: rollout.Lockstep, Canary: 2}, true
		}, "a not-started, b copy-failed, c not-started, d not-started", "a b"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				for _, name := range strings.Fields("a b c d") {
					m := s.Add(name)
					m.CopyTime, m.SwitchTime = time.Second, time.Minute
				}
				got := s.run(t, t.Context(), toplevel, "a b c d", func(f *Fleet) { tt.change(f, s) })
				if diff := cmp.Diff(tt.want, got.verdicts()); diff != "" {
					t.Errorf("verdicts (-want +got):\n%s", diff)
				}
				if diff := cmp.Diff(tt.copies, s.copied()); diff != "" {
					t.Errorf("copies (-want +got):\n%s", diff)
				}
			})
		})
	}
}

// copied are the nodes to which copies began.
func (s *site) copied() string {
	var nodes []string
	for _, call := range s.Calls {
		if name, isCopy := strings.CutSuffix(call, " copy"); isCopy {
			nodes = append(nodes, name)
		}
	}
	slices.Sort(nodes) // those that begin at once do so in any order
	return strings.Join(nodes, " ")
}

// When a rule or the operator stops the run, copies ahead end at once, and the results say what they
// left on the hosts.
func TestCopiesAheadEnd(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, interrupted := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			for _, name := range strings.Fields("a b c d") {
				s.Add(name).CopyTime = time.Second
			}
			s.Nodes["a"].SwitchTime, s.Nodes["a"].LoaderFails, s.Nodes["c"].CopyTime = time.Minute, true, time.Hour
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			if interrupted {
				time.AfterFunc(30*time.Second, cancel)
			}
			began := time.Now()
			got := s.run(t, ctx, toplevel, "a b c d", func(f *Fleet) { f.Rollout.MaxFailures = limit("0") })
			if took := time.Since(began); took > 2*time.Minute {
				t.Errorf("the run ended after %v", took)
			}
			for i, note := range []string{"", "the closure was copied before", "a copy of the closure had begun", ""} {
				r := got.results[i]
				if i > 0 && (r.Verdict != verdict.NotStarted || r.HostChanged != verdict.No || r.From != nil) {
					t.Errorf("%s is %s, from %+v", r.Node, r.Verdict, r.From)
				}
				if notes := strings.Join(r.Notes.Whole(), "\n"); !strings.HasPrefix(notes, note) || i > 0 && note == "" && notes != "" {
					t.Errorf("%s has the notes %q, want %q", r.Node, notes, note)
				}
			}
			if s.copied() != "a b c" {
				t.Errorf("copies to %s", s.copied())
			}
		})
	}
}

// A copy that fails before the turn is tried again in the turn. One that fails in the turn ends the
// node.
func TestCopyAheadFails(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name    string
		copies  time.Duration // of b
		heals   bool
		want    string
		copied  string
		records string // of b
	}{
		{"an earlier node was in the way", time.Second, true, "a switched, b switched", "a b b", "+b b.connect b.probe b.copy b.switch b.finalize -b"},
		{"for good", time.Second, false, "a switched, b copy-failed", "a b b", "+b b.connect b.probe b.copy -b"},
		{"in the turn", time.Minute, false, "a switched, b copy-failed", "a b", "+b b.connect b.probe b.copy -b"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				s.Add("a").SwitchTime = 10 * time.Second
				b := s.Add("b")
				b.CopyTime, b.CopyFails = tt.copies, true
				got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) {
					emit := f.Emit
					f.Emit = func(r report.Record) {
						emit(r)
						if r.Result != nil && r.Result.Node == "a" {
							b.Mu.Lock()
							defer b.Mu.Unlock()
							b.CopyFails = !tt.heals
						}
					}
				})
				if got.verdicts() != tt.want || s.copied() != tt.copied {
					t.Errorf("%s with copies to %s, want %s with %s", got.verdicts(), s.copied(), tt.want, tt.copied)
				}
				if !strings.HasSuffix(got.shown(), tt.records) {
					t.Errorf("records %s, want %s", got.shown(), tt.records)
				}
			})
		})
	}
}

// A host that changes during a copy that began before its turn is judged as it is after the copy.
func TestHostChangesDuringACopyAhead(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a").SwitchTime = 10 * time.Second
		b := s.Add("b")
		b.CopyTime = time.Hour
		time.AfterFunc(time.Minute, func() {
			b.Mu.Lock()
			defer b.Mu.Unlock()
			b.Running = "/other"
		})
		got := s.run(t, t.Context(), toplevel, "a b", nil)
		if r := got.results[1]; r.Verdict != verdict.Switched || r.From.Running != "/other" {
			t.Errorf("b is %s, from %+v", r.Verdict, r.From)
		}
		if want := "+b b.connect b.probe b.copy b.probe b.switch b.finalize -b"; !strings.HasSuffix(got.shown(), want) {
			t.Errorf("records %s, want %s", got.shown(), want)
		}
	})
}

// A host that reboots during its copy, before or in its turn, is probed again before its switch, which belongs to
// one boot.
func TestRebootDuringACopy(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, copies := range []time.Duration{time.Second, 20 * time.Second} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			for _, name := range []string{"a", "b"} {
				m := s.Add(name)
				m.CopyTime, m.SwitchTime, m.RebootsInCopy = copies, 10*time.Second, true
			}
			got := s.run(t, t.Context(), toplevel, "a b", nil)
			if want := "a switched, b switched"; got.verdicts() != want {
				t.Errorf("copies of %v: %s (%s), want %s", copies, got.verdicts(), got.reason("a")+got.reason("b"), want)
			}
		})
	}
}

// A host that builds its system gets the derivation before its turn, once.
func TestDerivationAhead(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a").SwitchTime = time.Hour
		s.Add("b")
		f := s.fleetWith(func(f *Fleet) {
			f.BuildThere = &closure.Build{}
			f.Deploy = onTarget()
		})
		var nodes []nodemap.Node
		for _, name := range []string{"a", "b"} {
			nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(hosttest.NewSystem), DrvPath: storepath.MustParse(hosttest.NewSystem + ".drv")})
		}
		got := fleetRun{results: s.apply(t.Context(), f, nodes, nil)}
		var calls []string
		for _, call := range s.Calls {
			if rest, ok := strings.CutPrefix(call, "b "); ok {
				calls = append(calls, rest)
			}
		}
		if want := "connect probe copy probe build inspect survey test accept finalize"; got.verdicts() != "a switched, b switched" || strings.Join(calls, " ") != want {
			t.Errorf("%s (%s), with the calls %q to b, want %q", got.verdicts(), got.reason("b"), calls, want)
		}
	})
}
