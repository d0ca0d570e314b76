package fleet

import (
	"errors"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// siteOf makes a site and its fleet from words: "a?" may be skipped, and "b<a" waits for a.
func siteOf(t *testing.T, toplevel, words string) (*site, *Fleet, []nodemap.Node) {
	s := newSite(t)
	var nodes []nodemap.Node
	for _, word := range strings.Fields(words) {
		parts := strings.Split(word, "<")
		name, optional := strings.CutSuffix(parts[0], "?")
		s.Add(name).SwitchTime = time.Second
		nodes = append(nodes, nodemap.Node{Name: name, MaySkip: optional, Awaits: parts[1:], DependsOn: parts[1:], Toplevel: storepath.MustParse(toplevel)})
	}
	t.Cleanup(func() {
		if s.OpenConnections != 0 {
			t.Errorf("%d connections are still open", s.OpenConnections)
		}
	})
	return s, s.fleet(func(report.Record) {}), nodes
}

func off() error { return hosttest.ErrRefused }

func TestOfflineAndDependencies(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name, nodes string
		change      func(*Fleet, *site)
		want        string
		code        int
		// inOrder are calls that must come in this order.
		inOrder []string
	}{
		{name: "offline is no failure", nodes: "a? b? c", want: "a skipped, b switched, c switched", change: func(f *Fleet, s *site) {
			s.Nodes["a"].Refuses, f.Rollout.MaxFailures = off, limit("0")
		}},
		{name: "the next node is the canary", nodes: "a? b<a c d", want: "a skipped, b not-started, c copy-failed, d not-started", code: 1, change: func(f *Fleet, s *site) {
			s.Nodes["a"].Refuses, s.Nodes["c"].CopyFails, f.Rollout.Canary = off, true, 1
		}},
		{name: "a share is one of the online hosts", nodes: "a? b? c d", want: "a skipped, b skipped, c copy-failed, d not-started", code: 1, change: func(f *Fleet, s *site) {
			s.Nodes["a"].Refuses, s.Nodes["b"].Refuses, s.Nodes["c"].CopyFails = off, off, true
			f.Rollout.MaxFailures, f.Rollout.Batch = limit("25%"), 1
		}},
		{name: "a panic stays with its node", nodes: "a b<a c", want: "a unknown, b not-started, c switched", code: 1, change: func(_ *Fleet, s *site) {
			s.Nodes["a"].Refuses = func() error { panic(bug.Planted) }
		}},
		{name: "all are offline", nodes: "a?", want: "a skipped", change: func(_ *Fleet, s *site) { s.Nodes["a"].Refuses = off }},
		{name: "another key is not offline", nodes: "a?", want: "a host-key-refused", code: 1, change: func(_ *Fleet, s *site) {
			s.Nodes["a"].Refuses = func() error { return &remote.Error{Kind: remote.HostKeyRefused} }
		}},
		{name: "a host that the run cuts off", nodes: "a b?", want: "a switched, b unreachable", code: 1, change: func(f *Fleet, s *site) {
			f.Rollout.Batch = 1
			s.Nodes["b"].Refuses = func() error { return map[bool]error{true: hosttest.ErrRefused}[s.HasCall("a test")] }
		}},
		{name: "a chain", nodes: "a b<a c<a<b", want: "a switched, b switched, c switched", inOrder: []string{"a finalize", "b test", "b finalize", "c test"}},
		{name: "a failure holds back only its dependents", nodes: "a b<a c", want: "a copy-failed, b not-started, c switched", code: 1, change: func(_ *Fleet, s *site) {
			s.Nodes["a"].CopyFails = true
		}},
		{name: "a push has no order", nodes: "a b<a", want: "a copy-failed, b staged", code: 1, change: func(f *Fleet, s *site) {
			s.Nodes["a"].CopyFails, f.Goal = true, job.GoalPush
		}},
		{name: "a dependency outside the run", nodes: "b<a", want: "b switched"},
		{name: "the router opens the way", nodes: "a b<a", want: "a switched, b switched", change: func(_ *Fleet, s *site) {
			s.Nodes["b"].Refuses = func() error { return map[bool]error{false: hosttest.ErrRefused}[s.HasCall("a test")] }
		}},
	} {
		for _, policy := range []rollout.Policy{{}, {Parallel: rollout.All}, {Parallel: 2, Strategy: rollout.Lockstep}} {
			t.Run(tt.name+"/"+string(policy.Chosen()), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					s, f, nodes := siteOf(t, toplevel, tt.nodes)
					if f.Rollout = policy; tt.change != nil {
						tt.change(f, s)
					}
					got := fleetRun{results: s.apply(t.Context(), f, nodes, nil)}
					if code := report.Summarize(got.results, false, 0).ExitCode; got.verdicts() != tt.want || code != tt.code {
						t.Errorf("%s, exit code %d; want %s, %d", got.verdicts(), code, tt.want, tt.code)
					}
					for i, call := range s.Calls {
						s.Calls[i] = strings.Replace(call, "accept ", "", 1)
					}
					if calls := slices.DeleteFunc(s.Calls, func(c string) bool { return !slices.Contains(tt.inOrder, c) }); !slices.Equal(calls, tt.inOrder) {
						t.Errorf("calls %q, want %q", calls, tt.inOrder)
					}
				})
			})
		}
	}
}

