package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestFailuresInContainers(t *testing.T) {
	const unit, shop = "container@box.service", "box/shop.service"
	inside := func(u host.Unit, failed ...string) move {
		u.Name = unit
		return func(w *world) { w.now.Units, w.now.FailedUnits = host.Units{u}, failed }
	}
	dies, works := inside(host.Unit{}, shop), inside(host.Unit{})
	diesUnchanged := func(w *world) { inside(host.Unit{SameContainerIn: []string{w.now.Booted}}, shop)(w) }
	ignores := func(glob string) move { return func(w *world) { w.node.IgnoreUnits = []string{glob} } }
	restarts := func(w *world) { w.activation.Run.Switch.Changes.Restarted = []string{unit} }
	closes := func(w *world) { w.now.ClosedPorts = []host.ClosedPort{{Port: 80, Unit: unit, Silent: true}} }
	situations{
		"a service dies": {probe, in(job.Copy), activate(restarts, dies, closes), is(verdict.Degraded),
			says("failed units: " + shop), says("journalctl -M box -n 50 -u shop.service"), omits("may still be starting")},
		"it starts slowly":       {probe, in(job.Copy), activate(restarts, works, closes), finalize(), says("may still be starting"), omits("journalctl")},
		"it had failed before":   {dies, probe, in(job.Copy), activate(restarts), finalize(), is(verdict.Switched), says("still failing")},
		"an unchanged container": {probe, in(job.Copy), activate(diesUnchanged), finalize(), is(verdict.Switched), says("has not changed: " + shop)},
		"it is ignored":          {ignores(shop), probe, in(job.Copy), activate(dies), finalize(), is(verdict.Switched)},
		"in every container":     {ignores("shop.service"), probe, in(job.Copy), activate(dies), finalize(), is(verdict.Switched)},
		"only in another one":    {ignores("db/*"), probe, in(job.Copy), activate(dies), is(verdict.Degraded)},
		"a user's unit":          {probe, in(job.Copy), activate(inside(host.Unit{}, "box/user@1000.service")), finalize(), is(verdict.Switched)},
		"no answer":              {probe, in(job.Copy), activate(inside(host.Unit{UnreadInside: true})), finalize(), is(verdict.Switched), says("could not list")},
	}.run(t)
}
