package job_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestTheMapThatDeclaresALostSecret(t *testing.T) {
	commit := strings.Repeat("a", 40)
	names := question("map", func(p *job.Plan) string { return p.End.Cause.Subject })
	inGit := func(w *world) { w.Source = &job.Source{MapAt: func(commit string) string { return ".?rev=" + commit }} }
	from := func(commit string) move { return broughtBy(host.RunRecord{Commit: commit}) }
	lacksToken := all(runs(5), rollbackTo(4), func(w *world) { w.Host.ChosenNeeds.Missing = []string{"token"} }, because(cause.RollbackSecrets))
	situations{
		"the target's commit is known":  {inGit, from(commit), lacksToken, names(".?rev=" + commit)},
		"it had uncommitted changes":    {inGit, from(""), lacksToken, names("")},
		"another tool has installed it": {inGit, lacksToken, names("")},
		"the map is not in git":         {func(w *world) { w.Source = &job.Source{} }, from(commit), lacksToken, names("")},
		"a run without a source":        {from(commit), lacksToken, names("")},
	}.run(t)
}

func TestRefillingASecretIsNoChange(t *testing.T) {
	changes := question("changes secrets", func(p *job.Plan) bool { return p.Secrets.ExceedsRepair })
	situations{
		"it is up to date":        {passwordIs(host.SecretSame), changes(false)},
		"it is missing":           {passwordIs(host.SecretMissing), changes(false)},
		"after a failed rotation": {passwordIs(host.SecretMissing), oldSecretsOf(5), changes(true)},
		"it has a new value":      {newPassword, changes(true)},
		"--no-secrets":            {newPassword, noSecrets, changes(false)},
	}.run(t, upToDate)
}
