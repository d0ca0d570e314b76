package fleet

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// watchSite has three nodes with a health check. Each switch takes a minute.
func watchSite(t *testing.T, toplevel string) (s *site, nodes []nodemap.Node) {
	s = newSite(t)
	for _, name := range strings.Fields("a b c") {
		m := s.Add(name)
		m.SwitchTime, m.Checks["up"] = time.Minute, true
		m.FailUnit("old.service")
		nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel), After: hosttest.ParseSteps("up?<")})
	}
	return s, nodes
}

// afterResult has something happen to a node 12 seconds after its result.
func afterResult(f *Fleet, m *hosttest.Node, event func(*hosttest.Node)) {
	emit := f.Emit
	f.Call = advice.Call{Verb: "apply", Reaches: true, Repeats: true}
	f.Emit = func(r report.Record) {
		if r.Result != nil && r.Result.Node == m.Name {
			m.Update(func() { m.After(12*time.Second, func() { event(m) }) })
		}
		emit(r)
	}
}

func TestWatch(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	fails := func(unit string) func(*hosttest.Node) { return func(m *hosttest.Node) { m.FailUnit(unit) } }
	dies, sickens := fails("web.service"), func(m *hosttest.Node) { m.Checks["up"] = false }
	vanishes := func(m *hosttest.Node) { m.Disconnected, m.Gone = true, true }
	briefly := func(event func(*hosttest.Node), lasts time.Duration) func(*hosttest.Node) {
		return func(m *hosttest.Node) {
			event(m)
			m.After(lasts, func() {
				m.RepairUnits("web.service")
				m.Gone, m.Checks["up"] = false, true
			})
		}
	}
	colleague := func(purpose host.ChangePurpose, system string) func(*hosttest.Node) {
		return func(m *hosttest.Node) {
			m.LockFor("bob", 70*time.Second)
			m.After(time.Minute, func() {
				m.RecordChange("test", host.Change{Deploy: "bob", System: system, Purpose: purpose}.JSON())
				m.SetRunning(system)
			})
		}
	}
	canary := rollout.Policy{Canary: 1, Pause: time.Hour}
	short := rollout.Policy{Canary: 1, Pause: 13 * time.Second}
	const stopped, others, good = ", b not-started, c not-started", ", b switched, c switched", "a switched, b switched, c switched"
	for _, tt := range []struct {
		name   string
		policy rollout.Policy
		change func(*Fleet, []nodemap.Node)
		event  func(*hosttest.Node)
		// says is a part of a's reason, notes or commands. minutes is the run's time, rounded down.
		want, says string
		minutes    time.Duration
	}{
		{"a canary dies in the pause", canary, nil, dies, "a degraded" + stopped, "failed units: web.service; first seen 15s after the deploy", 1},
		{"in the pause's last second", short, nil, dies, "a degraded" + stopped, "rollback --on a --to 7", 1},
		{"in lockstep", rollout.Policy{Canary: 1, Pause: time.Hour, Strategy: rollout.Lockstep}, nil, dies, "a degraded" + stopped, "web", 1},
		{"during the next batch", rollout.Policy{Canary: 1, Batch: 1}, nil, dies, "a degraded, b switched, c not-started", "web", 2},
		{"during the next node", rollout.Policy{Canary: 1}, nil, dies, "a degraded, b switched, c not-started", "web", 2},
		{"max-failures", rollout.Policy{Pause: time.Hour, MaxFailures: limit("0")}, nil, dies, "a degraded" + stopped, "web", 1},
		{"an allowed failure", rollout.Policy{Pause: time.Hour, MaxFailures: limit("1")}, nil, dies, "a degraded" + others, "web", 123},
		{"no stop rule", rollout.Policy{}, nil, dies, "a degraded" + others, "first seen 2m0s after", 3},
		{"--watch", rollout.Policy{Parallel: 3, Watch: time.Hour}, nil, dies, "a degraded" + others, "first seen 15s after", 61},
		{"a stopped run skips --watch", rollout.Policy{Canary: 1, Watch: time.Hour}, nil, dies, "a degraded, b switched, c not-started", "web", 2},
		{"dependsOn", rollout.Policy{Pause: time.Minute}, func(_ *Fleet, n []nodemap.Node) { n[2].Awaits = []string{"a"} }, dies, "a degraded, b switched, c not-started", "web", 4},

		{"a brief failure", short, nil, briefly(dies, 8*time.Second), good, "", 3},
		{"an unchanged unit", short, nil, fails("other.service"), "a degraded" + stopped, "other.service", 1},
		{"a timer's job", short, nil, fails("job.service"), good, "its timer", 3},
		{"a connection's unit", short, nil, fails("sshd@3-10.0.0.1:22.service"), good, "single connection", 3},
		{"ignoreUnits", short, func(_ *Fleet, n []nodemap.Node) { n[0].IgnoreUnits = []string{"web.service"} }, dies, good, "", 3},
		{"--accept-degraded", short, func(f *Fleet, _ []nodemap.Node) { f.AcceptDegraded = true }, dies, good, "failing since the deploy: web.service", 3},
		{"a boot starts every unit", short, func(f *Fleet, _ []nodemap.Node) { f.Deploy.Reboot = new(nodemap.RebootAlways) }, fails("other.service"), "a degraded" + stopped, "other.service", -1},

		{"a health check", canary, nil, sickens, "a after-failed" + stopped, `the check "up" did not pass`, 1},
		{"within", short, func(_ *Fleet, n []nodemap.Node) { n[0].After[0].Within = nodemap.Duration(2 * time.Minute) }, briefly(sickens, time.Minute), good, "", 4},
		{"a check before an action", short, func(_ *Fleet, n []nodemap.Node) { n[0].After = hosttest.ParseSteps("up? warm!") }, sickens, "a after-failed" + stopped, "up", 1},
		{"the check of an action", short, func(_ *Fleet, n []nodemap.Node) { n[0].After = hosttest.ParseSteps("up?!") }, sickens, good, "", 3},

		{"a lost canary", short, nil, vanishes, "a unknown" + stopped, "could not be read for 5m0s", 6},
		{"a canary that returns", short, nil, briefly(vanishes, 2*time.Minute), good, "", 5},
		{"units that can't be listed", short, nil, func(m *hosttest.Node) { m.UnitsUnknown = true }, "a unknown" + stopped, "could not be listed", 6},
		{"another machine", short, nil, func(m *hosttest.Node) { m.Disconnected, m.ID = true, "id-x" }, "a unknown" + stopped, "machine id", 6},
		{"a closed laptop", rollout.Policy{}, nil, vanishes, good, "can't read the host any more", 3},
		{"lost with max-failures", rollout.Policy{MaxFailures: limit("0")}, nil, vanishes, "a unknown" + others, "could not be read", 8},
		{"lost in a rollback", short, func(f *Fleet, _ []nodemap.Node) { f.Rollback = &rollback.Request{} }, vanishes, good, "can't read the host any more", 3},

		{"a reboot into the same system", short, nil, (*hosttest.Node).Reboot, good, "", 3},
		{"a reboot into the old system", canary, func(f *Fleet, _ []nodemap.Node) { f.Goal = job.GoalTest }, (*hosttest.Node).Reboot, "a rebooted" + stopped, "into another system, /old", 1},
		{"a switch by hand", canary, nil, func(m *hosttest.Node) { dies(m); m.SetRunning("/other") }, good, "somebody has switched", 63},
		{"a rollback by hand", canary, nil, func(m *hosttest.Node) { m.SetRunning("/old") }, "a superseded" + stopped, "rolled the canary back", 1},
		{"a rollback that begins as the pause ends", short, nil, colleague(host.ForRollback, "/older"), "a superseded" + stopped, "rolled the canary back", 2},
		{"a rollback of another host than a canary", rollout.Policy{MaxFailures: limit("0")}, nil, colleague(host.ForRollback, "/old"), good, "another run has changed", 3},
		{"a colleague's deploy", short, nil, colleague("", "/other"), good, "another run has changed", 4},
		{"a colleague returns to our system", short, nil, colleague(host.ForRollback, toplevel), good, "another run has changed", 4},
		{"a lock that stays", short, nil, func(m *hosttest.Node) { m.LockFor("bob", time.Hour) }, good, "another run has changed", 8},
		{"another run", canary, nil, func(m *hosttest.Node) { dies(m); m.Lock.ID = "other" }, good, "another run has changed", 63},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s, nodes := watchSite(t, toplevel)
				began, callsOfDeploy := time.Now(), 0
				got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
					f.Rollout = tt.policy
					afterResult(f, s.Nodes["a"], tt.event)
					if tt.change != nil {
						tt.change(f, nodes)
					}
					emit := f.Emit
					f.Emit = func(r report.Record) {
						if r.Result != nil && r.Result.Node == "a" {
							s.Mu.Lock()
							callsOfDeploy = len(s.NodeCalls["a"])
							s.Mu.Unlock()
						}
						emit(r)
					}
				})
				a := got.results[0]
				if said := fmt.Sprint(a.Reason.Whole(), a.Notes.Whole(), a.Commands); got.verdicts() != tt.want || !strings.Contains(said, tt.says) {
					t.Errorf("got %s: %s\nwant %s: %s", got.verdicts(), said, tt.want, tt.says)
				}
				if took := time.Since(began); tt.minutes >= 0 && took/time.Minute != tt.minutes {
					t.Errorf("it took %v, want %d minutes", took, tt.minutes)
				}
				amendments := 0
				for _, r := range got.records {
					if r.LateFailure != nil || r.WatchNote != nil {
						amendments++
					}
					if r.Result != nil && r.Result.Node == "a" && !r.Result.Verdict.Good() {
						t.Errorf("the record of the result was changed to %s", r.Result.Verdict)
					}
				}
				if amendments != min(1, len(tt.says)) {
					t.Errorf("got %d records of the watch", amendments)
				}
				for _, call := range s.NodeCalls["a"][callsOfDeploy:] {
					if !slices.Contains([]string{"connect", "ask", "journal", "probe"}, strings.Fields(call)[0]) {
						t.Fatalf("the watch has made the call %q", call)
					}
				}
			})
		})
	}
}

