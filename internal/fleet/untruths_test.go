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
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/action"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Each of these tests brings a host into a state about which it is easy to say something false. The oracle judges the words.

func TestLockoutAfterAReboot(t *testing.T) {
	toplevel := system(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.add("a")
		got := s.runSteps(t.Context(), toplevel, "a", "", "firewall^", func(f *Fleet) { f.Deploy.Reboot = when("always") })
		if got.verdicts() != "a no-login" || m.runs != toplevel || m.boots != toplevel {
			t.Errorf("%s; the host runs %s and boots %s", got.verdicts(), m.runs, m.boots)
		}
	})
}

func TestStopRuleWithOnlyStepsDue(t *testing.T) {
	toplevel := system(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "a b", "", "conf?! health? pool?!", "a.conf a.pool b.conf b.health b.pool")
		for _, m := range s.nodes {
			m.runs, m.profile, m.boots = toplevel, toplevel, toplevel
		}
		got := s.runSteps(t.Context(), toplevel, "a b", "", "conf?! health? pool?!", func(f *Fleet) {
			f.Rollout = rollout.Policy{Strategy: rollout.Lockstep, MaxFailures: limit("0")}
		})
		if got.results[0].Verdict.Good() || !s.has("a do conf") || s.has("a do pool") {
			t.Errorf("%s after %s, want a halted between its steps", got.verdicts(), s.did())
		}
	})
}

func TestFailureWithoutAFailedUnit(t *testing.T) {
	toplevel := system(t, "new")
	for name, tt := range map[string]struct {
		secrets, after string
		reboot         nodemap.Reboot
	}{"a step after a reboot": {"", "warm-", "always"}, "a secret without its owner": {"nobody", "", ""}} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.add("n")
				m.secrets = statesOf(tt.secrets)
				node, v := withSecrets(toplevel, m.secrets)
				node.After = stepsOf(tt.after)
				got := s.runNodes(t.Context(), []nodemap.Node{node}, func(f *Fleet) { f.Vault, f.Deploy.Reboot = v, when(tt.reboot) })
				if got.results[0].Class != verdict.Failed || m.runs != toplevel || len(m.failed) > 0 {
					t.Errorf("%s; the host runs %s, and %q have failed", got.verdicts(), m.runs, m.failed)
				}
			})
		})
	}
}

func TestDeployAfterAKilledOne(t *testing.T) {
	nodes := []nodemap.Node{{Name: "a", Toplevel: storepath.MustParse(system(t, "new"))}}
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.add("a")
		m.switches, m.fault = 8*time.Second, &hostFault{kind: faultKill, at: "test", late: true}
		ctx, cancel := context.WithCancel(t.Context())
		s.interrupt = cancel
		s.apply(ctx, s.fleetWith(nil), nodes, nil)
		m.touch(func() { m.gone = false })
		results := s.apply(t.Context(), s.fleetWith(nil), nodes, nil)
		if results[0].Verdict != verdict.Switched || !s.has("a follow test") {
			t.Errorf("%s after %s, want it to follow the activation", results[0].Verdict, s.did())
		}
		s.statusAgrees(s.fleetWith(nil), nodes, results)
	})
}

// Random jobs seldom come here.
func TestRareEndings(t *testing.T) {
	store := newFakeStore(t)
	toplevel := store.path("new-special")
	special := func(f *Fleet) { f.Deploy.Reboot, f.Deploy.Specialisation = when("always"), new("gui") }
	for _, tt := range []struct {
		name, before string
		fault        *hostFault
		change       func(*site, *member, *Fleet, []nodemap.Node)
		did          string // a call that shows that it came there
	}{
		{"a specialisation is refused after the reboot", "", nil, func(_ *site, m *member, f *Fleet, _ []nodemap.Node) {
			special(f)
			m.flaws = map[string]systemFlaw{toplevel: flawCheck}
		}, "test"},
		{"an interrupt before the specialisation", "", &hostFault{kind: faultInterrupt, at: "phase reboot", late: true},
			func(_ *site, _ *member, f *Fleet, _ []nodemap.Node) { special(f) }, "booted"},
		{"a step reboots the host of a plan", "dump@ more!", nil, func(s *site, _ *member, f *Fleet, nodes []nodemap.Node) {
			f.Planned = map[string]report.Planned{"a": s.plan(s.t.Context(), f, nodes, nil, deploy.PlanOptions{})[0]}
		}, "do dump"},
		{"a rival while generations are removed", "", &hostFault{kind: faultRival, at: "finalize"}, func(_ *site, m *member, f *Fleet, _ []nodemap.Node) {
			m.install(toplevel, 0)
			m.runs, m.boots, f.Deploy.Keep = toplevel, toplevel, new(2)
		}, "finalize"},
		{"a reboot ends the specialisation before the boot entry", "", &hostFault{kind: faultReboot, at: "finalize"}, func(_ *site, m *member, f *Fleet, _ []nodemap.Node) {
			m.install(toplevel, 0)
			m.runs, m.boots, f.Deploy.Specialisation, f.InstallBootloader = toplevel, toplevel, new("gui"), true
		}, "accept finalize"},
		{"a rival after a rollback", "", &hostFault{kind: faultRivalTest, at: "phase switch", late: true}, func(_ *site, m *member, f *Fleet, _ []nodemap.Node) {
			m.secrets, m.flaws, f.Deploy.GoBack = statesOf("db:changed"), map[string]systemFlaw{toplevel: flawUnit}, new(true)
		}, "settle"},
		{"a rival while the old secrets come back", "", &hostFault{kind: faultRivalTest, at: "restore"}, func(_ *site, m *member, _ *Fleet, _ []nodemap.Node) {
			m.lockHolder = "nixos-rebuild (pid 7)"
		}, "restore"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.add("a")
				m.systems, m.generations[7], m.secrets, m.fault = store.systems, m.profile, statesOf("db:same"), tt.fault
				if tt.did == "restore" {
					m.secrets = statesOf("db:changed")
				}
				node, v := withSecrets(toplevel, m.secrets)
				node.Name, node.Before = "a", stepsOf(tt.before)
				f := s.fleetWith(func(f *Fleet) { f.Vault = v })
				tt.change(s, m, f, []nodemap.Node{node})
				ctx, cancel := context.WithCancel(t.Context())
				defer cancel()
				s.interrupt = cancel
				if r := s.apply(ctx, f, []nodemap.Node{node}, nil)[0]; !s.has("a "+tt.did) || m.fault != nil {
					t.Errorf("%s (%s) after %s", r.Verdict, r.Reason, s.did())
				}
			})
		})
	}
}

