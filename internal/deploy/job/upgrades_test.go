package job_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestSystemsToCompareForUpgrades(t *testing.T) {
	numbers := strings.NewReplacer(system(2), "2", system(3), "3", system(4), "4", system(5), "5")
	compares := question("moves", func(p *job.Plan) string {
		var moves []string
		for _, m := range p.UpgradeMoves() {
			moves = append(moves, numbers.Replace(m.From+"→"+m.To))
		}
		return strings.Join(moves, " ")
	})
	staged := all(boots(3), func(w *world) { w.Host.LinkOrder.Staged = true })
	situations{
		"a deploy":                     {compares("4→5")},
		"an unchanged host":            {upToDate, compares("")},
		"a push":                       {goal(job.GoalPush), compares("")},
		"the verb secrets":             {goal(job.GoalSecrets), newPassword, runs(3), compares("")},
		"only a profile":               {tools, noSystem, compares("")},
		"a rollback":                   {runs(3), rollbackTo(2), compares("3→2")},
		"a retry":                      {failedSwitch(4, 5), compares("4→5")},
		"another system has failed":    {failedSwitch(4, 3), compares("3→5 4→3 4→5")},
		"another system is on test":    {runs(3), compares("3→5 4→5")},
		"a staged one has never run":   {staged, compares("4→5")},
		"a failed trial would boot it": {staged, trial(nodemap.TrialAuto), compares("4→5 3→5")},
	}.run(t)
}

func TestOnlyTheRunningSystemIsKnownToHaveTheSameBootParts(t *testing.T) {
	same := question("same boot parts", func(p *job.Plan) bool { return described(p).SameBootParts })
	situations{
		"another system":     {same(false)},
		"the running system": {runs(5), same(true)},
	}.run(t)
}
