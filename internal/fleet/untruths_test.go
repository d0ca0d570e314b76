package fleet

import (
	"context"
	"io"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// Each of these tests brings a host into a state about which it is easy to say something false. The oracle judges the words.

func TestLockoutAfterAReboot(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.Add("a")
		got := s.runSteps(t.Context(), toplevel, "a", "", "firewall^", func(f *Fleet) { f.Deploy.Reboot = when("always") })
		if got.verdicts() != "a no-login" || m.Running != toplevel || m.BootEntry != toplevel {
			t.Errorf("%s; the host runs %s and boots %s", got.verdicts(), m.Running, m.BootEntry)
		}
	})
}

func TestStopRuleWithOnlyStepsDue(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "a b", "", "conf?! health? pool?!", "a.conf a.pool b.conf b.health b.pool")
		for _, m := range s.Nodes {
			m.Running, m.SystemProfile, m.BootEntry = toplevel, toplevel, toplevel
		}
		got := s.runSteps(t.Context(), toplevel, "a b", "", "conf?! health? pool?!", func(f *Fleet) {
			f.Rollout = rollout.Policy{Strategy: rollout.Lockstep, MaxFailures: limit("0")}
		})
		if got.results[0].Verdict.Good() || !s.HasCall("a do conf") || s.HasCall("a do pool") {
			t.Errorf("%s after %s, want a halted between its steps", got.verdicts(), s.NotableCalls())
		}
	})
}

func TestFailureWithoutAFailedUnit(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for name, tt := range map[string]struct {
		secrets, after string
		reboot         nodemap.Reboot
	}{"a step after a reboot": {"", "warm-", "always"}, "a secret without its owner": {"nobody", "", ""}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("n")
				m.SecretStates = hosttest.ParseSecrets(tt.secrets)
				node, v := hosttest.NodeWithSecrets(toplevel, m.SecretStates)
				node.After = hosttest.ParseSteps(tt.after)
				got := s.runNodes(t.Context(), []nodemap.Node{node}, func(f *Fleet) { f.Vault, f.Deploy.Reboot = v, when(tt.reboot) })
				if got.results[0].Class != verdict.Failed || m.Running != toplevel || len(m.FailedUnits) > 0 {
					t.Errorf("%s; the host runs %s, and %q have failed", got.verdicts(), m.Running, m.FailedUnits)
				}
			})
		})
	}
}

func TestDeployAfterAKilledOne(t *testing.T) {
	nodes := []nodemap.Node{{Name: "a", Toplevel: storepath.MustParse(hosttest.WriteSystem(t, "new"))}}
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.Add("a")
		m.SwitchTime, m.Fault = 8*time.Second, &hosttest.Fault{Kind: hosttest.FaultKill, At: "test", Late: true}
		ctx, cancel := context.WithCancel(t.Context())
		s.Interrupt = cancel
		s.apply(ctx, s.fleetWith(nil), nodes, nil)
		m.Update(func() { m.Gone = false })
		results := s.apply(t.Context(), s.fleetWith(nil), nodes, nil)
		if results[0].Verdict != verdict.Switched || !s.HasCall("a follow test") {
			t.Errorf("%s after %s, want it to follow the activation", results[0].Verdict, s.NotableCalls())
		}
		s.statusAgrees(s.fleetWith(nil), nodes, results)
	})
}

