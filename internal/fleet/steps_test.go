package fleet

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// Who waits for a check hears what it sees once, however long each try took.
func TestWaiting(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "n", "", "answers?", "n.answers")
		s.Nodes["n"].Checks["slow"] = true
		after := hosttest.ParseSteps("answers?")
		after[0].Within = nodemap.Duration(time.Minute)
		node := nodemap.Node{Name: "n", Toplevel: storepath.MustParse(toplevel), After: after}
		var said []string
		for _, r := range s.runNodes(t.Context(), []nodemap.Node{node}, nil).records {
			if r.Progress != nil && r.Progress.Phase == report.After && !r.Progress.Begins {
				said = append(said, r.Progress.Text)
			}
		}
		if want := "answers: waiting: connection refused after 0 ms"; strings.Join(said, "\n") != want {
			t.Errorf("got %q, want %q", said, want)
		}
	})
}

// A step's record has what its own command printed, and no other one.
func TestOutputOfSteps(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("n").Checks = map[string]bool{"held": true}
		got := map[string]string{}
		for _, r := range s.runSteps(t.Context(), toplevel, "n", "drain!/ held?! broken-", "", func(*Fleet) {}).records {
			if r.Phase != nil && r.Phase.Step != "" {
				got[string(r.Phase.Name)+" "+r.Phase.Step] = r.Phase.Output
			}
		}
		want := map[string]string{
			"before drain": "doing drain\nwithout an end", "before held": "", "before broken": "doing broken\nwithout an end", "undo drain": "undoing drain",
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("outputs (-want +got):\n%s", diff)
		}
	})
}

// "Host not changed" is false if a step has left something, also when the host runs its old system.
func TestStepsThatStay(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name, before string
		stuck        bool
		want         verdict.Changed
	}{
		{"all are undone", "drain!/ broken-/", false, verdict.No},
		{"one has no undo", "migrate! broken-/", false, verdict.Maybe},
		{"the failed one has none", "drain!/ broken-", false, verdict.Maybe},
		{"those without one ran on the deployer", "drain!/ notify!> broken->", false, verdict.No},
		{"an undo on the deployer fails", "drain!/> broken->", true, verdict.Maybe},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				s.Add("n").Checks = map[string]bool{"stuck": tt.stuck}
				r := s.runSteps(t.Context(), toplevel, "n", tt.before, "", func(*Fleet) {}).results[0]
				if r.Verdict != verdict.BeforeFailed || r.HostChanged != tt.want {
					t.Errorf("got %s, host changed: %s; want before-failed, %s\n%s", r.Verdict, r.HostChanged, tt.want, r.Reason.Whole())
				}
			})
		})
	}
}

