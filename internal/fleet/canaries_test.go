package fleet

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// recordsRun has the hosts remember the run, as the pipeline does.
func recordsRun(f *Fleet) { f.RunRecord = &host.RunRecord{ID: history.NameAt(time.Now())} }

func TestCanariesAreTheFirstNodesThatChange(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	// A host is up to date (=), needs only a step (s), gets a good or a bad system (+, !), is down (x), or was cut off by an earlier deploy (c).
	for _, tt := range []struct {
		hosts          string
		canary, pauses int
		want           string
	}{
		{"=!!", 1, 0, "unchanged degraded not-started"},
		{"=+!+", 1, 1, "unchanged switched degraded switched"},
		{"+=!+", 2, 0, "switched unchanged degraded not-started"},
		{"+=++", 2, 1, "switched unchanged switched switched"},
		{"=x+", 1, 0, "unchanged unreachable switched"},
		{"=x!+", 1, 0, "unchanged unreachable degraded not-started"},
		{"x+", 1, 0, "unreachable not-started"},
		{"=x+", 2, 0, "unchanged unreachable not-started"},
		{"=c+", 1, 0, "unchanged unreachable not-started"},
		{"===", 1, 0, "unchanged unchanged unchanged"},
		{"sss", 1, 1, "updated updated updated"},
		{"ss!!", 1, 1, "updated updated degraded not-started"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			var nodes []nodemap.Node
			lockouts := map[string]report.Result{}
			for i, kind := range tt.hosts {
				m := s.Add(fmt.Sprint("n", i))
				nodes = append(nodes, nodemap.Node{Name: m.Name, Toplevel: storepath.MustParse(toplevel)})
				switch kind {
				case 's':
					nodes[i].After = hosttest.ParseSteps("warm?!")
					m.Checks["warm"] = false
					fallthrough
				case '=':
					m.Running, m.SystemProfile, m.BootEntry = toplevel, toplevel, toplevel
				case '!':
					m.Flaws = map[string]hosttest.Flaw{toplevel: hosttest.FlawUnit}
				case 'c':
					lockouts[m.Name] = report.Result{Verdict: verdict.NoLogin}
					fallthrough
				case 'x':
					m.Refuses = func() error { return hosttest.ErrRefused }
				}
			}
			began := time.Now()
			var got []string
			policy := rollout.Policy{Canary: tt.canary, Parallel: 8, Pause: time.Minute}
			for _, r := range s.runNodes(t.Context(), nodes, func(f *Fleet) {
				f.Rollout = policy
				f.Lockout = func(node string) report.Result { return lockouts[node] }
			}).results {
				got = append(got, string(r.Verdict))
			}
			if pauses := int(time.Since(began) / time.Minute); strings.Join(got, " ") != tt.want || pauses != tt.pauses {
				t.Errorf("%+v: got %v with %d pauses", tt, got, pauses)
			}
		})
	}
}

func TestAnUnfinishedWatchIsResumed(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for want, meanwhile := range map[string]func(*hosttest.Node){
		"a degraded, b not-started, c not-started":     func(m *hosttest.Node) { m.FailUnit("web.service") },
		"a after-failed, b not-started, c not-started": func(m *hosttest.Node) { m.Checks["up"] = false },
		"a unchanged, b switched, c switched":          func(*hosttest.Node) {},
	} {
		synctest.Test(t, func(t *testing.T) {
			s, nodes := watchSite(t, toplevel)
			a := s.Nodes["a"]
			apply := func(ctx context.Context) fleetRun {
				return s.runNodes(ctx, nodes, func(f *Fleet) {
					recordsRun(f)
					f.Rollout = rollout.Policy{Canary: 1, Parallel: 2, Pause: time.Minute}
				})
			}
			ctx, cancel := context.WithTimeout(t.Context(), 90*time.Second)
			defer cancel()
			if got := apply(ctx); !got.results[0].Watched {
				t.Errorf("the result doesn't tell a retry about the watch: %s", got.verdicts())
			}
			a.Update(func() { meanwhile(a) })
			got := apply(t.Context())
			if got.verdicts() != want {
				t.Fatalf("got %s, want %s", got.verdicts(), want)
			}
			// From now on only a recorded failure counts, and the host's history doesn't grow.
			lines := len(a.Changes)
			a.Update(func() { a.FailUnit("other.service") })
			if again := apply(t.Context()); again.results[0].Verdict != got.results[0].Verdict || len(a.Changes) != lines {
				t.Errorf("then %s, with the new lines %q", again.verdicts(), a.Changes[lines:])
			}
		})
	}
}