func TestWatchRemembersALateFailure(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for want, event := range map[string]func(*hosttest.Node){
		"degraded":     func(m *hosttest.Node) { m.FailUnit("web.service") },
		"after-failed": func(m *hosttest.Node) { m.Checks["up"] = false },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, nodes := watchSite(t, toplevel)
			a := s.Nodes["a"]
			var late *report.LateFailure
			run := func(nodes []nodemap.Node, event func(*hosttest.Node), want string) {
				t.Helper()
				got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
					f.Rollout = rollout.Policy{Canary: 1, Pause: time.Minute}
					afterResult(f, a, event)
				})
				for _, r := range got.records {
					late = cmp.Or(r.LateFailure, late)
				}
				if got.verdicts() != want || !strings.Contains(fmt.Sprint(late.Commands), "--to 7") {
					t.Errorf("got %s with %+v, want %s", got.verdicts(), late, want)
				}
			}
			nothing := func(*hosttest.Node) {}
			run(nodes[:2], event, "a "+want+", b not-started")
			run(nodes[:2], nothing, "a "+want+", b not-started")
			run(nodes[:1], nothing, "a "+want)
			a.RepairUnits("web.service")
			a.Checks["up"] = true
			run(nodes[:2], nothing, "a unchanged, b switched")
		})
	}
}