func TestSteps(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	asWanted := func(_ *Fleet, m *hosttest.Node) {
		m.Running, m.SystemProfile, m.BootEntry, m.Valid[toplevel] = toplevel, toplevel, toplevel, true
	}
	for _, tt := range []struct {
		name          string
		before, after string
		holds         string // the checks that hold
		change        func(*Fleet, *hosttest.Node)
		want          string // verdict and reason
		did           string
		open          string // steps that the host has noted at the end
	}{
		{"all go well", "drain!/ dump!", "answers? enable!", "answers", nil, "switched",
			"n copy, n do drain, n do dump, n test, n ask answers, n do enable, n ask answers, n finalize, n close", ""},
		{"a requirement that holds", "disk?", "", "disk", nil, "switched", "n ask disk, n copy, n test, n finalize", ""},
		{"one that doesn't", "disk?", "", "", nil, `unmet: disk: check fails: no PRIVATE`, "n ask disk", ""},
		{"a question without an answer", "odd?!", "", "", func(_ *Fleet, m *hosttest.Node) { delete(m.Checks, "odd") }, `unmet: odd: no answer: no answer`, "n ask odd", ""},
		{"a program is missing", "drain!/ dump!", "", "", func(_ *Fleet, m *hosttest.Node) { m.Checks["lacks undo"] = true },
			"unmet: drain: can't run: the host has no program undo", "", ""},
		{"one that is missing on the deployer", "drain!/>", "", "", func(_ *Fleet, m *hosttest.Node) { m.Checks["lacks undo"] = true },
			"unmet: drain: can't run: the deployer has no program undo", "", ""},
		{"one that is not needed", "zfs:pool! dataset?!", "", "dataset", func(_ *Fleet, m *hosttest.Node) { m.Checks["lacks do"] = true },
			"switched", "n ask zfs, n ask dataset, n copy, n test, n finalize", ""},
		{"one that the new system brings", "", "enable!", "", func(_ *Fleet, m *hosttest.Node) { m.Checks["lacks do"] = true },
			"switched", "n copy, n test, n do enable, n finalize, n close", ""},
		{"one that is fixed", "dataset?!", "", "", nil, "switched", "n ask dataset, n copy, n do dataset, n ask dataset, n test, n finalize, n close", ""},
		{"one that is fixed in vain", "drain!/ dataset?~", "", "", nil,
			`before-failed: the step "dataset": the action succeeded, but the check did not pass: no PRIVATE`,
			"n ask dataset, n copy, n do drain, n ask dataset, n do dataset, n ask dataset, n undo drain, n close", ""},
		{"nothing to fix", "dataset?!", "", "dataset", nil, "switched", "n ask dataset, n copy, n test, n finalize", ""},
		{"a guard that doesn't hold", "zfs:dataset?!", "", "", nil, "switched", "n ask zfs, n copy, n test, n finalize", ""},
		{"a guard that does", "zfs:dataset?!", "", "zfs", nil, "switched", "n ask zfs, n ask dataset, n copy, n do dataset, n ask dataset, n test, n finalize, n close", ""},
		{"a step that fails", "drain!/ dump-", "", "", nil, `before-failed: the step "dump": exit status 1: PRIVATE`, "n copy, n do drain, n do dump, n undo drain, n close", ""},
		{"an unhealthy host stays out of the pool", "drain!/", "answers? enable!", "", nil,
			`after-failed: the step "answers": check did not pass: no PRIVATE`, "n copy, n do drain, n test, n ask answers", "drain"},
		{"or goes back", "drain!/", "answers?< enable!", "", nil,
			`returned: the step "answers": check did not pass: no PRIVATE`, "n copy, n do drain, n test, n ask answers, n test, n undo drain, n close", ""},
		{"an undo that fails", "drain!/", "answers?<", "stuck", nil,
			"returned: NOT UNDONE: the step \"drain\": exit status 2: PRIVATE; undo it by hand on the host: export DEPLOY_NODE=n; undo drain\nthe step \"answers\": check did not pass: no PRIVATE", "n copy, n do drain, n test, n ask answers, n test, n undo drain", "drain"},
		{"the switch fails", "drain!/", "enable!", "", func(_ *Fleet, m *hosttest.Node) { m.LoginFails = true },
			"no-login", "n copy, n do drain, n test", "drain"},
		{"a step keeps people from logging in", "drain!/", "sshd^ enable!", "", nil,
			"no-login", "n copy, n do drain, n test, n do sshd, n do enable", "drain sshd enable"},
		{"the host reboots before the fresh login", "drain!/", "enable!", "", func(_ *Fleet, m *hosttest.Node) { m.CrashesLater = true },
			"rebooted", "n copy, n do drain, n test, n undo drain, n close", ""},
		{"the boot entry fails", "drain!/", "enable!", "", func(_ *Fleet, m *hosttest.Node) { m.LoaderFails = true },
			"unfinalized", "n copy, n do drain, n test, n do enable, n finalize, n close", ""},
		{"another deploy is in progress", "drain!/ dump&", "", "", nil, `locked: the step "dump": dump: another deploy`, "n copy, n do drain, n do dump", "drain"},
		{"another deploy activates the system", "drain!/ dump!", "enable!", "", func(_ *Fleet, m *hosttest.Node) {
			m.OpenSteps, m.Busy, m.BusyWith = []string{"run-1 before " + toplevel + " drain"}, 4, toplevel
		}, "switched", "n do enable, n finalize, n close", ""},
		{"another deploy takes longer than ours may", "drain!/", "", "", func(f *Fleet, m *hosttest.Node) {
			f.Deploy.SwitchTimeout, m.Busy, m.BusyWith = new(nodemap.Duration(time.Minute)), 100, toplevel
		},
			"locked: waited 1m0s for run run-1, which activates " + toplevel, "", ""},
		{"another deploy begins", "", "migrate& enable!", "", nil, `after-failed: the step "migrate": dump: another deploy`, "n copy, n test, n do migrate", ""},
		{"the host vanishes before the activation", "drain!/> dump#", "", "", nil,
			`unknown: the step "dump": vanish: gone; the host ran its old system when it was last seen`, "n copy, n do drain, n do dump", "drain dump"},
		{"the connection is lost before the activation", "drain!/> dump%", "", "", nil,
			`unknown: the step "dump": vanish: gone`, "n copy, n do drain, n do dump, n identify, n outcome dump", "drain dump"},
		{"the host vanishes after the activation", "drain!/", "migrate#<", "", nil,
			`unknown: the step "migrate": vanish: gone; the host ran the new system when it was last seen`, "n copy, n do drain, n test, n do migrate", "drain migrate"},
		{"the host reboots after the activation", "drain!/", "warm@ enable!", "", func(f *Fleet, _ *hosttest.Node) { f.Goal = job.GoalTest },
			`rebooted: the step "warm" succeeded; meanwhile the host has rebooted, and it runs /old`, "n copy, n do drain, n test, n do warm, n identify, n undo drain, n close", ""},
		{"it reboots, and a step fails", "drain!/", "warm@ answers?< enable!", "", nil,
			`rebooted: the step "answers": check did not pass: no PRIVATE; meanwhile the host has rebooted, and it runs /old`, "n copy, n do drain, n test, n do warm, n identify, n ask answers, n undo drain, n close", ""},
		{"only a boot entry", "drain!/ disk?", "enable!", "", func(f *Fleet, _ *hosttest.Node) { f.Goal = job.GoalBoot }, "staged", "n copy, n finalize", ""},
		{"only a copy", "drain!/ disk?", "enable!", "", func(f *Fleet, _ *hosttest.Node) { f.Goal = job.GoalPush }, "staged", "n copy", ""},
		{"a test", "drain!/", "enable!", "", func(f *Fleet, _ *hosttest.Node) { f.Goal = job.GoalTest }, "staged", "n copy, n do drain, n test, n do enable, n close", ""},
		{"a reboot", "drain!/", "enable!", "", func(f *Fleet, _ *hosttest.Node) { f.rebootWith(job.GoalBoot, true) }, "switched",
			"n copy, n do drain, n finalize, n reboot, n identify, n booted, n do enable, n close", ""},
		{"a step fails after a reboot", "drain!/", "answers?<", "", func(f *Fleet, _ *hosttest.Node) { f.rebootWith(job.GoalBoot, true) },
			`degraded: the step "answers": check did not pass: no PRIVATE; the host had rebooted into the new system, which it boots by default`,
			"n copy, n do drain, n finalize, n reboot, n identify, n booted, n ask answers", "drain"},
		{"none are wanted", "drain!/ disk?", "enable!", "", func(f *Fleet, _ *hosttest.Node) { f.NoSteps = true }, "switched", "n copy, n test, n finalize", ""},
		{"a step keeps people from logging in to an unchanged host", "", "sshd^* enable!", "", asWanted, "no-login", "n do sshd", "sshd"},
		{"or in a test", "", "sshd^ enable!", "", func(f *Fleet, _ *hosttest.Node) { f.Goal = job.GoalTest }, "no-login", "n copy, n test, n do sshd", "sshd"},
		{"an unchanged host", "drain!/ disk?", "enable!", "", asWanted, "unchanged", "n ask disk", ""},
		{"always", "drain!/ disk?", "enable! motd!*", "", asWanted, "updated", "n do motd, n close, n ask disk", ""},
		{"always, as it is already", "drain!/", "motd?!*", "motd", asWanted, "unchanged", "n ask motd", ""},
		{"no drift", "drain!/", "answers? enable?!", "answers enable", asWanted, "unchanged", "n ask answers,enable", ""},
		{"drift", "drain!/ dataset?!", "answers? enable?! motd?!", "answers motd", asWanted, "updated",
			"n ask answers,enable,motd, n do enable, n ask enable, n ask motd, n close", ""},
		{"drift on a sick host", "drain!/", "answers? enable?!", "", asWanted, `after-failed: the step "answers": check did not pass: no PRIVATE`,
			"n ask answers,enable, n ask answers", ""},
		{"a requirement alone is no drift to close", "disk?", "answers?", "", asWanted, "after-failed", "n ask disk,answers, n ask answers", ""},
		{"drift that nobody can read", "", "enable?!", "", func(f *Fleet, m *hosttest.Node) { asWanted(f, m); delete(m.Checks, "enable") },
			`after-failed: the step "enable": no answer`, "n ask enable", ""},
		{"drift that can't be closed", "", "enable?~", "", asWanted,
			`after-failed: the step "enable": the action succeeded, but the check did not pass: no PRIVATE`, "n ask enable, n do enable, n ask enable", "enable"},
		{"--force", "disk? dataset?!", "answers? enable?!", "disk dataset answers enable", func(f *Fleet, m *hosttest.Node) { asWanted(f, m); f.Force = true },
			"switched", "n test, n ask answers, n ask enable, n do enable, n ask enable, n ask answers, n finalize, n close", ""},
		{"--force with a change", "disk? dataset?!", "answers? enable?!", "disk dataset answers enable", func(f *Fleet, _ *hosttest.Node) { f.Force = true },
			"switched", "n ask disk,dataset, n copy, n do dataset, n ask dataset, n test, n ask answers, n ask enable, n do enable, n ask enable, n ask answers, n finalize, n close", ""},
		{"an earlier deploy ended after the activation", "drain!/", "answers? enable!", "answers", func(f *Fleet, m *hosttest.Node) {
			asWanted(f, m)
			m.OpenSteps = []string{"drain"}
		}, "switched", "n ask answers, n do enable, n ask answers, n finalize, n close", ""},
		{"it was unhealthy, and still is", "drain!/", "answers?< enable!", "", func(f *Fleet, m *hosttest.Node) {
			asWanted(f, m)
			m.OpenSteps, m.SystemProfile, m.BootEntry = []string{"drain"}, "/old", "/old"
		}, `returned: the step "answers": check did not pass: no PRIVATE`, "n ask answers, n ask answers, n test, n undo drain, n close", ""},
		{"an earlier activation did not end well", "drain!/ dump!", "answers? enable!", "answers", func(f *Fleet, m *hosttest.Node) {
			asWanted(f, m)
			m.OpenSteps, m.Unproven = []string{"drain"}, &hosttest.Baseline{Before: "/old", Systems: []string{toplevel}}
		}, "switched", "n test, n ask answers, n do enable, n ask answers, n finalize, n close", ""},
		{"an earlier deploy ended while the host rebooted", "drain!/ dump!", "enable!", "", func(f *Fleet, m *hosttest.Node) {
			asWanted(f, m)
			f.rebootWith(job.GoalBoot, true)
			m.OpenSteps = []string{"run-1 before " + toplevel + " drain"}
		}, "switched", "n finalize, n reboot, n identify, n booted, n do enable, n close", ""},
		{"a step that is always taken fails on an unhealthy host", "drain!/ renew-*", "answers? enable!", "", func(f *Fleet, m *hosttest.Node) {
			asWanted(f, m)
			m.OpenSteps = []string{"drain"}
		}, `before-failed: the step "renew": exit status 1: PRIVATE`, "n ask answers, n do renew", "drain renew"},
		{"an earlier deploy ended before the activation", "drain!/", "enable!", "", func(_ *Fleet, m *hosttest.Node) { m.OpenSteps = []string{"drain"} },
			"switched", "n copy, n do drain, n test, n do enable, n finalize, n close", ""},
		{"steps that are gone", "", "", "", func(f *Fleet, m *hosttest.Node) {
			asWanted(f, m)
			m.OpenSteps = []string{"drain"}
		}, "switched", "n finalize, n close", ""},
		{"a requirement fails, and steps are gone", "disk?", "", "", func(_ *Fleet, m *hosttest.Node) { m.OpenSteps = []string{"drain"} },
			"unmet: disk: check fails: no PRIVATE", "n ask disk", "drain"},
		// The copy takes time: one that had failed before the turn would be tried again.
		{"a copy fails after an earlier deploy", "drain!/", "", "", func(_ *Fleet, m *hosttest.Node) {
			m.OpenSteps, m.CopyFails, m.CopyTime = []string{"drain"}, true, time.Second
		},
			"copy-failed: no room", "n copy, n room", "drain"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("n")
				m.Checks = map[string]bool{}
				for _, step := range slices.Concat(hosttest.ParseSteps(tt.before), hosttest.ParseSteps(tt.after)) {
					m.Checks[step.Name] = false
					if step.When != nil {
						m.Checks[step.When.Name] = false
					}
				}
				for name := range strings.FieldsSeq(tt.holds) {
					m.Checks[name] = true
				}
				got := s.runSteps(t.Context(), toplevel, "n", tt.before, tt.after, func(f *Fleet) {
					if tt.change != nil {
						tt.change(f, m)
					}
				})
				r := got.results[0]
				s.ended(t, r, tt.want, tt.did)
				if open := m.OpenStepNames(); open != tt.open {
					t.Errorf("the host has noted %q as open, want %q", open, tt.open)
				}
				for name := range strings.FieldsSeq(tt.open) {
					notes := strings.Join(r.Notes.Whole(), "\n")
					if !strings.Contains(notes+r.Reason.Whole(), `"`+name+`"`) {
						t.Errorf("the result does not name the open step %s: %s", name, notes)
					}
					if !strings.Contains(tt.before+tt.after, name) && strings.Contains(notes, "finishes them") {
						t.Errorf("no deploy finishes %s, which the map no longer has: %s", name, notes)
					}
				}
			})
		})
	}
}

