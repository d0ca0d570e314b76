package fleet

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

func TestClonesForEveryVerb(t *testing.T) {
	eachVerb(t, func(t *testing.T, s *site, run func(string, func(*Fleet)) string) {
		s.Add("a").Cloned, s.Add("b").Cloned = true, true
		s.AddOn("c", s.Nodes["b"].Machine)
		if got, want := run("a b c", nil), "a good, b good, c wrong-host"; got != want {
			t.Errorf("%s, want %s", got, want)
		}
	})
}

// It doesn't matter who answers first if one clone is expected, or both.
func TestExpectedClones(t *testing.T) {
	toplevel := storepath.MustParse(hosttest.WriteSystem(t, "new"))
	for _, strategy := range rollout.Strategies() {
		for _, expecting := range []string{"a", "b", "a b"} {
			for _, late := range []string{"a", "b"} {
				synctest.Test(t, func(t *testing.T) {
					s := newSite(t)
					var nodes []nodemap.Node
					for _, name := range []string{"a", "b"} {
						s.Add(name).Cloned = true
						node := nodemap.Node{Name: name, Toplevel: toplevel}
						if strings.Contains(expecting, name) {
							node.Expect.MachineID = "id-clone"
						}
						nodes = append(nodes, node)
					}
					s.Nodes[late].ConnectTime = 5 * time.Second
					f := s.fleetWith(func(f *Fleet) {
						if f.Rollout.Strategy = strategy; strategy == rollout.Parallel {
							f.Rollout.Parallel = 2
						}
					})
					for _, r := range s.apply(t.Context(), f, nodes, nil) {
						if r.Verdict != verdict.Switched {
							t.Errorf("%s, expected by %s, %s is late: %s is %s (%s)", strategy, expecting, late, r.Node, r.Verdict, r.Reason.Whole())
						}
					}
				})
			}
		}
	}
}

func TestNewIDInEachBoot(t *testing.T) {
	toplevel := hosttest.WriteSystem(t, "new")
	for _, tt := range []struct {
		name   string
		set    func(*hosttest.Node)
		want   verdict.Verdict
		reason string
	}{
		{"our reboot", func(*hosttest.Node) {}, verdict.Switched, ""},
		{"the loader falls back", func(m *hosttest.Node) { m.Flaws = map[string]hosttest.Flaw{toplevel: hosttest.FlawFallback} }, verdict.Unknown, "not the wanted one"},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newSite(t)
			m := s.Add("a")
			m.VolatileID = true
			tt.set(m)
			got := s.run(t, t.Context(), toplevel, "a", func(f *Fleet) { f.rebootWith(job.GoalSwitch, true) }).results[0]
			if got.Verdict != tt.want || !strings.Contains(got.Reason.Whole(), tt.reason) || m.Reboots != 1 {
				t.Errorf("%s: %s (%s) after %d reboots", tt.name, got.Verdict, got.Reason.Whole(), m.Reboots)
			}
		})
	}
}
