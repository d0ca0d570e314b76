package job_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestWhatAFailureRestores(t *testing.T) {
	restores := question("a failure restores", func(p *job.Plan) string { return described(p).GoesBack })
	byCheck := all(upToDate, newPassword, health, func(w *world) { w.node.After[0].GoBack = true })
	situations{
		"the verb rollback never returns to the bad system": {autoRollback, rollsBack, restores("")},
		"nor to the bad secrets":                            {rollsBack, oldSecretsOf(4), health, func(w *world) { w.node.After[0].GoBack = true }, restores("")},
		"a check without autoRollback":                      {upToDate, newPassword, health, restores("")},
		"a guard admits the check":                          {byCheck, healthSeen(steps.Seen{Guard: &steps.Answer{Holds: true}}), restores("secrets")},
		"a guard excludes the check":                        {byCheck, healthSeen(steps.Seen{Guard: &steps.Answer{}}), restores("")},
		"a first secret has no old value":                   {autoRollback, upToDate, passwordIs(host.SecretMissing), restores("")},
		"a retry of a failed rotation":                      {autoRollback, upToDate, passwordIs(host.SecretUnproven), oldSecretsOf(5), restores("secrets")},
		"a retry of a failed system with a new secret":      {autoRollback, failedSwitch(4, 5), newPassword, restores("system")},
		"the failed system is the default":                  {autoRollback, failedSwitch(4, 5), boots(5), restores(""), newPassword, restores("secrets")},
		"a reboot loses the old secrets":                    {autoRollback, upToDate, newPassword, reboot(nodemap.RebootAlways), restores("")},
		"the goal boot activates nothing":                   {autoRollback, goal(job.GoalBoot), restores("")},
		"a second test keeps the system":                    {autoRollback, goal(job.GoalTest), runs(5), passwordIs(host.SecretMissing), restores(""), newPassword, oldSecretsOf(4), restores("secrets")},
		"a refused deploy":                                  {autoRollback, newInit, restores("")},
		"a tested specialisation gets a secret":             {autoRollback, runsGUI(5), newPassword, restores("secrets")},
	}.run(t)
}

func TestRollbackWithKeptSecrets(t *testing.T) {
	restores := question("restores the old secrets", func(p *job.Plan) bool { return p.Secrets.Restores })
	situations{
		"a rotation has failed":              {rollsBack, restores(true), goesTo(4), says("secrets from before"), says("keeps the system")},
		"a system has failed with them":      {rollsBack, failedSwitch(4, 5), restores(true), goesTo(4)},
		"they belong to another generation":  {rollbackTo(3), restores(false), goesOn},
		"a reboot would lose them":           {rollsBack, booted(2), reboot(nodemap.RebootAlways), restores(false), refused("changed only secrets")},
		"a preview changes nothing anyway":   {rollsBack, goal(job.GoalDryActivate), restores(false), goesOn},
		"the operator names the generation":  {rollbackTo(4), goal(job.GoalBoot), is(verdict.Unchanged)},
		"they were rotated on a test system": {rollsBack, failedSwitch(4, 5), oldSecretsOf(5), restores(false), goesOn},
		"a deploy brings the map's secrets":  {upToDate, oldSecretsOf(5), restores(false)},
		"a profile has none":                 {tools, noSystem, func(w *world) { w.Host.OldSecrets = "" }, rollsBack, restores(false)},
		"so would one after the activation":  {rollsBack, booted(2), reboot(nodemap.RebootNeeded), func(w *world) { w.Host.NeedsReboot = []string{"kernel"} }, restores(false)},
		"they belong to a specialisation":    {rollsBack, runsGUI(4), oldSecretsOf(40), restores(true), booted(2), reboot(nodemap.RebootAlways), refused("changed only secrets")},
	}.run(t, oldSecretsOf(4))
}