// stepsSite is a site of nodes on which every check holds, but those that are named as "NODE.CHECK".
func stepsSite(t *testing.T, names, before, after, not string) *site {
	s := newSite(t)
	for name := range strings.FieldsSeq(names) {
		m := s.Add(name)
		m.Checks = map[string]bool{}
		for _, step := range slices.Concat(hosttest.ParseSteps(before), hosttest.ParseSteps(after)) {
			m.Checks[step.Name] = step.Check != nil && !strings.Contains(not, name+"."+step.Name)
			if step.When != nil {
				m.Checks[step.When.Name] = !strings.Contains(not, name+"."+step.When.Name)
			}
		}
	}
	return s
}

// A rolling update whose second node is unhealthy: it goes back and is enabled again, and the third is not begun.
func TestRollingUpdate(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		before, after := "drain!/", "healthy?< enable!"
		s := stepsSite(t, "a b c", before, after, "b.healthy")
		got := s.runSteps(t.Context(), toplevel, "a b c", before, after, func(f *Fleet) { f.Rollout.MaxFailures = limit("0") })
		if want := "a switched, b returned, c not-started"; got.verdicts() != want {
			t.Errorf("%s, want %s", got.verdicts(), want)
		}
		for name, m := range s.Nodes {
			if m.Checks["drain"] && !m.Checks["enable"] || len(m.OpenSteps) > 0 || m.Running != map[string]string{"a": toplevel, "b": "/old", "c": "/old"}[name] {
				t.Errorf("%s runs %s, holds %v, open steps %q", name, m.Running, m.Checks, m.OpenSteps)
			}
		}
	})
}

