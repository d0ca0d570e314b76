package job_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
)

func TestUnitsThatAnEarlierSecretHasBroken(t *testing.T) {
	counts := question("the unit counts", func(p *job.Plan) bool { return len(p.BrokenBySecrets(p.Host)) > 0 })
	situations{
		"a deploy restarts it anyway": {counts(false)},
		"--no-secrets":                {noSecrets, counts(true)},
		"--accept-degraded":           {noSecrets, func(w *world) { w.AcceptDegraded = true }, counts(false)},
		"a rollback is not held up":   {noSecrets, rollback, counts(false)},
	}.run(t, func(w *world) {
		w.Host.FailedUnits, w.Host.SecretUnits = []string{"app.service"}, []string{"app.service"}
	})
}
