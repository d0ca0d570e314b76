package fleet

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// trialSite has hosts that have booted generation 7, and nodes that bring them a new kernel with --reboot --trial-boot.
type trialSite struct {
	*site
	old, wanted string
	maps        []nodemap.Node
	flags       func(*Fleet)
}

func newTrialSite(t *testing.T, store hosttest.Store, names ...string) *trialSite {
	s := &trialSite{site: newSite(t), old: store.Path("old"), wanted: store.Path("new-kernel"), flags: func(*Fleet) {}}
	for _, name := range names {
		m := s.Add(name)
		m.Systems, m.RebootTime, m.Flaws = store.Systems, 20*time.Second, map[string]hosttest.Flaw{}
		m.Generations = map[int]string{5: store.Path("second"), 7: s.old}
		m.Running, m.SystemProfile, m.BootEntry, m.Booted = s.old, s.old, s.old, s.old
		s.maps = append(s.maps, nodemap.Node{Name: name, Toplevel: storepath.MustParse(s.wanted)})
	}
	return s
}

func (s *trialSite) trialFleet() *Fleet {
	return s.fleetWith(func(f *Fleet) {
		f.Deploy.Reboot, f.Deploy.TrialBoot = when("always"), new(nodemap.TrialAuto)
		s.flags(f)
	})
}

func (s *trialSite) deploy(ctx context.Context) []report.Result {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	s.Interrupt = cancel
	return s.apply(ctx, s.trialFleet(), s.maps, nil)
}