// Each step is a barrier by its name. A node whose guard doesn't hold, or that lacks the step, waits.
func TestStepsInLockstep(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "a b c", "zfs:dataset! drain!/ dump!", "enable!", "b.zfs")
		var nodes []nodemap.Node
		for name, before := range inOrder(map[string]string{"a": "zfs:dataset! drain!/ dump!", "b": "zfs:dataset! drain!/", "c": "drain!/ dump!"}) {
			nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel), Before: hosttest.ParseSteps(before), After: hosttest.ParseSteps("enable!")})
		}
		slices.SortFunc(nodes, func(a, b nodemap.Node) int { return strings.Compare(a.Name, b.Name) })
		got := s.runNodes(t.Context(), nodes, func(f *Fleet) { f.Rollout.Strategy = rollout.Lockstep })
		if want := "a switched, b switched, c switched"; got.verdicts() != want {
			t.Errorf("%s, want %s", got.verdicts(), want)
		}
		did := strings.Join(slices.DeleteFunc(strings.Split(s.NotableCalls(), ", "), func(call string) bool { return !strings.Contains(call, " do ") }), ", ")
		if want := "a do dataset, a do drain, b do drain, c do drain, a do dump, c do dump, a do enable, b do enable, c do enable"; did != want {
			t.Errorf("done: %s\nwant: %s", did, want)
		}
	})
}

