package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var (
	closedPort  = danger.Danger{Name: "firewall", Kind: danger.LockOut, Text: "port 22 closes"}
	missingDisk = danger.Danger{Name: "missing-device", Kind: danger.Boot, Text: "a disk is missing"}
	movedData   = danger.Danger{Name: "postgresql", Kind: danger.Data, Text: "the data moves"}
)

func onlyWarns(w *world) { w.node.Deploy.RefuseDangers = new(false) }

func accepting(names ...string) move { return func(w *world) { w.node.Deploy.AcceptDangers = &names } }

func searches(found record.Inspection) move { return func(w *world) { w.add(w.r.AroundSteps(found)) } }

func finds(found ...danger.Danger) move {
	return all(probe, searches(record.Inspection{Dangers: found}))
}

func TestDangersInADeploy(t *testing.T) {
	planned := func(d danger.Danger, accepted bool) move {
		d.Accepted = accepted
		return func(w *world) {
			w.options.Planned = map[string]report.Planned{"web": {Now: &report.PlannedHost{State: w.now.State, Identity: w.now.Identity}, Dangers: []danger.Danger{d}}}
		}
	}
	strict := func(w *world) { w.node.Deploy.RefuseDangers = new(true) }
	byFlag := func(w *world) { w.options.Deploy.AcceptDangers = &[]string{movedData.Name} }
	unchecked := all(probe, then(record.Inspection{Failure: "no find", Doubts: []danger.Danger{missingDisk}}))
	listed := question("dangers in the result", func(w *world) int { return len(w.result().Dangers) })
	const likely = "likely cause"
	situations{
		"two databases move":              {finds(movedData, movedData), is(verdict.Refused), because(cause.RefusedDanger), says(movedData.Text), omits("postgresql,")},
		"only a boot entry":               {goal(job.GoalBoot), finds(movedData), is(verdict.Refused)},
		"only an activation":              {goal(job.GoalTest), finds(missingDisk), is(verdict.Refused)},
		"the plan has accepted it":        {planned(missingDisk, true), finds(missingDisk), next(job.Copy)},
		"an earlier release's plan warns": {planned(movedData, false), finds(movedData), is(verdict.Refused), says("--accept-danger postgresql")},
		"the plan has accepted another":   {planned(closedPort, true), finds(missingDisk), is(verdict.Refused)},
		"the flag adds to the map's list": {accepting(missingDisk.Name), byFlag, finds(missingDisk, movedData), next(job.Copy)},
		"the search fails":                {unchecked, goesOn, says("no find"), listed(0)},
		"it fails with refuseDangers":     {strict, unchecked, is(verdict.Refused), says("could not check the new system"), says(missingDisk.Text)},
		"an accepted doubt":               {accepting(missingDisk.Name), unchecked, omits(missingDisk.Text)},
	}.run(t)
	situations{
		"the timer rolls back":     {finds(closedPort), activate(loginFails(denied), timerEnds("ended", oldSystem)), says(likely)},
		"a later login fails":      {finds(closedPort), activate(), then(record.LoggedIn{Failure: denied}), rollBack(), says(likely)},
		"the network goes down":    {finds(danger.Danger{Name: "missing-interface", Kind: danger.Boot}), activate(unseen(cutOff)), says(likely)},
		"the host doesn't boot":    {withReboot, finds(missingDisk, movedData), finalize(), then(record.Down{Failure: cutOff}), says(missingDisk.Text), omits(movedData.Text)},
		"only a service fails":     {finds(closedPort), activate(appFails), omits(likely)},
		"the system has never run": {goal(job.GoalBoot), finds(closedPort), finalize(unseen(cutOff)), omits(likely)},
	}.run(t, onlyWarns)
}

