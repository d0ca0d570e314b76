package fleet

import (
	"context"
	"errors"
	"io"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestStopRules(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name    string
		policy  rollout.Policy
		bad     string // of a to f
		want    string
		reason  string // of f, if it is not started
		contact string // nodes that were connected to, if not all
	}{
		{"no rule", rollout.Policy{}, "a b", "a unreachable, b unreachable, c switched, d switched, e switched, f switched", "", ""},
		{"one too many", rollout.Policy{MaxFailures: limit("1")}, "a c", "a unreachable, b switched, c unreachable, d not-started, e not-started, f not-started", "--max-failures 1: 2 of 6 nodes have failed (a, c)", ""},
		{"one too many, before one that is as wanted", rollout.Policy{MaxFailures: limit("0")}, "a done", "a unreachable, b not-started, c not-started, d not-started, e not-started, f not-started", "--max-failures 0: 1 of 6 nodes have failed (a)", ""},
		{"a part", rollout.Policy{MaxFailures: limit("50%")}, "a b c", "a unreachable, b unreachable, c unreachable, d switched, e switched, f switched", "", ""},
		{"canary", rollout.Policy{Canary: 2}, "b", "a switched, b unreachable, c not-started, d not-started, e not-started, f not-started", "--canary 2: the canary b has failed", "a b"},
		{"canaries in parallel", rollout.Policy{Canary: 2, Parallel: 2}, "a", "a unreachable, b switched, c not-started, d not-started, e not-started, f not-started", "--canary 2: the canary a has failed", "a b"},
		{"good canaries", rollout.Policy{Canary: 2, Parallel: 6}, "d", "a switched, b switched, c switched, d unreachable, e switched, f switched", "", ""},
		{"batches", rollout.Policy{Batch: 2, Parallel: 2, MaxFailures: limit("0")}, "a", "a unreachable, b switched, c not-started, d not-started, e not-started, f not-started", "--max-failures 0: 1 of 6 nodes have failed (a)", "a b"},
		{"lockstep", rollout.Policy{Strategy: rollout.Lockstep, MaxFailures: limit("1")}, "b", "a switched, b unreachable, c switched, d switched, e switched, f switched", "", ""},
		{"lockstep, one too many", rollout.Policy{Strategy: rollout.Lockstep, MaxFailures: limit("0")}, "b", "a not-started, b unreachable, c not-started, d not-started, e not-started, f not-started", "--max-failures 0: 1 of 6 nodes have failed (b); the host was not changed", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				for _, name := range strings.Fields("a b c d e f") {
					m := s.Add(name)
					m.CopyTime = time.Second
					if slices.Contains(strings.Fields(tt.bad), name) {
						m.ConnectTime, m.Refuses = time.Millisecond, func() error { return hosttest.ErrRefused }
					} else if strings.HasSuffix(tt.bad, " done") {
						m.Running, m.SystemProfile, m.BootEntry, m.Valid[toplevel] = toplevel, toplevel, toplevel, true
					}
				}
				got := s.run(t, t.Context(), toplevel, "a b c d e f", func(f *Fleet) { f.Rollout = tt.policy })
				if diff := cmp.Diff(tt.want, got.verdicts()); diff != "" {
					t.Errorf("verdicts (-want +got):\n%s", diff)
				}
				for _, r := range got.results {
					if r.Verdict == verdict.NotStarted && !strings.Contains(r.Reason.Whole(), "the host was not changed") && (r.From != nil || r.To != nil) {
						t.Errorf("%s was not begun, and goes from %+v to %+v", r.Node, r.From, r.To)
					}
				}
				if tt.reason != "" && got.reason("f") != tt.reason {
					t.Errorf("f: %q, want %q", got.reason("f"), tt.reason)
				}
				if tt.contact != "" {
					for _, call := range s.Calls {
						if name, _, _ := strings.Cut(call, " "); !slices.Contains(strings.Fields(tt.contact), name) {
							t.Errorf("%s, but only %s may be contacted", call, tt.contact)
						}
					}
				}
			})
		})
	}
}

// What is known about a node before anything begins is in its result, whatever stops the run.
func TestStopRulesHideNoFailure(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, strategy := range rollout.Strategies() {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			for _, name := range []string{"a", "b", "c", "d"} {
				s.Add(name)
			}
			f := s.fleetWith(nil)
			f.Rollout = rollout.Policy{Strategy: strategy, MaxFailures: limit("0")}
			nodes := []nodemap.Node{{Name: "a", EvalError: "boom"}, {Name: "b", Toplevel: storepath.MustParse(toplevel)}, {Name: "c", EvalError: "boom"}, {Name: "d", Toplevel: storepath.MustParse(toplevel)}}
			got := fleetRun{results: s.apply(t.Context(), f, nodes, map[string]error{"d": errors.New("exit code 3")})}
			if want := "a eval-failed, b not-started, c eval-failed, d build-failed"; got.verdicts() != want || got.reason("c") != "boom" {
				t.Errorf("%s: %s, want %s", strategy, got.verdicts(), want)
			}
		})
	}
}