// Who interrupts a deploy before the switch gets its steps undone; undoing has a time of its own.
func TestInterruptedSteps(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, strategy := range []rollout.Strategy{rollout.Serial, rollout.Lockstep} {
		synctest.Test(t, func(t *testing.T) {
			s := stepsSite(t, "a b", "drain!/ slow?", "enable!", "a.slow")
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			got := s.runSteps(ctx, toplevel, "a b", "drain!/ slow?", "enable!", func(f *Fleet) {
				f.Rollout.Strategy = strategy
				emit := f.Emit
				f.Emit = func(r report.Record) {
					if emit(r); r.Phase != nil && r.Phase.Step == "drain" {
						cancel()
					}
				}
			})
			if want := "a not-started, b not-started"; got.verdicts() != want {
				t.Errorf("%s: %s, want %s", strategy, got.verdicts(), want)
			}
			for name, m := range s.Nodes {
				if m.Checks["drain"] || len(m.OpenSteps) > 0 {
					t.Errorf("%s: %s is drained: %v, open steps %q", strategy, name, m.Checks["drain"], m.OpenSteps)
				}
			}
		})
	}
}

// What does not hold on several hosts is reported together, before the first is written to, and without
// waiting for a host that does not answer.
func TestUnmetTogether(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for before, want := range inOrder(map[string]string{
		"disk?": "b, d: disk: check fails: no PRIVATE",
		"dump!": "b, d: dump: can't run: the host has no program do",
	}) {
		synctest.Test(t, func(t *testing.T) {
			s := stepsSite(t, "a b c d", before, "", "b.disk d.disk")
			s.Nodes["b"].Checks["lacks do"], s.Nodes["d"].Checks["lacks do"] = true, true
			s.Nodes["c"].ConnectTime = time.Hour
			s.Nodes["c"].Refuses = func() error { return hosttest.ErrRefused }
			got := s.runSteps(t.Context(), toplevel, "a b c d", before, "", nil)
			if want := "a switched, b unmet, c unreachable, d unmet"; got.verdicts() != want {
				t.Errorf("%s, want %s", got.verdicts(), want)
			}
			if first := got.records[0].Phase; first == nil || first.Name != report.Checks || first.Detail != want {
				t.Errorf("the first record is %+v, want %s", first, want)
			}
		})
	}
}