func TestADependencyIsReadFirst(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for want, event := range map[string]func(*hosttest.Node){
		"a degraded, b switched, c not-started": func(m *hosttest.Node) { m.FailUnit("web.service") },
		"a unknown, b switched, c not-started":  func(m *hosttest.Node) { m.Disconnected, m.Gone = true, true },
		"a switched, b switched, c switched":    func(*hosttest.Node) {},
	} {
		for _, policy := range []rollout.Policy{{}, {Parallel: 3}, {Strategy: rollout.Lockstep}} {
			synctest.Test(t, func(t *testing.T) {
				s, nodes := watchSite(t, toplevel)
				nodes[1].Awaits = []string{"a"}
				nodes[1].After = nil
				nodes[2].Awaits = []string{"a", "b"}
				got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
					f.Rollout = policy
					afterResult(f, s.Nodes["a"], event)
				})
				if got.verdicts() != want {
					t.Errorf("%+v: got %s, want %s", policy, got.verdicts(), want)
				}
			})
		}
	}
}

func TestACanaryRebootsInThePause(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	const skipped = "unit app.service LoadState=loaded ActiveState=inactive ConditionTimestampMonotonic=5 WantedBy=multi-user.target"
	for name, c := range inOrder(map[string]struct {
		before, after string
		fails         bool
	}{
		"a service is skipped":        {"", skipped, true},
		"a service fails":             {"", "failed app.service", true},
		"it was skipped before":       {skipped, skipped, false},
		"a oneshot is skipped":        {"", skipped + " Type=oneshot", false},
		"a socket will start it":      {"", skipped + " TriggeredBy=app.socket", false},
		"it has to wait for a minute": {"", skipped + " Job=7", false},
	}) {
		synctest.Test(t, func(t *testing.T) {
			s, nodes := watchSite(t, toplevel)
			s.Nodes["a"].ExtraFacts = c.before
			got := s.runNodes(t.Context(), nodes, func(f *Fleet) {
				f.Rollout = rollout.Policy{Canary: 1, Pause: 20 * time.Second}
				afterResult(f, s.Nodes["a"], func(m *hosttest.Node) {
					m.Reboot()
					m.ExtraFacts = c.after
					if unit, fails := strings.CutPrefix(c.after, "failed "); fails {
						m.FailUnit(unit)
					}
					m.After(time.Minute, func() { m.ExtraFacts = "" })
				})
			})
			if strings.Contains(got.reason("a"), "has rebooted") != c.fails || got.results[1].Verdict.Good() == c.fails {
				t.Errorf("%s: got %s: %s", name, got.verdicts(), got.reason("a"))
			}
		})
	}
}

func TestPreviewWithAHostDown(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for down, want := range map[int]verdict.Verdict{0: verdict.NotStarted, 1: ""} {
		synctest.Test(t, func(t *testing.T) {
			s, nodes := watchSite(t, toplevel)
			s.Nodes[nodes[down].Name].Refuses = func() error { return hosttest.ErrRefused }
			s.Nodes["a"].Running, s.Nodes["a"].SystemProfile, s.Nodes["a"].BootEntry = toplevel, toplevel, toplevel
			f := s.fleetWith(nil)
			f.Rollout.Canary = 1
			f.Call = advice.Call{Verb: "apply", Repeats: true}
			plan := f.Preview(t.Context(), nodes, nil)
			offered := strings.Contains(fmt.Sprint(plan[down].Commands), "apply --exclude "+nodes[down].Name)
			if plan[2].Verdict != want || offered != (want != "") {
				t.Errorf("with node %d down, the last one is %q, and the commands are %v", down, plan[2].Verdict, plan[down].Commands)
			}
		})
	}
}