func TestAWaitingNodeHoldsNobodyUp(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s, f, nodes := siteOf(t, toplevel, "a b<a c d")
		s.Nodes["a"].SwitchTime, f.Rollout.Parallel = 10*time.Second, 2
		began := time.Now()
		s.apply(t.Context(), f, nodes, nil)
		if took := time.Since(began).Round(time.Second); took != 11*time.Second {
			t.Errorf("it took %v: %q", took, s.Calls)
		}
	})
}

func TestCopiesDuringBuilds(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, builds := range []time.Duration{0, 5 * time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			s, f, nodes := siteOf(t, toplevel, "slow quick broken later")
			s.Nodes["quick"].CopyTime, s.Nodes["broken"].CopyTime, f.Rollout.Batch = 10*time.Second, 10*time.Second, 3
			var got fleetRun
			s.watch(f, nodes, func() {
				run := f.Start(t.Context(), nodes)
				for _, n := range nodes[1:] {
					run.Supply(n.Name)
				}
				time.Sleep(builds)
				if builds > 0 && !s.HasCall("quick copy") || s.HasCall("quick test") || s.HasCall("slow copy") || s.HasCall("later connect") {
					t.Errorf("during builds of %v: %q", builds, s.Calls)
				}
				got.results = run.Deploy(t.Context(), map[string]error{"broken": errors.New("no")})
			})
			copies := len(slices.DeleteFunc(s.Calls, func(c string) bool { return c != "quick copy" }))
			if got.verdicts() != "slow switched, quick switched, broken build-failed, later switched" || copies != 1 {
				t.Errorf("after builds of %v: %s, with %d copies to quick", builds, got.verdicts(), copies)
			}
		})
	}
	synctest.Test(t, func(t *testing.T) {
		s, f, nodes := siteOf(t, toplevel, "a")
		s.Nodes["a"].CopyTime = time.Hour
		run, began := f.Start(t.Context(), nodes), time.Now()
		run.Supply("a")
		synctest.Wait()
		if run.Abandon(); time.Since(began) > 0 {
			t.Error("an abandoned run waited for its copy")
		}
	})
}

func TestPlanBehindASkippedNode(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s, f, nodes := siteOf(t, toplevel, "a? b<a c<b")
		s.Nodes["a"].Refuses, s.Nodes["b"].Refuses, s.Nodes["c"].Refuses = off, off, off
		var got []string
		for _, p := range s.plan(t.Context(), f, nodes, nil, deploy.PlanOptions{}) {
			got = append(got, string(p.Verdict))
		}
		if want := []string{"skipped", "not-started", "not-started"}; !slices.Equal(got, want) {
			t.Errorf("the plan says %q, and an apply %q", got, want)
		}
	})
}

// What somebody else does during a long copy must reach the guard.
func TestProbeAfterALongCopy(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for copies, want := range inOrder(map[time.Duration]string{time.Second: "/old", 20 * time.Second: "/theirs"}) {
		synctest.Test(t, func(t *testing.T) {
			s, f, nodes := siteOf(t, toplevel, "a")
			m := s.Nodes["a"]
			m.CopyTime, f.Source = copies, &job.Source{}
			time.AfterFunc(copies/2, func() {
				m.Mu.Lock()
				defer m.Mu.Unlock()
				m.Running = "/theirs"
			})
			if got := s.apply(t.Context(), f, nodes, nil)[0]; got.From.Running != want {
				t.Errorf("after a copy of %v the host was judged by %s, want %s", copies, got.From.Running, want)
			}
		})
	}
}
