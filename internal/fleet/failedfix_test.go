package fleet

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// Whichever note a host keeps about the deploy that broke a unit, the canary fails until a deploy repairs that unit.
func TestAFailedFixStopsAtTheCanary(t *testing.T) {
	broken, fixes, good := hosttest.WriteSystem(t, "broken"), []string{hosttest.WriteSystem(t, "fix1"), hosttest.WriteSystem(t, "fix2")}, hosttest.WriteSystem(t, "good")
	dies := func(m *hosttest.Node) { m.FailUnit("app.service") }
	type breakage func(ctx context.Context, s *site, nodes []nodemap.Node)
	inThePause := func(event func(*hosttest.Node, context.CancelFunc)) breakage {
		return func(ctx context.Context, s *site, nodes []nodemap.Node) {
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			s.runNodes(ctx, nodes, func(f *Fleet) {
				withCanary(f)
				afterResult(f, s.Nodes["a"], func(m *hosttest.Node) { event(m, cancel) })
			})
		}
	}
	atOnce := func(change func(*Fleet)) breakage {
		return func(ctx context.Context, s *site, nodes []nodemap.Node) {
			s.Nodes["a"].Flaws[broken] = hosttest.FlawUnit
			s.runNodes(ctx, nodes[:1], change)
		}
	}
	for name, breaks := range inOrder(map[string]breakage{
		"a failed activation": atOnce(withCanary),
		"a failed boot":       atOnce(func(f *Fleet) { f.rebootWith(job.GoalBoot, true) }),
		"a late failure":      inThePause(func(m *hosttest.Node, _ context.CancelFunc) { dies(m) }),
		"an interrupted watch": inThePause(func(m *hosttest.Node, interrupt context.CancelFunc) {
			dies(m)
			interrupt()
		}),
		"unfinished steps": func(_ context.Context, s *site, _ []nodemap.Node) {
			a := s.Nodes["a"]
			a.OpenSteps, a.FailedBeforeSteps, a.Flaws[a.Running] = []string{"run after /old up"}, a.FailedUnits, hosttest.FlawUnit
			dies(a)
		},
	}) {
		for _, reboots := range []bool{false, true} {
			synctest.Test(t, func(t *testing.T) {
				s, nodes := watchSite(t, broken)
				a := s.Nodes["a"]
				a.Flaws = map[string]hosttest.Flaw{fixes[0]: hosttest.FlawUnit, fixes[1]: hosttest.FlawUnit}
				breaks(t.Context(), s, nodes)
				a.Flaws[broken] = hosttest.FlawUnit
				if reboots {
					a.Update(a.Reboot)
				}
				deploy := func(toplevel string) string {
					for i := range nodes {
						nodes[i].Toplevel = storepath.MustParse(toplevel)
					}
					return s.runNodes(t.Context(), nodes, withCanary).verdicts()
				}
				for _, fix := range fixes {
					if got := deploy(fix); got != "a degraded, b not-started, c not-started" {
						t.Fatalf("%s, reboots %t: a failed fix ends as %s", name, reboots, got)
					}
				}
				// old.service has always failed, and still doesn't count.
				if got := deploy(good); strings.Count(got, "switched") != 3 {
					t.Errorf("%s, reboots %t: a good fix ends as %s", name, reboots, got)
				}
			})
		}
	}
}