// No more nodes are under way at once than allowed, and those under way finish when a rule stops the
// others.
func TestParallel(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		for i, name := range strings.Fields(names(8)) {
			s.Add(name).CopyTime = time.Duration(i+1) * time.Second
		}
		s.Nodes["n00"].LoaderFails = true
		copying, most := 0, 0
		got := s.run(t, t.Context(), toplevel, names(8), func(f *Fleet) {
			f.Rollout = rollout.Policy{Parallel: 3, MaxFailures: limit("0")}
			emit := f.Emit
			f.Emit = func(r report.Record) {
				emit(r)
				if r.Announce != nil {
					copying++
					most = max(most, copying)
				}
				if r.Phase != nil && r.Phase.Name == report.Finalize {
					copying--
				}
			}
		})
		want := "n00 unfinalized, n01 switched, n02 switched, n03 not-started, n04 not-started, n05 not-started, n06 not-started, n07 not-started"
		if diff := cmp.Diff(want, got.verdicts()); diff != "" {
			t.Errorf("verdicts (-want +got):\n%s", diff)
		}
		if most != 3 {
			t.Errorf("%d nodes were under way at once, want 3", most)
		}
	})
}

func TestPause(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name      string
		policy    rollout.Policy
		interrupt time.Duration // 0: not
		took      time.Duration
		want      string
	}{
		{"between nodes", rollout.Policy{Pause: time.Minute}, 0, 2 * time.Minute, "a switched, b switched, c switched"},
		{"between batches", rollout.Policy{Pause: time.Minute, Batch: 2}, 0, time.Minute, "a switched, b switched, c switched"},
		{"after canaries", rollout.Policy{Pause: time.Hour, Canary: 1, Parallel: 2}, 0, time.Hour, "a switched, b switched, c switched"},
		{"interrupted", rollout.Policy{Pause: time.Hour, Canary: 1}, time.Minute, time.Minute, "a switched, b not-started, c not-started"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				for _, name := range strings.Fields("a b c") {
					s.Add(name)
				}
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				if tt.interrupt > 0 {
					time.AfterFunc(tt.interrupt, cancel)
				}
				began := time.Now()
				got := s.run(t, ctx, toplevel, "a b c", func(f *Fleet) { f.Rollout = tt.policy })
				if took := time.Since(began).Round(time.Second); took != tt.took {
					t.Errorf("it took %v, want %v", took, tt.took)
				}
				if got.verdicts() != tt.want {
					t.Errorf("%s, want %s", got.verdicts(), tt.want)
				}
				said := false
				for _, r := range got.records {
					said = said || r.Progress != nil && strings.Contains(r.Progress.Text, "(--pause)")
				}
				if !said {
					t.Error("the pause is not named")
				}
				if tt.interrupt > 0 && got.reason("b") != "the run was interrupted" {
					t.Errorf("b: %q", got.reason("b"))
				}
			})
		})
	}
}

// An interrupt ends early probes and leaves no connection open.
func TestInterruptedAhead(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, strategy := range rollout.Strategies() {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			s.Add("a").CopyTime = time.Second
			s.Add("b").ConnectTime = time.Hour
			s.Add("c")
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			time.AfterFunc(time.Second/2, cancel)
			got := s.run(t, ctx, toplevel, "a b c", func(f *Fleet) {
				f.Rollout.Strategy = strategy
				if strategy == rollout.Parallel {
					f.Rollout.Parallel = 2
				}
			})
			for _, r := range got.results {
				if r.Verdict != verdict.NotStarted || !strings.Contains(r.Reason.Whole(), "interrupted") {
					t.Errorf("%s: %s is %s (%s)", strategy, r.Node, r.Verdict, r.Reason.Whole())
				}
			}
		})
	}
}

// If two nodes lead to one machine, the first of the list has it, however fast the other one
// answers.
func TestOneMachineSideBySide(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, strategy := range []rollout.Strategy{rollout.Serial, rollout.Lockstep} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			s.Add("a").ConnectTime = time.Second
			s.Add("b")
			s.Nodes["a"].ID, s.Nodes["b"].ID = "same", "same"
			got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) { f.Rollout.Strategy = strategy })
			if want := "a switched, b wrong-host"; got.verdicts() != want {
				t.Errorf("%s: %s, want %s", strategy, got.verdicts(), want)
			}
		})
	}
	// At once, one of them goes on, and one alone.
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a").ConnectTime = time.Second
		s.Add("b").CopyTime = time.Minute
		s.Nodes["a"].ID, s.Nodes["b"].ID = "same", "same"
		got := s.run(t, t.Context(), toplevel, "a b", func(f *Fleet) { f.Rollout.Parallel = 2 })
		if want := "a wrong-host, b switched"; got.verdicts() != want {
			t.Errorf("%s, want %s", got.verdicts(), want)
		}
	})
}

