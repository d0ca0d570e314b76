package fleet

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// In lockstep no node begins a phase before all have finished the previous one. A node that fails
// drops out.
func TestLockstep(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, atOnce := range []int{1, 2} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			for i, name := range strings.Fields("a b c d") {
				s.Add(name).CopyTime = time.Duration(4-i) * time.Second
			}
			s.Nodes["b"].Refuses = func() error { return hosttest.ErrRefused }
			s.Nodes["c"].LoginFails = true
			got := s.run(t, t.Context(), toplevel, "a b c d", func(f *Fleet) {
				f.Rollout = rollout.Policy{Strategy: rollout.Lockstep, Parallel: atOnce}
			})
			if want := "a switched, b unreachable, c no-login, d switched"; got.verdicts() != want {
				t.Errorf("%s, want %s", got.verdicts(), want)
			}
			order := []report.PhaseName{report.Connect, report.Probe, report.Copy, report.Switch, report.Finalize}
			at := 0
			for _, r := range got.records {
				if r.Phase == nil || r.Phase.Node == "" {
					continue
				}
				i := slices.Index(order, r.Phase.Name)
				if i < at {
					t.Errorf("%s of %s came after %s of another node", r.Phase.Name, r.Phase.Node, order[at])
				}
				at = i
			}
			if atOnce == 1 {
				want := "+a +b +c +d a.connect b.connect c.connect d.connect a.probe c.probe d.probe .probe " +
					"a.copy c.copy d.copy a.switch c.switch d.switch a.finalize d.finalize -a -b -c -d"
				if diff := cmp.Diff(want, got.shown()); diff != "" {
					t.Errorf("records (-want +got):\n%s", diff)
				}
			}
		})
	}
}

var phaseOrder = []report.PhaseName{report.Connect, report.Probe, report.Copy, report.Build, report.DryActivate, report.Switch, report.Finalize, report.Reboot}

// Nodes of one run can take different phases: one builds on its host, one has a store path that is
// built already, one is as wanted. Each takes all of its own, in whatever order they stand, and none
// begins a phase before the previous one is over everywhere.
func TestLockstepOfMixedNodes(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		goal   job.Goal
		reboot bool
		want   verdict.Verdict
		runs   bool // the wanted system, at the end
		boots  bool
		build  string // the calls of a node that builds on its host
	}{
		{job.GoalPush, false, verdict.Staged, false, false, "probe copy build inspect"},
		{job.GoalDryActivate, false, verdict.Staged, false, false, "probe copy build inspect dry"},
		{job.GoalTest, false, verdict.Staged, true, false, "probe copy build inspect test login accept"},
		{job.GoalBoot, false, verdict.Staged, false, true, "probe copy build inspect finalize"},
		{job.GoalBoot, true, verdict.Switched, true, true, "probe copy build inspect finalize probe reboot identify probe booted"},
		{job.GoalSwitch, false, verdict.Switched, true, true, "probe copy build inspect test login accept finalize"},
		{job.GoalSwitch, true, verdict.Switched, true, true, "probe copy build inspect test login accept finalize probe reboot identify probe booted"},
	} {
		for _, order := range []string{"bare builds done", "builds bare done", "done builds bare", "done bare builds"} {
			t.Run(fmt.Sprint(tt.goal, " reboot=", tt.reboot, " ", order), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s := newSite(t)
					var nodes []nodemap.Node
					for _, name := range strings.Fields(order) {
						m := s.Add(name)
						node := nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel)}
						switch name {
						case "builds":
							node.DrvPath = storepath.MustParse(hosttest.NewSystem + ".drv")
						case "done":
							m.Running, m.SystemProfile, m.BootEntry, m.Valid[toplevel] = toplevel, toplevel, toplevel, true
							m.Booted = toplevel
						}
						nodes = append(nodes, node)
					}
					var got fleetRun
					f := s.fleetWith(func(f *Fleet) {
						f.BuildThere = &closure.Build{}
						f.Deploy = onTarget()
						f.Rollout = rollout.Policy{Strategy: rollout.Lockstep}
						f.Emit = func(r report.Record) { got.records = append(got.records, r) }
					})
					f.rebootWith(tt.goal, tt.reboot)
					got.results = s.apply(t.Context(), f, nodes, nil)
					for _, r := range got.results {
						m := s.Nodes[r.Node]
						if r.Node == "done" {
							if tt.goal.Activates() || tt.goal.Boots() {
								if r.Verdict != verdict.Unchanged {
									t.Errorf("%s is %s (%s)", r.Node, r.Verdict, r.Reason.Whole())
								}
							}
							continue
						}
						if r.Verdict != tt.want {
							t.Errorf("%s is %s (%s), want %s", r.Node, r.Verdict, r.Reason.Whole(), tt.want)
						}
						if runs, boots := m.Running == toplevel, m.BootEntry == toplevel; runs != tt.runs || boots != tt.boots {
							t.Errorf("%s runs the system: %v, boots it: %v; want %v and %v", r.Node, runs, boots, tt.runs, tt.boots)
						}
					}
					if diff := cmp.Diff(tt.build, s.CallsOf("builds")); diff != "" {
						t.Errorf("calls of the host that builds (-want +got):\n%s", diff)
					}
					at := 0
					for _, r := range got.records {
						if r.Phase == nil || r.Phase.Node == "" {
							continue
						}
						i := slices.Index(phaseOrder, r.Phase.Name)
						if i < at {
							t.Errorf("%s of %s came after %s of another node", r.Phase.Name, r.Phase.Node, phaseOrder[at])
						}
						at = i
					}
				})
			})
		}
	}
}