func TestOnlyAnOverrideThatCanSucceedIsOffered(t *testing.T) {
	offered := all(because(cause.RefusedDanger), says("--accept-danger"))
	notOffered := all(because(cause.FatalDanger), omits("deploy-ssh apply"), means("Correct the host's configuration"))
	badInitrd := danger.Danger{Name: "initrd", Kind: danger.Boot}
	retryAccepts := question("the retry accepts the danger", func(w *world) bool {
		over(w)
		call := advice.Call{Verb: "apply", Repeats: true, Flags: []advice.Flag{{Name: "accept-danger", Words: []string{"--accept-danger=firewall"}}}}
		commands := record.Judge(w.r, call).Commands
		return commands[len(commands)-1].Line != "deploy-ssh apply --on web"
	})
	situations{
		"data":                        {finds(movedData), offered},
		"a lock-out":                  {finds(closedPort), notOffered},
		"a lock-out beside data":      {finds(closedPort, movedData), notOffered},
		"an accepted lock-out":        {accepting(closedPort.Name), finds(closedPort, movedData), offered},
		"another key may get in":      {finds(danger.Danger{Name: "login-key", Kind: danger.LockOut, Spares: true}), offered},
		"the switch would mount it":   {finds(missingDisk), notOffered},
		"a disk for a later boot":     {goal(job.GoalBoot), finds(missingDisk), offered},
		"an initrd for a later boot":  {finds(badInitrd), offered},
		"an initrd for our reboot":    {withReboot, finds(badInitrd), notOffered},
		"data and a reboot":           {withReboot, finds(movedData), offered},
		"the timer has rolled back":   {accepting(closedPort.Name), finds(closedPort), activate(loginFails(denied), timerEnds("ended", oldSystem)), retryAccepts(false)},
		"something else has happened": {accepting(closedPort.Name), finds(closedPort), activate(), finalize(exits("1"), boots(oldSystem)), retryAccepts(true)},
	}.run(t)
}

func TestDangersAreJudgedAfterTheSteps(t *testing.T) {
	pending := question("pending dangers", func(w *world) int { return len(w.r.PendingDangers()) })
	copies := steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "copy", Run: script, Undo: script}}
	fromDeployer := steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "copy", Run: script, Place: drain.Step.Place}}
	stepped := all(with(copies), finds(movedData), goesOn, pending(1), in(job.Checks), in(job.Copy), func(w *world) { w.do(in(w.r.Next())) }, pass(copies))
	checked := steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "copy", Run: script, Check: &nodemap.Check{Port: 80}}}
	requirement := steps.Acted{Part: steps.Before, Step: nodemap.Step{Name: "up", Check: &nodemap.Check{Port: 80}}}
	found := searches(record.Inspection{Dangers: []danger.Danger{movedData}})
	checks := func(holds bool) move {
		return all(probe, then(record.Answers{"copy": {Check: &steps.Answer{Holds: holds}}}))
	}
	situations{
		"the step removes it":        {stepped, searches(record.Inspection{}), next(job.Switch), omits(movedData.Text)},
		"the step doesn't":           {stepped, found, is(verdict.Refused), says("--accept-danger postgresql"), omits("unless a step")},
		"the second search fails":    {stepped, searches(record.Inspection{Failure: "no find"}), is(verdict.Refused), says(movedData.Text)},
		"it is announced":            {with(copies), finds(movedData), says("unless a step in `before` prevents it, the data moves [postgresql]")},
		"no step can open the port":  {with(copies), finds(closedPort, movedData), is(verdict.Refused), pending(1)},
		"a drain moves no data":      {with(drain), finds(movedData), is(verdict.Refused), pending(0)},
		"but it may attach a disk":   {with(drain), finds(missingDisk), goesOn, pending(1)},
		"a copy beside a drain":      {with(drain, copies), finds(movedData), goesOn, pending(1)},
		"a copy from the deployer":   {with(fromDeployer), finds(movedData), goesOn, pending(1)},
		"an accepted one":            {with(copies), accepting(movedData.Name), finds(movedData), goesOn, pending(0)},
		"its check fails":            {with(checked), checks(false), found, goesOn},
		"it has nothing to do":       {with(checked), checks(true), found, is(verdict.Refused)},
		"only a requirement":         {with(requirement), finds(movedData), is(verdict.Refused)},
		"only a get":                 {with(fetch), finds(movedData), is(verdict.Refused)},
		"only after the activation":  {with(migrate), finds(movedData), is(verdict.Refused)},
		"--no-steps":                 {with(copies), noSteps, finds(movedData), is(verdict.Refused)},
		"a boot entry takes no step": {with(copies), goal(job.GoalBoot), finds(movedData), is(verdict.Refused)},
	}.run(t)
}
