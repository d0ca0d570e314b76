package job_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestSourceThatCannotDeclareSecrets(t *testing.T) {
	needs := func(names string) move { return func(w *world) { w.System.Secrets = names } }
	touches := question("compares secrets", (*job.Plan).PlacesSecrets)
	reboots := reboot(nodemap.RebootAlways)
	situations{
		"the host has the secret":     {needs("db"), goesOn, touches(false)},
		"it lacks one":                {needs("db key"), refused("upload them: key"), goal(job.GoalBoot), refused("lacks"), noSecrets, goesOn},
		"our reboot would lose it":    {needs("db"), reboots, refused("after the reboot")},
		"no service says it needs it": {reboots, goesOn, touches(false), says("the reboot clears these secrets")},
		"a copy needs none":           {needs("key"), uncopied, goal(job.GoalPush), goesOn},
		"secrets alone":               {goal(job.GoalSecrets), is(verdict.Unchanged), touches(false)},
	}.run(t, func(w *world) {
		w.SecretsUnknown = true
		w.Host.SecretFacts.Present = []string{"db"}
		w.Host.Needs.All = []string{"db"}
	})
}