func TestTrialBoot(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	flawed := func(flaw hosttest.Flaw) func(*trialSite, *hosttest.Node) {
		return func(s *trialSite, m *hosttest.Node) { m.Flaws[s.wanted] = flaw }
	}
	flags := func(set func(*Fleet)) func(*trialSite, *hosttest.Node) {
		return func(s *trialSite, _ *hosttest.Node) { s.flags = set }
	}
	switched := func(s *trialSite, m *hosttest.Node) {
		m.SetProfile(s.wanted, 0)
		m.Running, m.BootEntry = s.wanted, s.wanted
	}
	after := func(steps string) func(*trialSite, *hosttest.Node) {
		return func(s *trialSite, m *hosttest.Node) {
			s.maps[0].After, m.Checks["health"] = hosttest.ParseSteps(steps), false
		}
	}
	noLoader := func(_ *trialSite, m *hosttest.Node) { m.Trial.Obstacle = "loader" }
	encrypted := func(_ *trialSite, m *hosttest.Node) { m.Trial.Passphrase = true }
	unlocked := func(s *trialSite, m *hosttest.Node) {
		s.maps[0].DuringReboot = hosttest.ParseSteps("unlock!")
		m.DiskLocked.Store(true)
	}
	// The host has switched to the system "new" as generation 8, and has not booted it.
	unbooted := func(flaw hosttest.Flaw) func(*trialSite, *hosttest.Node) {
		return func(_ *trialSite, m *hosttest.Node) {
			previous := store.Path("new")
			m.SetProfile(previous, 0)
			m.Running, m.BootEntry, m.Flaws[previous] = previous, previous, flaw
		}
	}
	newLoader := func(s *trialSite, m *hosttest.Node) {
		m.Trial.Loaders = map[string]string{s.old: "/grub-1", s.wanted: "/grub-2"}
	}
	required := flags(func(f *Fleet) { f.Deploy.TrialBoot = new(nodemap.TrialRequired) })
	autoRollback := flags(func(f *Fleet) { f.Deploy.GoBack = new(true) })
	type setups = []func(*trialSite, *hosttest.Node)
	for _, tt := range []struct {
		name   string
		setups setups
		plans  report.TrialProtection
		want   verdict.Verdict
		// ends is the system that runs, the one that boots, and the number of reboots.
		ends, says string
	}{
		{"good", nil, report.TrialFull, verdict.Switched, "new-kernel new-kernel 1", ""},
		{"good when needed", setups{flags(func(f *Fleet) { f.Deploy.Reboot = when("needed") })}, report.TrialFull, verdict.Switched, "new-kernel new-kernel 1", ""},
		{"good after a switch", setups{switched}, report.TrialFull, verdict.Switched, "new-kernel new-kernel 1", ""},
		{"panic", setups{flawed(hosttest.FlawPanics)}, report.TrialFull, verdict.RolledBack, "old old 2", "back on generation 7"},
		{"panic after a switch", setups{switched, flawed(hosttest.FlawPanics)}, report.TrialFull, verdict.RolledBack, "old old 2", "set the host to boot generation 7"},
		{"no login", setups{flawed(hosttest.FlawLocksOut)}, report.TrialFull, verdict.RolledBack, "old old 2", "back on generation 7"},
		{"hang", setups{flawed(hosttest.FlawNoBoot)}, report.TrialFull, verdict.Unknown, "new-kernel old 1", "a power cycle starts"},
		{"the loader ignores it", setups{flawed(hosttest.FlawFallback)}, report.TrialFull, verdict.RolledBack, "old old 1", "--trial-boot=never, or set"},
		{"the loader ignores it after a switch", setups{unbooted(""), flawed(hosttest.FlawFallback)}, report.TrialFull, verdict.RolledBack, "new new 1", "never started"},
		{"good after another switch", setups{unbooted(hosttest.FlawOffline), required}, report.TrialFull, verdict.Switched, "new-kernel new-kernel 1", ""},
		{"the previous system works", setups{unbooted(""), flawed(hosttest.FlawOffline)}, report.TrialFull, verdict.RolledBack, "new new 2", "back on generation 8"},
		{"the previous system works after a panic", setups{unbooted(""), flawed(hosttest.FlawPanics)}, report.TrialFull, verdict.RolledBack, "new new 2", "back on generation 8"},
		{"the previous system works after a switch", setups{unbooted(""), switched, flawed(hosttest.FlawOffline)},
			report.TrialFull, verdict.RolledBack, "new new 2", "set the host to boot generation 8"},
		{"the previous system has the same fault", setups{unbooted(hosttest.FlawOffline), flawed(hosttest.FlawOffline), required},
			report.TrialFull, verdict.RolledBack, "old old 3", "generation 8 failed too: it had no default route\nthe host is back on generation 7"},
		{"both panic", setups{unbooted(hosttest.FlawPanics), flawed(hosttest.FlawPanics)}, report.TrialFull, verdict.RolledBack, "old old 3", "generation 8 failed too: it crashed"},
		{"the previous system hangs", setups{unbooted(hosttest.FlawNoBoot), flawed(hosttest.FlawOffline)}, report.TrialFull, verdict.Unknown, "new new 2", "which starts generation 7"},
		{"the deployer dies", setups{unbooted(""), func(_ *trialSite, m *hosttest.Node) {
			m.Fault = &hosttest.Fault{Kind: hosttest.FaultKill, At: "reboot", Late: true}
		}}, report.TrialFull, verdict.Unknown, "new new 2", ""},
		{"the last resort never finishes its boot", setups{unbooted(hosttest.FlawOffline), flawed(hosttest.FlawOffline), func(s *trialSite, m *hosttest.Node) {
			m.Trial.BootHangs = s.old
		}}, report.TrialFull, verdict.Unknown, "old old 3", "was starting generation 7"},
		{"autoRollback to a system without a network", setups{unbooted(hosttest.FlawOffline), flawed(hosttest.FlawUnit), autoRollback},
			report.TrialFull, verdict.WentBack, "old old 3", "back on generation 7"},
		{"no room for the last resort", setups{unbooted(""), flawed(hosttest.FlawOffline), required, func(_ *trialSite, m *hosttest.Node) {
			m.Trial.Full = true
			m.Systems = map[string]hosttest.System{store.Path("new"): {Kernel: "/another"}}
		}}, report.TrialPartial, verdict.RolledBack, "new new 2", "may not recover"},
		{"the host upgrades itself", setups{flawed(hosttest.FlawUpgrades)}, report.TrialFull, verdict.RolledBack, "old old 2", "it undid that"},
		{"a new loader", setups{newLoader}, report.TrialFull, verdict.Switched, "new-kernel new-kernel 1", ""},
		{"a new loader, and a panic", setups{newLoader, flawed(hosttest.FlawPanics)}, report.TrialFull, verdict.RolledBack, "old old 2", "keeps the new system's boot loader"},
		{"a broken loader", setups{newLoader, flawed(hosttest.FlawLoader)}, report.TrialFull, verdict.Unknown, "old old 1", "a reset won't help"},
		{"the installer fails", setups{func(_ *trialSite, m *hosttest.Node) { m.LoaderFails = true }}, report.TrialFull, verdict.Unfinalized, "old old 0", "could not be installed"},
		{"another kind of loader", setups{func(_ *trialSite, m *hosttest.Node) { m.Trial.NewKind = "systemd-boot" }},
			report.TrialImpossible, verdict.Switched, "new-kernel new-kernel 1", "replaces or moves"},
		{"nixos-rebuild boot during the trial", setups{func(_ *trialSite, m *hosttest.Node) { m.Trial.Rival = store.Path("second") }},
			report.TrialFull, verdict.Switched, "new-kernel new-kernel 1", "somebody set the host to boot " + store.Path("second")},
		{"a pre-switch check fails", setups{flawed(hosttest.FlawCheck)}, report.TrialFull, verdict.Unfinalized, "old old 0", "not rebooted"},
		{"a unit fails", setups{flawed(hosttest.FlawUnit)}, report.TrialFull, verdict.Degraded, "new-kernel old 1", "A reboot starts the previous system"},
		{"a unit fails with autoRollback", setups{flawed(hosttest.FlawUnit), flags(func(f *Fleet) { f.Deploy.GoBack = new(true) })},
			report.TrialFull, verdict.WentBack, "old old 2", "app.service"},
		{"a step fails", setups{after("health?")}, report.TrialFull, verdict.AfterFailed, "new-kernel old 1", "health"},
		{"a step rolls back", setups{after("health?<")}, report.TrialFull, verdict.WentBack, "old old 2", "health"},
		{"only the first login works", setups{func(_ *trialSite, m *hosttest.Node) { m.LoginFails = true }}, report.TrialFull, verdict.NoLogin, "old old 2", ""},
		{"the network goes after the first login", setups{func(_ *trialSite, m *hosttest.Node) {
			m.Fault = &hosttest.Fault{Kind: hosttest.FaultLockOut, At: "booted", Next: &hosttest.Fault{Kind: hosttest.FaultLost, At: "booted", Late: true}}
		}},
			report.TrialFull, verdict.RolledBack, "old old 2", "back on generation 7"},
		{"a step locks out", setups{after("firewall^")}, report.TrialFull, verdict.WentBack, "old old 2", "test login"},
		{"the default has never run", setups{flawed(hosttest.FlawPanics), func(_ *trialSite, m *hosttest.Node) {
			m.SetProfile(store.Path("new"), 0)
			m.Running, m.BootEntry = store.Path("second"), store.Path("new")
		}}, report.TrialFull, verdict.RolledBack, "second second 2", "back on generation 5"},
		{"an obstacle appears", setups{func(_ *trialSite, m *hosttest.Node) { m.Trial.LateObstacle = "variables" }}, report.TrialFull, verdict.Unfinalized, "old old 0", "EFI variables"},
		{"the host refuses to reboot", setups{func(_ *trialSite, m *hosttest.Node) { m.RebootFails = true }}, report.TrialFull, verdict.Unfinalized, "old old 0", ""},
		{"another loader", setups{noLoader}, report.TrialImpossible, verdict.Switched, "new-kernel new-kernel 1", "won't recover"},
		{"another loader, required", setups{noLoader, flags(func(f *Fleet) { f.Deploy.TrialBoot = new(nodemap.TrialRequired) })},
			"", verdict.Refused, "old old 0", "boot loader"},
		{"a passphrase", setups{encrypted}, report.TrialImpossible, verdict.Switched, "new-kernel new-kernel 1", "passphrase"},
		{"a passphrase with a step", setups{encrypted, unlocked}, report.TrialPartial, verdict.Switched, "new-kernel new-kernel 1", "duringReboot"},
		{"a passphrase with a step, no login", setups{encrypted, unlocked, flawed(hosttest.FlawLocksOut)}, report.TrialPartial, verdict.Unknown, "new-kernel old 1", "power cycle"},
		{"a new address on purpose", setups{flawed(hosttest.FlawLocksOut), flags(func(f *Fleet) { f.Deploy.Confirm = new(nodemap.Duration) })},
			report.TrialImpossible, verdict.Unknown, "new-kernel new-kernel 1", ""},
		{"off", setups{flawed(hosttest.FlawLocksOut), flags(func(f *Fleet) { f.Deploy.TrialBoot = nil })}, report.TrialOff, verdict.Unknown, "new-kernel new-kernel 1", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				s := newTrialSite(t, store, "n")
				m := s.Nodes["n"]
				for _, setup := range tt.setups {
					setup(s, m)
				}
				var plans report.TrialProtection
				if planned := s.plan(t.Context(), s.trialFleet(), s.maps, nil, deploy.PlanOptions{})[0].TrialBoot; planned != nil {
					plans = planned.Protection
				}
				r := s.deploy(t.Context())[0]
				time.Sleep(time.Hour) // no timer may be left
				var ends string
				m.Update(func() {
					ends = strings.ReplaceAll(fmt.Sprint(m.Running, " ", m.BootEntry, " ", m.Reboots), store.Path(""), "")
				})
				text := hosttest.TextOf(r)
				if plans != tt.plans || r.Verdict != tt.want || ends != tt.ends || !strings.Contains(text, tt.says) {
					t.Errorf("got the plan %q, %s and the host %q; want %q, %s, %q and the words %q:\n%s", plans, r.Verdict, ends, tt.plans, tt.want, tt.ends, tt.says, text)
				}
			})
		})
	}
}