// statusAgrees asks for the status after a deploy. A host that has switched has no trouble with its system or its profiles.
func (s *site) statusAgrees(f *Fleet, nodes []nodemap.Node, results []report.Result) {
	s.t.Helper()
	calm := map[string]bool{}
	for name, m := range s.nodes {
		m.touch(func() {
			calm[name] = !m.killed && !m.faulted && len(m.members) == 1
		})
	}
	for i, status := range s.status(s.t.Context(), f, nodes) {
		r := results[i]
		if r.Verdict != verdict.Switched || !calm[r.Node] || status.Verdict != "" {
			continue
		}
		for _, p := range r.Profiles {
			why := verdict.ProfileDifference(nodemap.ProfileKind(p.Kind), p.Wanted, status.ProfileNamed(p.Name))
			if why != "" && p.Verdict == verdict.Switched {
				s.t.Errorf("untrue: %s.%s has switched, and its status says that it %s", r.Node, p.Name, why)
			}
		}
		if verdict.Unproven(status.Host) {
			s.tell("UNTRUE switched: the activation ended well")
			s.t.Errorf("untrue: %s\n%s", "switched: the activation ended well", r.Node+": the status says that it did not")
		}
	}
}

// A bug that one host's answer brings out must not end a run in which other hosts are in the middle of a switch.
func TestPanicStaysWithItsNode(t *testing.T) {
	toplevel := system(t, "new")
	for _, strategy := range []rollout.Policy{{}, {Parallel: 2}, {Strategy: rollout.Lockstep}} {
		for at := 1; ; at++ {
			var results []report.Result
			var calls atomic.Int64
			synctest.Test(t, func(t *testing.T) {
				s := stepsSite(t, "a b c", "drain!/", "pool!", "")
				var nodes []nodemap.Node
				for _, name := range []string{"a", "b", "c"} {
					nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel), Before: stepsOf("drain!/"), After: stepsOf("pool!")})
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
					c, err := s.connect(ctx, n)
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
					return s.copy(ctx, node, h, j)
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
			if b := results[1]; results[0].Verdict != verdict.Switched || results[2].Verdict != verdict.Switched || !b.Verdict.Good() && !strings.Contains(b.Reason, "a bug") {
				t.Errorf("%+v, a panic in call %d: %s, %s (%.80s), %s", strategy, at, results[0].Verdict, b.Verdict, b.Reason, results[2].Verdict)
			}
		}
	}
}

// A step that becomes due while the others copy is taken before their boot entries, which its failure can still prevent.
func TestLockstepKeepsItsBarriersAfterALongCopy(t *testing.T) {
	toplevel := system(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := stepsSite(t, "a b", "", "conf?!", "")
		a := s.nodes["a"]
		a.runs, a.profile, a.boots, a.valid[toplevel], a.holds["conf"] = toplevel, toplevel, toplevel, true, true
		s.nodes["b"].copies = 3 * time.Minute
		defer time.AfterFunc(time.Minute, func() { a.touch(func() { a.holds["conf"] = false }) }).Stop()
		s.runSteps(t.Context(), toplevel, "a b", "", "conf?!", func(f *Fleet) { f.Rollout.Strategy = rollout.Lockstep })
		if before, _, _ := strings.Cut(s.did(), "b finalize"); !strings.Contains(before, "a do conf") {
			t.Errorf("calls: %s", s.did())
		}
	})
}
