package job_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestPhasesAndTheirActions(t *testing.T) {
	always := reboot(nodemap.RebootAlways)
	// A lockstep orders phases by their ranks, so those must agree with the plan's order.
	inOrder := question("the ranks ascend", func(p *job.Plan) bool {
		for i, later := range p.Phases[1:] {
			if !p.Phases[i].Precedes(later) || later.Precedes(p.Phases[i]) {
				return false
			}
		}
		return true
	})(true)
	builds := question("a host that builds for itself has to", func(p *job.Plan) bool {
		p.BuildsOnHost = true
		return job.Decide(p.Job, p.Known).Takes(job.Build)
	})
	everything := all(dump, health, newPassword, tools, keep(2), func(w *world) {
		w.node.Before = append(w.node.Before, nodemap.Step{Name: "drain", Run: nodemap.Command{Script: "drain"}})
	})
	situations{
		"a switch":                    {everything, does("checks copy secrets dump drain switch restart tools health review finalize tidy"), inOrder},
		"a needed reboot":             {everything, newKernel, reboot(nodemap.RebootNeeded), does("checks copy secrets dump drain switch restart finalize reboot tools health review tidy"), inOrder},
		"a trial boot":                {everything, trial(nodemap.TrialAuto), does("checks copy dump drain reboot tools health review finalize tidy"), inOrder},
		"a rollback by a reboot":      {everything, rollsBack, always, does("checks copy dump drain finalize reboot health review"), inOrder},
		"one without steps":           {rollsBack, noSteps, does("copy switch finalize")},
		"a build on the host":         {builds(true), upToDate, newPassword, builds(false)},
		"a check is no action":        {health, actions("[activate boot-entry]")},
		"unfinished steps":            {health, unfinishedDump(4), rollsBack, actions("[activate steps boot-entry]"), noSteps, actions("[activate boot-entry]")},
		"--no-secrets":                {newPassword, noSecrets, actions("[activate boot-entry]")},
		"a test activates no profile": {tools, goal(job.GoalTest), actions("[copy activate]"), runs(5), is(verdict.Unchanged), actions("[]")},
		"a profile's rollback":        {tools, noSystem, rollsBack, actions("[profiles]")},
	}.run(t)
}