// Random jobs seldom come here.
func TestRareEndings(t *testing.T) {
	store := hosttest.NewStore(t)
	toplevel := store.Path("new-special")
	special := func(f *Fleet) { f.Deploy.Reboot, f.Deploy.Specialisation = when("always"), new("gui") }
	for _, tt := range []struct {
		name, before string
		fault        *hosttest.Fault
		change       func(*site, *hosttest.Node, *Fleet, []nodemap.Node)
		did          string // a call that shows that it came there
	}{
		{"a specialisation is refused after the reboot", "", nil, func(_ *site, m *hosttest.Node, f *Fleet, _ []nodemap.Node) {
			special(f)
			m.Flaws = map[string]hosttest.Flaw{toplevel: hosttest.FlawCheck}
		}, "test"},
		{"an interrupt before the specialisation", "", &hosttest.Fault{Kind: hosttest.FaultInterrupt, At: "phase reboot", Late: true},
			func(_ *site, _ *hosttest.Node, f *Fleet, _ []nodemap.Node) { special(f) }, "booted"},
		{"a step reboots the host of a plan", "dump@ more!", nil, func(s *site, _ *hosttest.Node, f *Fleet, nodes []nodemap.Node) {
			f.Planned = map[string]report.Planned{"a": s.plan(s.t.Context(), f, nodes, nil, deploy.PlanOptions{})[0]}
		}, "do dump"},
		{"a rival while generations are removed", "", &hosttest.Fault{Kind: hosttest.FaultRival, At: "finalize"}, func(_ *site, m *hosttest.Node, f *Fleet, _ []nodemap.Node) {
			m.SetProfile(toplevel, 0)
			m.Running, m.BootEntry, f.Deploy.Keep = toplevel, toplevel, new(2)
		}, "finalize"},
		{"a reboot ends the specialisation before the boot entry", "", &hosttest.Fault{Kind: hosttest.FaultReboot, At: "finalize"}, func(_ *site, m *hosttest.Node, f *Fleet, _ []nodemap.Node) {
			m.SetProfile(toplevel, 0)
			m.Running, m.BootEntry, f.Deploy.Specialisation, f.InstallBootloader = toplevel, toplevel, new("gui"), true
		}, "accept finalize"},
		{"a rival after a rollback", "", &hosttest.Fault{Kind: hosttest.FaultRivalTest, At: "phase switch", Late: true}, func(_ *site, m *hosttest.Node, f *Fleet, _ []nodemap.Node) {
			m.SecretStates, m.Flaws, f.Deploy.GoBack = hosttest.ParseSecrets("db:changed"), map[string]hosttest.Flaw{toplevel: hosttest.FlawUnit}, new(true)
		}, "settle"},
		{"a rival while the old secrets come back", "", &hosttest.Fault{Kind: hosttest.FaultRivalTest, At: "restore"}, func(_ *site, m *hosttest.Node, _ *Fleet, _ []nodemap.Node) {
			m.LockHolder = "nixos-rebuild (pid 7)"
		}, "restore"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("a")
				m.Systems, m.Generations[7], m.SecretStates, m.Fault = store.Systems, m.SystemProfile, hosttest.ParseSecrets("db:same"), tt.fault
				if tt.did == "restore" {
					m.SecretStates = hosttest.ParseSecrets("db:changed")
				}
				node, v := hosttest.NodeWithSecrets(toplevel, m.SecretStates)
				node.Name, node.Before = "a", hosttest.ParseSteps(tt.before)
				f := s.fleetWith(func(f *Fleet) { f.Vault = v })
				tt.change(s, m, f, []nodemap.Node{node})
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				s.Interrupt = cancel
				if r := s.apply(ctx, f, []nodemap.Node{node}, nil)[0]; !s.HasCall("a "+tt.did) || m.Fault != nil {
					t.Errorf("%s (%s) after %s", r.Verdict, r.Reason.Whole(), s.NotableCalls())
				}
			})
		})
	}
}

// statusAgrees asks for the status after a deploy. A host that has switched has no trouble with its system or its profiles.
func (s *site) statusAgrees(f *Fleet, nodes []nodemap.Node, results []report.Result) {
	s.t.Helper()
	calm := map[string]bool{}
	for name, m := range s.Nodes {
		m.Update(func() {
			calm[name] = !m.Killed && !m.Faulted && len(m.Nodes) == 1
		})
	}
	for i, status := range s.status(s.t.Context(), f, nodes) {
		r := results[i]
		if r.Verdict != verdict.Switched || !calm[r.Node] || status.Verdict != "" {
			continue
		}
		for _, p := range r.Profiles {
			why := verdict.CompareProfile(nodemap.ProfileKind(p.Kind), p.Wanted, status.ProfileNamed(p.Name)).String()
			if why != "" && p.Verdict == verdict.Switched {
				s.t.Errorf("untrue: %s.%s has switched, and its status says that it %s", r.Node, p.Name, why)
			}
		}
		if verdict.Unproven(status.Host) {
			s.Logf("UNTRUE switched: the activation ended well")
			s.t.Errorf("untrue: %s\n%s", "switched: the activation ended well", r.Node+": the status says that it did not")
		}
	}
}