// A host that claims the machine id of a pinned node doesn't keep that node from being deployed, and
// is not deployed itself, whoever answers first.
func TestProofBeatsTheFirstAnswer(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, strategy := range rollout.Strategies() {
		for _, order := range []string{"liar pinned", "pinned liar"} {
			for _, late := range []string{"liar", "pinned"} {
				synctest.Test(t, func(t *testing.T) {
					s := newSite(t)
					s.Add("liar").ID = "same"
					s.Add("pinned").ID = "same"
					s.Nodes[late].ConnectTime = 5 * time.Second
					got := s.run(t, t.Context(), toplevel, order, func(f *Fleet) {
						f.Rollout.Strategy = strategy
						if strategy == rollout.Parallel {
							f.Rollout.Parallel = 2
						}
						f.Identities = map[string]*ssh.Identity{
							"liar": {}, "pinned": {Pinned: true, Settings: ssh.Settings{HostKeys: []string{"ssh-ed25519 A"}}},
						}
					})
					for _, r := range got.results {
						if want := map[string]verdict.Verdict{"liar": verdict.WrongHost, "pinned": verdict.Switched}[r.Node]; r.Verdict != want {
							t.Errorf("%s, %s, %s answers late: %s is %s (%s), want %s", strategy, order, late, r.Node, r.Verdict, r.Reason.Whole(), want)
						}
					}
				})
			}
		}
	}
}

// In a rollback the host finds its generation anew in each probe.
func TestRollbackProbesAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("a")
		var asked []string
		m := s.Add("b")
		f := s.fleetWith(func(f *Fleet) {
			f.Rollback = &rollback.Request{}
			f.Emit = func(r report.Record) {
				if r.Announce != nil {
					time.Sleep(time.Hour)
				}
			}
		})
		f.Open = func(context.Context, nodemap.Node) (remote.Connection, error) {
			h := m.Connection()
			h.OnScript = func(_ context.Context, text string, output io.Writer) (int, error) {
				kind := "told"
				if remotetest.Parse(text).Runs(hosttest.ProbeScripts + "askearlier.sh") {
					kind = "chooses"
				}
				asked = append(asked, kind)
				time.Sleep(time.Second)
				if len(asked) > 3 {
					return 0, errors.New("asked too often")
				}
				_, err := io.WriteString(output, "chosen "+hosttest.EarlierSystem+"\npast 3 0 "+hosttest.EarlierSystem+" x\n"+m.Observation(hosttest.EarlierSystem, false))
				return 0, err
			}
			return h, nil
		}
		s.apply(t.Context(), f, []nodemap.Node{{Name: "b"}}, nil)
		if len(asked) < 2 || asked[1] != "chooses" {
			t.Errorf("the questions were %q, want the host to choose again", asked)
		}
	})
}

// A node that is not contacted, such as one that doesn't evaluate, leaves its address to one other node.
func TestAddressOfANodeThatIsNotContacted(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		s.Add("b").ID, s.Add("c").ID = "same", "same"
		f := s.fleetWith(func(f *Fleet) {
			f.Rollout = rollout.Policy{Parallel: 3}
			f.Identities = map[string]*ssh.Identity{"a": {}, "b": {SameAddressAs: "a"}, "c": {SameAddressAs: "a"}}
		})
		s.Nodes["b"].ConnectTime = time.Minute
		wanted := storepath.MustParse(toplevel)
		got := fleetRun{results: s.apply(t.Context(), f, []nodemap.Node{{Name: "a", EvalError: "broken"}, {Name: "b", Toplevel: wanted}, {Name: "c", Toplevel: wanted}}, nil)}
		if want := "a eval-failed, b switched, c wrong-host"; got.verdicts() != want || s.HasCall("c connect") {
			t.Errorf("%s, want %s and no connection to c", got.verdicts(), want)
		}
	})
}

// If two nodes have one address, the first of the list has the machine, also when several go at once
// and chance would decide.
func TestOneAddressSideBySide(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		policy rollout.Policy
		want   string
	}{
		{rollout.Policy{Parallel: 3}, "a switched, b wrong-host, c switched"},
		{rollout.Policy{}, "a switched, b switched, c switched"}, // machine ids decide
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			for _, name := range []string{"a", "b", "c"} {
				s.Add(name)
			}
			got := s.run(t, t.Context(), toplevel, "a b c", func(f *Fleet) {
				f.Rollout = tt.policy
				f.Identities = map[string]*ssh.Identity{"a": {}, "b": {SameAddressAs: "a"}, "c": {SameAddressAs: "gone"}}
			})
			if got.verdicts() != tt.want {
				t.Errorf("%+v: %s, want %s", tt.policy, got.verdicts(), tt.want)
			}
			if tt.policy.Parallel > 1 && s.HasCall("b connect") {
				t.Error("the twin was contacted")
			}
		})
	}
}
