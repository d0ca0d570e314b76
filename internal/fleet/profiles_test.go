package fleet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// Random jobs have found these, but seldom come here. The oracle judges the words of the results.
func TestRareEndingsWithoutASystem(t *testing.T) {
	wanted := hosttest.PackageOf("app", "new")
	for _, tt := range []struct {
		name, after string
		change      func(*hosttest.Node, *hosttest.Profile, *Fleet)
		want        verdict.Verdict
	}{
		{"--no-steps leaves unfinished steps alone", "", func(m *hosttest.Node, p *hosttest.Profile, f *Fleet) {
			p.SwitchTo(wanted)
			m.OpenSteps, f.NoSteps = []string{"theirs before " + hosttest.EarlierSystem + " drain"}, true
		}, verdict.Unchanged},
		{"somebody deploys the profile during the copy", "", func(m *hosttest.Node, p *hosttest.Profile, _ *Fleet) {
			m.Now, m.CopyTime = time.Now(), 5*time.Second
			m.After(time.Second, func() { p.SwitchTo(wanted) })
		}, verdict.Unchanged},
		{"a step reboots the host", "warm@", func(*hosttest.Node, *hosttest.Profile, *Fleet) {}, verdict.Degraded},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m, f := s.Add("n"), s.fleetWith(nil)
				tt.change(m, m.AddProfile("app", nodemap.ProfileCustom, hosttest.PackageOf("app", "old")), f)
				node := nodemap.Node{Name: "n", NoSystem: true, Profiles: []nodemap.Profile{hosttest.ProfileNamed("app")}, After: hosttest.ParseSteps(tt.after)}
				if r := s.apply(t.Context(), f, []nodemap.Node{node}, nil)[0]; r.Verdict != tt.want {
					t.Errorf("got %s (%s), want %s", r.Verdict, r.Reason.Whole(), tt.want)
				}
			})
		})
	}
}

// A failed deploy has left the host out of its pool. Another deploy that fails must neither put it back nor forget that.
func TestSecondFailureKeepsUnfinishedSteps(t *testing.T) {
	withSystem := nodemap.Node{Name: "n", Toplevel: storepath.MustParse(hosttest.WriteSystem(t, "new")), Before: hosttest.ParseSteps("drain!/ dump-")}
	profileOnly := nodemap.Node{Name: "n", NoSystem: true, Profiles: []nodemap.Profile{hosttest.ProfileNamed("app")}, Before: withSystem.Before}
	for _, tt := range []struct {
		name string
		// system is that of the first deploy; empty if it had only profiles.
		system  string
		node    nodemap.Node
		noSteps bool
		want    verdict.Verdict
	}{
		{"the system, then a profile with --no-steps", "/old", profileOnly, true, verdict.WentBack},
		{"a profile, then the system", "", withSystem, false, verdict.BeforeFailed},
		{"a profile twice", "", profileOnly, false, verdict.BeforeFailed},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m, f := s.Add("n"), s.fleetWith(nil)
				m.AddProfile("app", nodemap.ProfileCustom, hosttest.PackageOf("app", "old"))
				m.Flaws = map[string]hosttest.Flaw{hosttest.PackageOf("app", "new"): hosttest.FlawLocksOut}
				m.OpenSteps, f.NoSteps = []string{"theirs before " + tt.system + " drain"}, tt.noSteps
				r := s.apply(t.Context(), f, []nodemap.Node{tt.node}, nil)[0]
				notes := strings.Join(r.Notes.Whole(), "\n")
				if r.Verdict != tt.want || !strings.Contains(notes, `unfinished steps: "drain"`) {
					t.Errorf("got %s (%s), want %s with the unfinished step\n%s", r.Verdict, r.Reason.Whole(), tt.want, notes)
				}
				if !strings.Contains(strings.Join(m.OpenSteps, "\n"), "drain") {
					t.Errorf("the host has forgotten the step: %q", m.OpenSteps)
				}
			})
		})
	}
}