func TestTrialBootOfARollback(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	for flaw, want := range map[hosttest.Flaw]string{"": "switched 5", hosttest.FlawPanics: "rolled-back 7"} {
		synctest.Test(t, func(t *testing.T) {
			s := newTrialSite(t, store, "n")
			s.Nodes["n"].Flaws = map[string]hosttest.Flaw{store.Path("second"): flaw}
			s.flags = func(f *Fleet) { f.Rollback = &rollback.Request{} }
			if got := fmt.Sprint(s.deploy(t.Context())[0].Verdict, " ", s.Nodes["n"].Generation); got != want {
				t.Errorf("%s: got %s, want %s", flaw, got, want)
			}
		})
	}
}

// The host has booted the system of the first trial, but that must not become what it falls back to.
func TestSecondTrialAfterADegradedOne(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	synctest.Test(t, func(t *testing.T) {
		s := newTrialSite(t, store, "n")
		m := s.Nodes["n"]
		m.Flaws = map[string]hosttest.Flaw{s.wanted: hosttest.FlawUnit, store.Path("new"): hosttest.FlawPanics}
		first := s.deploy(t.Context())[0]
		s.maps[0].Toplevel = storepath.MustParse(store.Path("new"))
		if second := s.deploy(t.Context())[0]; first.Verdict != verdict.Degraded || second.Verdict != verdict.RolledBack || m.Running != s.old {
			t.Errorf("got %s and %s, and the host runs %s", first.Verdict, second.Verdict, m.Running)
		}
	})
}