// A bug that one host's answer brings out must not end a run in which other hosts are in the middle of a switch.
func TestPanicStaysWithItsNode(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, strategy := range []rollout.Policy{{}, {Parallel: 2}, {Strategy: rollout.Lockstep}} {
		for at := 1; ; at++ {
			var results []report.Result
			var calls atomic.Int64
			synctest.Test(t, func(t *testing.T) {
				s := stepsSite(t, "a b c", "drain!/", "pool!", "")
				var nodes []nodemap.Node
				for _, name := range []string{"a", "b", "c"} {
					nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel), Before: hosttest.ParseSteps("drain!/"), After: hosttest.ParseSteps("pool!")})
				}
				f := s.fleet(func(report.Record) {})
				f.Rollout = strategy
				call := func(node string) {
					if node == "b" && calls.Add(1) == int64(at) {
						panic(bug.Planted)
					}
				}
				f.Open = func(ctx context.Context, n nodemap.Node) (remote.Connection, error) {
					call(n.Name)
					c, err := s.Connect(ctx, n)
					h := c.(*remotetest.Host)
					script, login := h.OnScript, h.OnLogin
					h.OnScript = func(ctx context.Context, text string, out io.Writer) (int, error) {
						call(n.Name)
						return script(ctx, text, out)
					}
					h.OnLogin = func(ctx context.Context) (remote.Connection, error) { call(n.Name); return login(ctx) }
					return h, err
				}
				f.Copy = func(ctx context.Context, node string, h closure.Host, j closure.Job) (closure.Sent, error) {
					call(node)
					return s.Copy(ctx, node, h, j)
				}
				act := f.Act
				f.Act = func(a action.Actor) deploy.Actor { call(a.Node.Name); return act(a) }
				results = f.Run(t.Context(), nodes, nil)
			})
			if calls.Load() < int64(at) {
				if at < 8 {
					t.Errorf("%+v: a deploy has only %d calls", strategy, at-1)
				}
				break
			}
			// What has failed may be tried again.
			if b := results[1]; results[0].Verdict != verdict.Switched || results[2].Verdict != verdict.Switched || !b.Verdict.Good() && !strings.Contains(b.Reason.Whole(), "a bug") {
				t.Errorf("%+v, a panic in call %d: %s, %s (%.80s), %s", strategy, at, results[0].Verdict, b.Verdict, b.Reason.Whole(), results[2].Verdict)
			}
		}
	}
}

// A step that becomes due while the others copy is taken before their boot entries, which its failure can still prevent.
func TestLockstepKeepsItsBarriersAfterALongCopy(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "a b", "", "conf?!", "")
		a := s.Nodes["a"]
		a.Running, a.SystemProfile, a.BootEntry, a.Valid[toplevel], a.Checks["conf"] = toplevel, toplevel, toplevel, true, true
		s.Nodes["b"].CopyTime = 3 * time.Minute
		defer time.AfterFunc(time.Minute, func() { a.Update(func() { a.Checks["conf"] = false }) }).Stop()
		s.runSteps(t.Context(), toplevel, "a b", "", "conf?!", func(f *Fleet) { f.Rollout.Strategy = rollout.Lockstep })
		if before, _, _ := strings.Cut(s.NotableCalls(), "b finalize"); !strings.Contains(before, "a do conf") {
			t.Errorf("calls: %s", s.NotableCalls())
		}
	})
}
