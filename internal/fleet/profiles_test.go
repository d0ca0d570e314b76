package fleet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Random jobs have found these, but seldom come here. The oracle judges the words of the results.
func TestRareEndingsWithoutASystem(t *testing.T) {
	wanted := packageOf("app", "new")
	for _, tt := range []struct {
		name, after string
		change      func(*member, *fakeProfile, *Fleet)
		want        verdict.Verdict
	}{
		{"--no-steps leaves unfinished steps alone", "", func(m *member, p *fakeProfile, f *Fleet) {
			p.switchTo(wanted)
			m.open, f.NoSteps = []string{"theirs before " + earlier + " drain"}, true
		}, verdict.Unchanged},
		{"somebody deploys the profile during the copy", "", func(m *member, p *fakeProfile, _ *Fleet) {
			m.now, m.copies = time.Now(), 5*time.Second
			m.after(time.Second, func() { p.switchTo(wanted) })
		}, verdict.Unchanged},
		{"a step reboots the host", "warm@", func(*member, *fakeProfile, *Fleet) {}, verdict.Degraded},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newSite(t)
				m, f := s.add("n"), s.fleetWith(nil)
				tt.change(m, m.addProfile("app", nodemap.ProfileCustom, packageOf("app", "old")), f)
				node := nodemap.Node{Name: "n", NoSystem: true, Profiles: []nodemap.Profile{profileNamed("app")}, After: stepsOf(tt.after)}
				if r := s.apply(t.Context(), f, []nodemap.Node{node}, nil)[0]; r.Verdict != tt.want {
					t.Errorf("got %s (%s), want %s", r.Verdict, r.Reason, tt.want)
				}
			})
		})
	}
}

// A failed deploy has left the host out of its pool. Another deploy that fails must neither put it back nor forget that.
func TestSecondFailureKeepsUnfinishedSteps(t *testing.T) {
	withSystem := nodemap.Node{Name: "n", Toplevel: storepath.MustParse(system(t, "new")), Before: stepsOf("drain!/ dump-")}
	profileOnly := nodemap.Node{Name: "n", NoSystem: true, Profiles: []nodemap.Profile{profileNamed("app")}, Before: withSystem.Before}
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
				m, f := s.add("n"), s.fleetWith(nil)
				m.addProfile("app", nodemap.ProfileCustom, packageOf("app", "old"))
				m.flaws = map[string]systemFlaw{packageOf("app", "new"): flawLocksOut}
				m.open, f.NoSteps = []string{"theirs before " + tt.system + " drain"}, tt.noSteps
				r := s.apply(t.Context(), f, []nodemap.Node{tt.node}, nil)[0]
				notes := strings.Join(r.Notes, "\n")
				if r.Verdict != tt.want || !strings.Contains(notes, `unfinished steps: "drain"`) {
					t.Errorf("got %s (%s), want %s with the unfinished step\n%s", r.Verdict, r.Reason, tt.want, notes)
				}
				if !strings.Contains(strings.Join(m.open, "\n"), "drain") {
					t.Errorf("the host has forgotten the step: %q", m.open)
				}
			})
		})
	}
}
