package fleet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestClonesForEveryVerb(t *testing.T) {
	eachVerb(t, func(t *testing.T, s *site, run func(string, func(*Fleet)) string) {
		s.add("a").cloned, s.add("b").cloned = true, true
		s.lead("c", s.nodes["b"].machine)
		if got, want := run("a b c", nil), "a good, b good, c wrong-host"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	})
}

// It doesn't matter who answers first if one clone is expected, or both.
func TestExpectedClones(t *testing.T) {
	toplevel := storepath.MustParse(system(t, "new"))
	for _, strategy := range rollout.Strategies() {
		for _, expecting := range []string{"a", "b", "a b"} {
			for _, late := range []string{"a", "b"} {
				synctest.Test(t, func(t *testing.T) {
					s := newSite(t)
					var nodes []nodemap.Node
					for _, name := range []string{"a", "b"} {
						s.add(name).cloned = true
						node := nodemap.Node{Name: name, Toplevel: toplevel}
						if strings.Contains(expecting, name) {
							node.Expect.MachineID = "id-clone"
						}
						nodes = append(nodes, node)
					}
					s.nodes[late].connects = 5 * time.Second
					f := s.fleetWith(func(f *Fleet) {
						if f.Rollout.Strategy = strategy; strategy == rollout.Parallel {
							f.Rollout.Parallel = 2
						}
					})
					for _, r := range s.apply(t.Context(), f, nodes, nil) {
						if r.Verdict != verdict.Switched {
							t.Errorf("%s, expected by %s, %s is late: %s is %s (%s)", strategy, expecting, late, r.Node, r.Verdict, r.Reason)
						}
					}
				})
			}
		}
	}
}

func TestNewIDInEachBoot(t *testing.T) {
	toplevel := system(t, "new")
	for _, tt := range []struct {
		name   string
		set    func(*member)
		want   verdict.Verdict
		reason string
	}{
		{"our reboot", func(*member) {}, verdict.Switched, ""},
		{"the loader falls back", func(m *member) { m.flaws = map[string]systemFlaw{toplevel: flawFallback} }, verdict.Unknown, "not the wanted one"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m := s.add("a")
			m.forgets = true
			tt.set(m)
			got := s.run(t, t.Context(), toplevel, "a", func(f *Fleet) { f.rebootWith(job.GoalSwitch, true) }).results[0]
			if got.Verdict != tt.want || !strings.Contains(got.Reason, tt.reason) || m.reboots != 1 {
				t.Errorf("%s: %s (%s) after %d reboots", tt.name, got.Verdict, got.Reason, m.reboots)
			}
		})
	}
}

// seemsAnother reports whether the machine gives another id than at first. After a reboot that no deploy has asked for, nobody
// can tell it from another one with its key.
func (h hearing) seemsAnother() bool {
	return h.is.id != h.first.id || h.m.forgets && h.is.reboots != h.first.reboots
}
