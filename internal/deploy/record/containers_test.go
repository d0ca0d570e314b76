package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestFailuresInContainers(t *testing.T) {
	const (
		unit  = "container@box.service"
		named = "failed in container box: shop.service"
	)
	inside := func(c host.Container) move {
		c.Name = "box"
		return func(w *world) { w.now.Units = host.Units{{Name: unit, Inside: &c}} }
	}
	dies := inside(host.Container{Failed: []string{"shop.service"}})
	works := inside(host.Container{})
	notAsked := func(w *world) { w.now.Units = nil }
	restarts := func(w *world) { w.activation.Run.Switch.Changes.Restarted = []string{unit} }
	closes := func(w *world) { w.now.ClosedPorts = []host.ClosedPort{{Port: 80, Unit: unit, Silent: true}} }
	situations{
		"a service dies": {probe, in(job.Copy), activate(restarts, dies, closes), notAsked, finalize(), is(verdict.Switched),
			says(named), says("journalctl -M box -n 50 -u shop.service"), omits("may still be starting")},
		"it starts slowly":       {probe, in(job.Copy), activate(restarts, works, closes), finalize(), says("may still be starting"), omits("journalctl")},
		"it recovers":            {probe, in(job.Copy), activate(restarts, dies), works, finalize(), noNotes},
		"an untouched container": {probe, in(job.Copy), activate(dies), finalize(), noNotes},
		"no answer":              {probe, in(job.Copy), activate(restarts, inside(host.Container{Unread: true})), finalize(), is(verdict.Switched), says("could not list")},
		"after a reboot":         {withReboot, probe, activate(), finalize(), reboot(dies), says(named)},
		"after a rollback":       {autoRollback, probe, activate(restarts, dies, appFails), rollBack(appWorks, notAsked), omits(named)},
	}.run(t)
}