func TestWatchInterrupted(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s, nodes := watchSite(t, toplevel)
		ctx, cancel := context.WithTimeout(t.Context(), 80*time.Second)
		defer cancel()
		got := s.runNodes(ctx, nodes[:1], func(f *Fleet) {
			f.Rollout.Watch = time.Hour
			afterResult(f, s.Nodes["a"], func(m *hosttest.Node) { m.FailUnit("web.service") })
		})
		if notes := got.results[0].Notes; got.verdicts() != "a switched" || !slices.Contains(notes.Whole(), "failing since the deploy: web.service") {
			t.Errorf("got %s with the notes %q", got.verdicts(), notes.Whole())
		}
	})
}

func TestWatchCosts(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		hosts          int
		policy         rollout.Policy
		readings, open int
	}{
		{1, rollout.Policy{Canary: 1}, 0, 2},
		{1, rollout.Policy{Watch: time.Minute}, 13, 2},
		{50, rollout.Policy{}, 49, 20},
		{100, rollout.Policy{}, 99, 20},
		{100, rollout.Policy{Parallel: rollout.All}, 99, 200},
		{100, rollout.Policy{MaxFailures: limit("0")}, 2 * 99, 20},
		{100, rollout.Policy{Batch: 10}, 90 + 99, 20},
		{100, rollout.Policy{Canary: 1}, 1 + 2*98 + 99, 21},
	} {
		if tooltest.Quick(t) && tt.hosts > 50 {
			continue
		}
		synctest.Test(t, func(t *testing.T) {
			s, readings := newSite(t), 0
			for name := range strings.FieldsSeq(names(tt.hosts)) {
				s.Add(name)
			}
			for range 2 { // the second run changes nothing, and so watches nothing
				s.run(t, t.Context(), toplevel, names(tt.hosts), func(f *Fleet) { f.Rollout = tt.policy })
			}
			for _, m := range s.Nodes {
				readings += m.WatchReadings
			}
			if readings != tt.readings || s.MaxConnections > tt.open {
				t.Errorf("%+v: got %d readings, and %d connections at once", tt, readings, s.MaxConnections)
			}
		})
	}
}