// A node costs two exchanges more than one without steps, whatever its guards and checks are, and one
// without steps costs nothing more.
func TestExchanges(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		before := "x:a? y:b? z:c? d? e?"
		s := stepsSite(t, "n", before, "f?", "")
		s.runSteps(t.Context(), toplevel, "n", before, "", nil)
		if asked := strings.Count(s.NotableCalls(), " ask "); asked != 2 {
			t.Errorf("%d exchanges: %s", asked, s.NotableCalls())
		}
	})
}

// A plan shows what an apply would do, and a status what no longer holds.
func TestPlannedSteps(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		before, after := "drain?!/ zfs:dataset?! disk?", "healthy?"
		s := stepsSite(t, "n", before, after, "n.drain n.dataset n.healthy")
		node := nodemap.Node{Name: "n", Toplevel: storepath.MustParse(toplevel), Before: hosttest.ParseSteps(before), After: hosttest.ParseSteps(after)}
		f := s.fleet(func(report.Record) {})
		f.Copier.Runner = hosttest.EmptyStore{}
		var got []string
		for _, p := range s.plan(t.Context(), f, []nodemap.Node{node}, nil, deploy.PlanOptions{})[0].Steps {
			got = append(got, p.Name+": "+p.String())
		}
		if diff := cmp.Diff([]string{"drain: will run", "dataset: will run", "disk: check passes", "healthy: checked after activation"}, got); diff != "" {
			t.Errorf("plan (-want +got):\n%s", diff)
		}
		f = s.fleet(func(report.Record) {})
		status := s.status(t.Context(), f, []nodemap.Node{node})[0]
		drift := strings.Join(status.Drift, "\n")
		if asked := strings.Count(s.NotableCalls(), " ask "); asked != 4 {
			t.Errorf("%d exchanges for a plan and a status: %s", asked, s.NotableCalls())
		}
		if !strings.Contains(drift, `"dataset": check fails`) || !strings.Contains(drift, `"healthy": check fails`) || strings.Contains(drift, "drain") || strings.Contains(drift, "disk") {
			t.Errorf("drift:\n%s", drift)
		}
		s.Nodes["n"].Checks["lacks undo"] = true
		node.Before, node.After = hosttest.ParseSteps("drain!/"), nil
		planned := s.fleet(func(report.Record) {})
		planned.Copier.Runner = hosttest.EmptyStore{}
		if p := s.plan(t.Context(), planned, []nodemap.Node{node}, nil, deploy.PlanOptions{})[0]; p.Steps[0].String() != "can't run: the host has no program undo" {
			t.Errorf("a plan for a host that lacks a program: %s", p.Steps[0])
		}
	})
}