func TestTrialBootWithASecretThatLocksOut(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	synctest.Test(t, func(t *testing.T) {
		s := newTrialSite(t, store, "n")
		m := s.Nodes["n"]
		m.SecretStates = hosttest.ParseSecrets("sshd:changed")
		node, vault := hosttest.NodeWithSecrets(s.wanted, m.SecretStates)
		s.maps[0], s.flags = node, func(f *Fleet) { f.Vault = vault }
		if r := s.deploy(t.Context())[0]; r.Verdict != verdict.WentBack || !m.LetsIn() || !strings.Contains(r.Reason.Whole(), "has not got its secrets") {
			t.Errorf("got %s (%s), and logins work: %v", r.Verdict, r.Reason.Whole(), m.LetsIn())
		}
	})
}

func TestAFailedTrialStopsAtTheCanary(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	for flaw, canary := range inOrder(map[hosttest.Flaw]verdict.Verdict{hosttest.FlawPanics: verdict.RolledBack, hosttest.FlawLoader: verdict.Unknown}) {
		synctest.Test(t, func(t *testing.T) {
			s := newTrialSite(t, store, "a", "b", "c")
			for _, m := range s.Nodes {
				m.Flaws[s.wanted] = flaw
			}
			s.flags = func(f *Fleet) { f.Rollout.Canary = 1 }
			got := fleetRun{results: s.deploy(t.Context())}.verdicts()
			if want := "a " + string(canary) + ", b not-started, c not-started"; got != want {
				t.Errorf("%s: expected %s, got %s", flaw, want, got)
			}
		})
	}
}

