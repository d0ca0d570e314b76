package job_test

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

func TestWhatAJobBrings(t *testing.T) {
	bringsSystem := question("brings the map's system", func(p *job.Plan) bool { return p.Policy.BringsSystem })
	placesSecrets := question("places secrets", (*job.Plan).PlacesSecrets)
	copies := question("copies", (*job.Plan).Copies)
	probeAge := question("oldest usable probe", func(p *job.Plan) time.Duration { return p.Limits.ProbeAge })
	owner := question("owner of the file", func(p *job.Plan) string {
		step, _ := p.Step("file")
		return step.Put.Owner
	})
	program := all(health, func(w *world) {
		w.node.Needs = []nodemap.Need{{Path: storepath.MustParse(system(20))}}
		w.node.After[0] = nodemap.Step{Name: "warm", Always: true, Run: nodemap.Command{Script: system(20) + "/bin/warm"}}
	})
	situations{
		"a deploy":            {bringsSystem(true), placesSecrets(true), probeAge(time.Minute), copies(false), uncopied, copies(true)},
		"a saved plan":        {savePlan, probeAge(5 * time.Second)},
		"a rollback":          {rollsBack, bringsSystem(false), placesSecrets(false), reboot(nodemap.RebootNeeded), placesSecrets(true)},
		"the verb secrets":    {goal(job.GoalSecrets), uncopied, bringsSystem(false), copies(false), activates(4)},
		"a step's program":    {upToDate, program, does("checks copy warm review"), noSteps, copies(false)},
		"that step isn't due": {upToDate, program, func(w *world) { w.node.After[0].Always = false }, installLoader, does("checks review finalize")},
		"a user's file":       {dump, puts("/home/ann/file"), func(w *world) { w.Host.Account = "ann:users" }, owner("ann")},
	}.run(t)
}

func puts(path string) move {
	return func(w *world) { w.node.After = []nodemap.Step{{Name: "file", Put: &nodemap.Put{Path: path}}} }
}
