package job_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

var namesTarget = question("target", func(p *job.Plan) string { return p.Rollbacks.Describe() })

func TestDeployingARejectedSystemAgain(t *testing.T) {
	failed := func(w *world) {
		w.Host.Changes = []host.Change{{Step: host.ChangeActivates, Purpose: host.ForFailure, System: system(5)}}
	}
	// Older releases noted a rollback only in the deploy record.
	left := func(n int) move {
		return func(w *world) {
			w.Host.Origins = []host.Origin{{System: system(4), RolledBack: &host.Stamp{Left: []string{system(n)}}}}
		}
	}
	warns := says("was rolled back on this host")
	situations{
		"it has failed":                  {failed, says("failed on this host before")},
		"it still runs":                  {failed, runs(5), noNotes},
		"it was rolled back":             {left(5), warns},
		"another one was":                {left(3), noNotes},
		"it is on test":                  {left(5), runs(5), warns, goal(job.GoalTest), noNotes},
		"it is still the default":        {left(5), boots(5), warns},
		"it only lacks a reboot":         {left(5), upToDate, reboot(nodemap.RebootAlways), noNotes},
		"its specialisation is deployed": {wantsGUI, failed, says("failed on this host before"), runsGUI(5), noNotes, left(5), warns, boots(5), reboot(nodemap.RebootAlways), noNotes},
	}.run(t)
}

func TestWhenARollbackProbesAgain(t *testing.T) {
	afterProbeOf := func(examined int, want string) move {
		return question("system to probe", func(p *job.Plan) string {
			p.Host.Chosen = system(examined)
			return job.Begin(p.Job).TargetToProbe(p.Host, today)
		})(want)
	}
	situations{
		"the probe has examined the target": {rollsBack, afterProbeOf(3, "")},
		"it has examined another system":    {rollbackTo(2), afterProbeOf(3, system(2))},
		"a deploy":                          {afterProbeOf(2, "")},
	}.run(t)
}
