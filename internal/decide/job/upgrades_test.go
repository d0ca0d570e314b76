package job_test

import (
	"strings"
	"testing"

	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

func TestSystemsToCompareForUpgrades(t *testing.T) {
	numbers := strings.NewReplacer(system(2), "2", system(3), "3", system(4), "4", system(5), "5")
	compares := question("moves", func(p *job.Plan) string {
		var moves []string
		for _, m := range p.Upgrades.Moves {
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

func TestBackupSteps(t *testing.T) {
	backup := func(services ...string) move {
		return func(w *world) {
			w.node.Before = []nodemap.Step{{Name: "dump", Run: nodemap.Command{Script: "dump"}, OnUpgrade: services}}
		}
	}
	compared := func(c upgrades.Comparison) move {
		c.Moves, c.Services = []upgrades.Move{{From: system(4), To: system(5)}}, []string{"shop", "nginx", "container@db/postgresql"}
		return func(w *world) { w.Comparison = c }
	}
	upgraded := func(service string, keepsData bool) move {
		return compared(upgrades.Comparison{Leaving: []upgrades.Leaving{{Service: service, KeepsData: keepsData}}})
	}
	state := question("the step", func(p *job.Plan) steps.State {
		all := p.Foreseen()
		if len(all) == 0 {
			return ""
		}
		if isDue := len(p.Before) > 0; isDue == (all[0].State == steps.Skipped) {
			return "other than the plan says"
		}
		return all[0].State
	})
	warns := question("warnings", func(p *job.Plan) string { return strings.Join(p.Upgrades.BackupWarnings(), "\n") })
	situations{
		"an edit":                     {backup("*"), compared(upgrades.Comparison{}), state(steps.Skipped), warns("")},
		"an upgrade":                  {backup("*"), upgraded("shop", true), state(steps.Runs)},
		"a service without data":      {backup("*"), upgraded("nginx", false), state(steps.Skipped)},
		"the same, by name":           {backup("nginx.service"), upgraded("nginx", false), state(steps.Runs), warns("")},
		"another service":             {backup("postgres*"), upgraded("shop", true), state(steps.Skipped), warns("")},
		"a service in a container":    {backup("postgres*"), upgraded("container@db/postgresql", true), state(steps.Runs)},
		"a system that isn't built":   {backup("*"), state(steps.Later)},
		"a failed comparison":         {backup("shop"), compared(upgrades.Comparison{Failure: errors.New("no answer")}), state(steps.Runs)},
		"a retry":                     {backup("*"), failedSwitch(4, 5), state("")},
		"a return to the good system": {backup("*"), failedSwitch(5, 3), state(steps.Skipped)},
		"a rollback":                  {backup("*"), runs(3), rollbackTo(2), state(steps.Skipped)},
		"a mistyped name":             {backup("shop", "shpo"), compared(upgrades.Comparison{}), warns(`onUpgrade of the step "dump" matches no service: shpo`)},
	}.run(t)
}