func TestPlanNamesTheFallbacks(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	synctest.Test(t, func(t *testing.T) {
		s := newTrialSite(t, store, "n")
		m, previous := s.Nodes["n"], store.Path("new")
		m.SetProfile(previous, 0)
		m.Running, m.BootEntry, m.Trial.Loaders = previous, previous, map[string]string{s.old: "/grub-1", s.wanted: "/grub-2"}
		got := s.plan(t.Context(), s.trialFleet(), s.maps, nil, deploy.PlanOptions{})[0].TrialBoot
		age := time.Since(time.Unix(946000000, 0)).Truncate(time.Second).Seconds() // the host makes generation N so many seconds later
		want := &report.PlannedTrial{
			Protection: report.TrialFull, TimerSeconds: got.TimerSeconds, Fallback: previous, Generation: 8, AgeSeconds: age - 8, NewLoader: true,
			LastResort: &report.LastResort{Toplevel: s.old, Generation: 7, AgeSeconds: age - 7},
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("(-want +got)\n%s", diff)
		}
	})
}

func TestRollbackSkipsAFallbackThatFailed(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	synctest.Test(t, func(t *testing.T) {
		s := newTrialSite(t, store, "n")
		m, previous := s.Nodes["n"], store.Path("new")
		m.SetProfile(previous, 0)
		m.Running, m.BootEntry = previous, previous
		m.Flaws = map[string]hosttest.Flaw{previous: hosttest.FlawOffline, s.wanted: hosttest.FlawOffline}
		s.deploy(t.Context())
		s.flags = func(f *Fleet) { f.Rollback, f.Deploy.Reboot = &rollback.Request{}, when("never") }
		s.deploy(t.Context()) // the first rollback stays on the system that the host has fallen back to
		if r := s.deploy(t.Context())[0]; m.Generation != 5 {
			t.Errorf("expected generation 5, got %d: %s (%s)", m.Generation, r.Verdict, r.Reason.Whole())
		}
	})
}

