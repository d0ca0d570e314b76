package fleet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestHold(t *testing.T) {
	rival := func(at string, late bool) func(*Fleet, *hosttest.Node) {
		return func(_ *Fleet, m *hosttest.Node) {
			m.Fault = &hosttest.Fault{Kind: hosttest.FaultRivalLock, At: at, Late: late}
		}
	}
	toplevel := hosttest.WriteSystem(t, "new")
	const whole = "n copy, n do drain, n test, n do enable, n finalize, n close"
	for _, tt := range []struct {
		name, before, after string
		arrange             func(*Fleet, *hosttest.Node)
		// own are the exchanges that serve only the hold.
		want, did, own string
	}{
		{"a plain switch needs no exchange for it", "", "", nil, "switched", "n copy, n test, n finalize", ""},
		{"steps need two", "drain!/", "enable!", nil, "switched", whole, "hold release_hold"},
		{"the host is held for a while", "drain!/", "enable!", func(_ *Fleet, m *hosttest.Node) { m.LockFor("ann", 50*time.Second) }, "switched", whole, "hold release_hold"},
		{"the host is held for too long", "drain!/", "", func(_ *Fleet, m *hosttest.Node) { m.LockFor("ann", time.Hour) },
			"locked: waited 1m0s for the deploy by ann@elsewhere", "", ""},
		{"a copy doesn't wait", "", "", func(f *Fleet, m *hosttest.Node) { f.Goal = job.GoalPush; m.LockFor("ann", time.Hour) }, "staged", "n copy", ""},
		{"the holder brings the same system", "drain!/", "", func(_ *Fleet, m *hosttest.Node) {
			m.LockFor("ann", 20*time.Second)
			m.Now = time.Now()
			m.After(10*time.Second, func() { m.SetProfile(toplevel, 0); m.Running, m.BootEntry = toplevel, toplevel })
		}, "unchanged", "", ""},
		{"the holder finishes and exits while the probe's answer is on its way", "drain!/", "", func(_ *Fleet, m *hosttest.Node) {
			m.Lock = hosttest.Lock{ID: "ours", Who: host.Hold{Process: hosttest.EndedProcess}.Line(), Until: time.Now().Add(time.Minute)}
			m.Now, m.ConnectTime, m.Latency = time.Now(), 0, 10*time.Second
			m.After(25*time.Second, func() { // the host is read after 20 s, and its answer arrives after 30
				m.SetProfile(toplevel, 0)
				m.Running, m.BootEntry, m.Lock.Until = toplevel, toplevel, time.Time{}
			})
		}, "unchanged", "", ""},
		{"another one comes ahead of the switch", "", "", rival("copy", true), "switched", "n copy, n test, n test, n finalize", ""},
		{"and so in lockstep", "", "", func(f *Fleet, m *hosttest.Node) {
			f.Rollout.Strategy = rollout.Lockstep
			rival("copy", true)(f, m)
		}, "switched", "n copy, n test, n test, n finalize", ""},
		{"another one comes ahead of the steps", "drain!/", "enable!", rival("copy", true), "switched", whole, "hold hold release_hold"},
		{"another one takes over between the steps", "drain!/> dump!", "", rival("do drain", true),
			"superseded: the deploy by rival@elsewhere has taken over the host's lock, so this deploy stopped without changing or undoing anything more", "n copy, n do drain, n do dump", "hold hold release_hold"},
		{"another one takes over ahead of the boot entry", "", "", rival("finalize", false), "superseded", "n copy, n test, n finalize", "hold release_hold"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("n")
				got := s.runSteps(t.Context(), toplevel, "n", tt.before, tt.after, func(f *Fleet) {
					if tt.arrange != nil {
						tt.arrange(f, m)
					}
				})
				s.ended(t, got.results[0], tt.want, tt.did)
				var own []string
				for _, call := range s.NodeCalls["n"] {
					if call == " hold" || call == " release_hold" {
						own = append(own, call[1:])
					}
				}
				if text := strings.Join(own, " "); text != tt.own {
					t.Errorf("exchanges for the hold: %q, want %q", text, tt.own)
				}
			})
		})
	}
}