// In a rollback each host goes to its own earlier generation. One that runs it already takes no more
// phases.
func TestLockstepGoesBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a")
		done := s.Add("b")
		done.Running, done.SystemProfile, done.BootEntry = hosttest.EarlierSystem, hosttest.EarlierSystem, hosttest.EarlierSystem
		s.Add("c").LoaderFails = true
		f := s.fleetWith(func(f *Fleet) {
			f.Rollback = &rollback.Request{To: 3}
			f.BuildThere = &closure.Build{}
			f.Deploy = onTarget()
			f.Rollout = rollout.Policy{Strategy: rollout.Lockstep}
		})
		got := fleetRun{results: s.apply(t.Context(), f, []nodemap.Node{{Name: "a", DrvPath: storepath.MustParse(hosttest.NewSystem + ".drv")}, {Name: "b"}, {Name: "c"}}, nil)}
		if want := "a switched, b unchanged, c unfinalized"; got.verdicts() != want {
			t.Errorf("%s, want %s", got.verdicts(), want)
		}
		if a := s.Nodes["a"]; a.Running != hosttest.EarlierSystem || a.BootEntry != hosttest.EarlierSystem {
			t.Errorf("a runs %s and boots %s", a.Running, a.BootEntry)
		}
	})
}

// A rule that breaks before a phase doesn't stop a node without that phase.
func TestLockstepStopsWhoHasMoreToDo(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("bare")
		s.Add("builds")
		s.Add("closed").Refuses = func() error { return hosttest.ErrRefused }
		f := s.fleetWith(func(f *Fleet) {
			f.Goal = job.GoalPush
			f.BuildThere = &closure.Build{}
			f.Deploy = onTarget()
			f.Rollout = rollout.Policy{Strategy: rollout.Lockstep, MaxFailures: limit("1")}
		})
		s.Nodes["builds"].CopyFails = true
		got := fleetRun{results: s.apply(t.Context(), f, []nodemap.Node{
			{Name: "bare", Toplevel: storepath.MustParse(toplevel)}, {Name: "builds", Toplevel: storepath.MustParse(toplevel), DrvPath: storepath.MustParse(hosttest.NewSystem + ".drv")},
			{Name: "closed", Toplevel: storepath.MustParse(toplevel)},
		}, nil)}
		if want := "bare staged, builds copy-failed, closed unreachable"; got.verdicts() != want {
			t.Errorf("%s, want %s", got.verdicts(), want)
		}
	})
}

// A rule that breaks between two phases reports how far each node came.
func TestLockstepStopsBetweenPhases(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a")
		s.Add("b").LoginFails = true
		got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) {
			f.Rollout = rollout.Policy{Strategy: rollout.Lockstep, MaxFailures: limit("0")}
		})
		if want := "a unfinalized, b no-login"; got.verdicts() != want {
			t.Errorf("%s, want %s", got.verdicts(), want)
		}
		if want := "--max-failures 0: 1 of 2 nodes have failed (b); the boot entry was not made"; got.reason("a") != want {
			t.Errorf("%q, want %q", got.reason("a"), want)
		}
		if s.Nodes["a"].BootEntry != "/old" {
			t.Error("the boot entry was made in spite of the rule")
		}
	})
}

// A reboot that was asked for and did not begin is a failure.
func TestNotRebooted(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, goal := range []job.Goal{job.GoalBoot, job.GoalSwitch} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			s.Add("a")
			s.Add("b").LoaderFails = true
			got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) {
				f.rebootWith(goal, true)
				f.Rollout = rollout.Policy{Strategy: rollout.Lockstep, MaxFailures: limit("0")}
			})
			if want := "a not-rebooted, b unfinalized"; got.verdicts() != want {
				t.Errorf("%s: %s, want %s", goal, got.verdicts(), want)
			}
		})
	}
}

// In lockstep a long phase of another node makes a probe old, too. The next one notices that the
// closure is gone.
func TestLockstepProbesAgain(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a").SwitchTime = time.Hour
		second := s.Add("b")
		second.Valid[toplevel] = true
		got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) {
			f.Rollout.Strategy = rollout.Lockstep
			emit := f.Emit
			f.Emit = func(r report.Record) {
				emit(r)
				if r.Phase != nil && r.Phase.Node == "a" && r.Phase.Name == report.Switch {
					delete(second.Valid, toplevel)
				}
			}
		})
		if want := "a switched, b switched"; got.verdicts() != want {
			t.Fatalf("%s, want %s", got.verdicts(), want)
		}
		if want := "b.probe b.copy b.switch"; !strings.Contains(got.shown(), want) {
			t.Errorf("the records are %s, want %s in them", got.shown(), want)
		}
	})
}
