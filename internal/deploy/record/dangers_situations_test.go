package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestDangersInADeploy(t *testing.T) {
	firewall := danger.Danger{Name: "firewall", Kind: danger.LockOut, Text: "port 22 closes"}
	disk := danger.Danger{Name: "missing-device", Kind: danger.Boot, Text: "a disk is missing"}
	data := danger.Danger{Name: "database", Kind: danger.Data, Text: "the data moves"}
	finds := func(found ...danger.Danger) move { return all(probe, then(record.Inspection{Dangers: found})) }
	planned := func(d danger.Danger, accepted bool) move {
		d.Accepted = accepted
		return func(w *world) {
			w.options.Planned = map[string]report.Planned{"web": {Now: &report.PlannedHost{State: w.now.State, Identity: w.now.Identity}, Dangers: []danger.Danger{d}}}
		}
	}
	strict := func(w *world) { w.node.Deploy.RefuseDangers = new(true) }
	unchecked := all(probe, then(record.Inspection{Failure: "no find", Doubts: []danger.Danger{disk}}))
	asks := question("dangers to confirm", func(w *world) int { return len(w.r.UnconfirmedDangers()) })
	listed := question("dangers in the result", func(w *world) int { return len(w.result().Dangers) })
	const likely = "likely cause"
	situations{
		"the plan has shown another disk": {planned(danger.Danger{Name: disk.Name, Text: "other"}, false), finds(disk), asks(1)},
		"two disks are missing":           {strict, finds(disk, disk), is(verdict.Refused), because(cause.RefusedDanger), says(disk.Text), omits("{again"), omits("device,")},
		"a rollback is never refused":     {strict, asRollback, finds(disk), next(job.Copy)},
		"the plan has accepted it":        {strict, planned(disk, true), finds(disk), next(job.Copy)},
		"the plan has only shown it":      {strict, planned(disk, false), finds(disk), is(verdict.Refused)},
		"the plan has accepted another":   {strict, planned(firewall, true), finds(disk), asks(1), is(verdict.Refused)},
		"the operator says no":            {finds(data), asks(1), then(record.Declined{data}), is(verdict.Refused), says("--accept-danger database")},
		"the search fails":                {unchecked, says("no find"), listed(0)},
		"it fails with refuseDangers":     {strict, unchecked, says("could not check the new system"), says(disk.Text)},
		"an accepted doubt":               {func(w *world) { w.node.Deploy.AcceptDangers = &[]string{disk.Name} }, unchecked, omits(disk.Text)},
		"the timer rolls back":            {finds(firewall), activate(loginFails(denied), timerEnds("ended", oldSystem)), says(likely)},
		"a later login fails":             {finds(firewall), activate(), then(record.LoggedIn{Failure: denied}), rollBack(), says(likely)},
		"the network goes down":           {finds(danger.Danger{Name: "missing-interface", Kind: danger.Boot}), activate(unseen(cutOff)), says(likely)},
		"the host doesn't boot":           {withReboot, finds(disk, data), finalize(), then(record.Down{Failure: cutOff}), says(disk.Text), omits(data.Text)},
		"only a service fails":            {finds(firewall), activate(appFails), omits(likely)},
		"the system has never run":        {goal(job.GoalBoot), finds(firewall), finalize(unseen(cutOff)), omits(likely)},
	}.run(t)
}
