package fleet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// A connection that is lost before the host was changed is replaced, to the same machine.
func TestLostBeforeAChange(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name, loses, other string
		want               verdict.Verdict
		phase              report.PhaseName // that says so
	}{
		{"during the probe", hosttest.ProbeScripts + "askhost.sh", "", verdict.Switched, report.Probe},
		{"during the build", "closure/build.sh", "", verdict.Switched, report.Build},
		{"during the build, and another machine answers", "closure/build.sh", "id-other", verdict.WrongHost, report.Build},
		{"after the build", "closure/system.sh", "", verdict.Switched, report.Build},
		{"after the build, and another machine answers", "closure/system.sh", "id-other", verdict.WrongHost, report.Build},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("a")
				m.DisconnectsAt, m.NextMachineID = tt.loses, tt.other
				var notes string
				f := s.fleetWith(func(f *Fleet) {
					f.BuildThere = &closure.Build{}
					f.Deploy = onTarget()
					f.Emit = func(r report.Record) {
						if r.Phase != nil && r.Phase.Name == tt.phase {
							notes += strings.Join(r.Phase.Notes, "\n")
						}
					}
				})
				got := s.apply(t.Context(), f, []nodemap.Node{{Name: "a", Toplevel: storepath.MustParse(toplevel), DrvPath: storepath.MustParse(hosttest.NewSystem + ".drv")}}, nil)[0]
				if got.Verdict != tt.want {
					t.Errorf("%s (%s), want %s", got.Verdict, got.Reason.Whole(), tt.want)
				}
				if !strings.Contains(notes, "lost the connection and reconnected") || strings.Contains(notes, " times") {
					t.Errorf("the notes of %s are %q", tt.phase, notes)
				}
				if changed := m.Running == toplevel; changed != (tt.want == verdict.Switched) {
					t.Errorf("the host was changed: %v", changed)
				}
			})
		})
	}
}

// If the request to reboot is lost with the connection, it is repeated.
func TestLostRequestToReboot(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.Add("a")
		m.DisconnectsAt = hosttest.ActivateScripts + "reboot.sh"
		got := s.run(t, t.Context(), toplevel, "a", func(f *Fleet) { f.rebootWith(job.GoalSwitch, true) })
		if got.results[0].Verdict != verdict.Switched || m.Reboots != 1 {
			t.Errorf("%s (%s) after %d reboots", got.results[0].Verdict, got.results[0].Reason.Whole(), m.Reboots)
		}
	})
}

// A host that stays away holds nobody up for long.
func TestLostForGood(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.Add("a")
		m.DisconnectsAt, m.Gone = hosttest.ProbeScripts+"askhost.sh", true
		began := time.Now()
		got := s.run(t, t.Context(), toplevel, "a", nil)
		if got.results[0].Verdict != verdict.Unreachable {
			t.Errorf("%s (%s)", got.results[0].Verdict, got.results[0].Reason.Whole())
		}
		if took := time.Since(began).Round(time.Second); took < session.ReconnectLimit || took > 2*session.ReconnectLimit {
			t.Errorf("it was given up after %v", took)
		}
	})
}

// The other machine of a pair can have the host's address while the host is down.
func TestAnotherMachineAfterAReboot(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.Add("a")
		m.DisconnectsAt, m.NextMachineID = hosttest.ActivateScripts+"reboot.sh", "id-other"
		got := s.run(t, t.Context(), toplevel, "a", func(f *Fleet) { f.rebootWith(job.GoalSwitch, true) }).results[0]
		if got.Verdict != verdict.Unknown || !strings.Contains(got.Reason.Whole(), "another machine answered") || m.Reboots != 0 {
			t.Errorf("%s (%s) after %d reboots", got.Verdict, got.Reason.Whole(), m.Reboots)
		}
	})
}

// If a new connection leads to another machine, what that one runs proves nothing.
func TestAnotherMachineAfterASwitch(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	synctest.Test(t, func(t *testing.T) {
		s := newSite(t)
		m := s.Add("a")
		m.DisconnectsAt, m.NextMachineID = hosttest.ActivateScripts+"bootentry.sh", "id-other"
		got := s.run(t, t.Context(), toplevel, "a", nil).results[0]
		if got.Verdict != verdict.Unknown || !strings.Contains(got.Reason.Whole(), "its machine id is id-other, and was id-a at the first probe") {
			t.Errorf("%s (%s)", got.Verdict, got.Reason.Whole())
		}
	})
}

// Wherever a connection is lost, another machine is only asked who it is.
func TestAnotherMachineGetsNothing(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, loses := range []string{hosttest.ActivateScripts + "activate.sh", hosttest.ActivateScripts + "bootentry.sh", hosttest.ActivateScripts + "reboot.sh"} {
		t.Run(loses, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m := s.Add("a")
				m.DisconnectsAt, m.NextMachineID = loses, "id-other"
				got := s.run(t, t.Context(), toplevel, "a", func(f *Fleet) { f.rebootWith(job.GoalSwitch, true) }).results[0]
				if got.Verdict != verdict.Unknown || len(m.Overheard) == 0 {
					t.Errorf("%s (%s) after %d scripts for the other machine", got.Verdict, got.Reason.Whole(), len(m.Overheard))
				}
				for _, text := range m.Overheard {
					if !strings.Contains(text, session.Identifying(false).Text) {
						t.Fatalf("the other machine got %.200q", text)
					}
				}
			})
		})
	}
}
