package fleet

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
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