// The deployer dies, and the host goes on to its last resort. Later deploys must not make the failed fallback the default again.
func TestTheLastResortStaysWithoutADeployer(t *testing.T) {
	t.Parallel()
	store := hosttest.NewStore(t)
	synctest.Test(t, func(t *testing.T) {
		s := newTrialSite(t, store, "n")
		m, previous := s.Nodes["n"], store.Path("new")
		m.SetProfile(previous, 0)
		m.Running, m.BootEntry = previous, previous
		m.Flaws = map[string]hosttest.Flaw{previous: hosttest.FlawOffline, s.wanted: hosttest.FlawOffline, store.Path("second"): hosttest.FlawCheck}
		m.Fault = &hosttest.Fault{Kind: hosttest.FaultKill, At: "reboot", Late: true}
		s.deploy(t.Context())
		time.Sleep(time.Hour)
		m.Update(func() { m.Fault, m.Gone = nil, false })

		s.maps[0].Toplevel, s.flags = storepath.MustParse(store.Path("second")), func(f *Fleet) { f.Deploy.Reboot = when("never") }
		if r := s.deploy(t.Context())[0]; r.Verdict != verdict.Refused || m.Running != s.old || m.BootEntry != s.old || m.Reboots != 3 {
			t.Errorf("got %s (%s), and after %d reboots the host runs %s and boots %s", r.Verdict, r.Reason.Whole(), m.Reboots, m.Running, m.BootEntry)
		}
	})
}

// Wherever the deployer dies or is disturbed, the host lets people in again by itself, and the next deploy finishes or cleans up.
func TestTrialBootWithAFaultAtEveryPoint(t *testing.T) {
	t.Parallel()
	store, kinds := hosttest.NewStore(t), []hosttest.FaultKind{hosttest.FaultKill, hosttest.FaultInterrupt, hosttest.FaultLost, hosttest.FaultDenied}
	if tooltest.Quick(t) {
		kinds = kinds[:1]
	}
	for _, flaw := range []hosttest.Flaw{"", hosttest.FlawPanics, hosttest.FlawLocksOut, hosttest.FlawOffline} {
		for _, switched := range []bool{false, true} {
			for _, kind := range kinds {
				t.Run(fmt.Sprintf("%s, switched %v, %s", flaw, switched, kind), func(t *testing.T) {
					t.Parallel()
					for point, struck := 0, true; struck; point++ {
						fault := hosttest.Fault{Kind: kind, At: hosttest.AnyMoment, Skips: point / 2, Late: point%2 == 1}
						synctest.Test(t, func(t *testing.T) { struck = playTrial(t, store, flaw, switched, fault) || !fault.Late })
					}
				})
			}
		}
	}
}

// playTrial deploys with a fault and again without one, and reports whether the fault has struck.
func playTrial(t *testing.T, store hosttest.Store, flaw hosttest.Flaw, switched bool, fault hosttest.Fault) (struck bool) {
	s := newTrialSite(t, store, "n")
	m := s.Nodes["n"]
	s.maps[0].After = hosttest.ParseSteps("warm!")
	if flaw == hosttest.FlawOffline { // a switch has not shown that the previous system has the same fault
		previous := store.Path("new")
		m.SetProfile(previous, 0)
		m.Running, m.BootEntry, m.Flaws[previous] = previous, previous, flaw
	}
	if switched && flaw != hosttest.FlawLocksOut {
		m.SetProfile(s.wanted, 0)
		m.Running, m.BootEntry = s.wanted, s.wanted
	}
	m.Flaws[s.wanted], m.Fault = flaw, new(fault)
	s.deploy(t.Context())
	time.Sleep(time.Hour)
	m.Update(func() {
		struck, m.Fault, m.Gone, m.FailsNextCall = m.Faulted, nil, false, false
		if !m.LetsIn() {
			t.Errorf("%v: the host is lost", fault)
		}
	})
	want := verdict.Good
	if flaw != "" {
		want = verdict.Failed
	}
	r := s.deploy(t.Context())[0]
	if r.Class != want || m.Trial.Staged != "" || !m.LetsIn() {
		t.Errorf("%v: the next deploy is %s (%s), and leaves %+v", fault, r.Verdict, r.Reason.Whole(), m.Trial)
	}
	return struck
}
