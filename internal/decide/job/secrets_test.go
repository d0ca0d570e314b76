package job_test

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestUnitsThatAnEarlierSecretHasBroken(t *testing.T) {
	counts := question("the unit counts", func(p *job.Plan) bool {
		old := verdict.BaselineOf(p.Host, verdict.Notes{Secrets: p.AnswersForOldSecrets()})
		return len(verdict.Blame{Ignore: p.Node.Ignores}.Failures(old, p.Host)) > 0
	})
	situations{
		"a deploy restarts it anyway": {counts(false)},
		"--no-secrets":                {noSecrets, counts(true)},
		"--accept-degraded":           {noSecrets, func(w *world) { w.AcceptDegraded = true }, counts(false)},
		"a rollback is not held up":   {noSecrets, rollsBack, counts(false)},
	}.run(t, func(w *world) {
		w.Host.FailedUnits, w.Host.SecretUnits = []string{"app.service"}, []string{"app.service"}
	})
}

func TestSecretsOfAColleague(t *testing.T) {
	secret := func(name string, source nodemap.Source, state host.SecretState) move {
		return func(w *world) {
			if state != host.SecretExtra {
				w.node.Secrets[name] = nodemap.Secret{Source: source, Restart: []string{"app.service"}}
			}
			w.Host.Secrets = append(w.Host.Secrets, host.Secret{Name: name, State: state})
		}
	}
	age := nodemap.Source{Age: "/nix/store/source/a.age"}
	replaces, removes, fills := secret("a", age, host.SecretChanged), secret("b", age, host.SecretExtra), secret("c", age, host.SecretMissing)
	renews := secret("d", nodemap.Source{Command: []string{"pass"}}, host.SecretChanged)
	pulled := func(w *world) { w.Lineage[job.SecretsLineage] = colleagues.Lineage{Ancestry: verdict.Contains} }
	earlierRelease := func(w *world) {
		w.Host.Origins = []host.Origin{{System: w.Host.Running, Deployed: w.Host.SecretFacts.Origin}}
		w.Host.SecretFacts = host.SecretFacts{}
	}
	alone := goal(job.GoalSecrets)
	spares := question("spared", func(p *job.Plan) string { return strings.Join(p.Secrets.Spared, " ") })
	stamps := question("leaves a record", func(p *job.Plan) bool { return p.Secrets.NewRecord(today) != "" })
	rotates := question("rotated", func(p *job.Plan) string { return strings.Join(p.Secrets.Rotated, " ") })
	situations{
		"what a rollback stops at":  {pulled, replaces, removes, fills, renews, secret("e", age, host.SecretMissing), rotates("a b e")},
		"a file counts too":         {secret("a", nodemap.Source{File: "/a"}, host.SecretChanged), rotates("a")},
		"and so does a second try":  {pulled, secret("a", age, host.SecretUnproven), rotates(""), func(w *world) { w.Host.SecretFacts.Old = []string{"a"} }, rotates("a")},
		"an old checkout's repair":  {alone, replaces, secret("e", age, host.SecretMissing), rotates("")},
		"an old value":              {replaces, refused("does not contain"), alone, refused("remove a,")},
		"the text of a colmena key": {secret("a", nodemap.Source{Option: nodemap.KeyText{Key: "a"}}, host.SecretChanged), refused("remove a,")},
		"they have renamed a secret": {removes, secret("e", age, host.SecretMissing), func(w *world) {
			w.Lineage[job.SecretsLineage] = colleagues.Lineage{}
			w.Source.Revisions["web"].Committed = today
			w.Ciphertexts = map[string]string{age.Age: "leaked"}
		}, goesOn, func(w *world) {
			w.Host.SecretFacts.Ciphertexts = []host.Ciphertext{{Secret: "e", Digest: "leaked", ReplacedBy: host.Deployer{User: "ann"}}}
		}, refused("the value of e that ann")},
		"a removal is remembered": {pulled, removes, func(w *world) { w.Host.SecretFacts.Ciphertexts = []host.Ciphertext{{Secret: "b", Digest: "leaked"}} },
			question("it counts as replaced", func(p *job.Plan) bool { return strings.Contains(p.Secrets.NewRecord(today), `"leaked","replacedBy"`) })(true)},
		"a removal":                   {alone, removes, refused("remove b,")},
		"after an earlier release":    {earlierRelease, removes, refused("remove b,")},
		"after a pull":                {pulled, replaces, removes, goesOn, noNotes, stamps(true)},
		"--overwrite":                 {replaces, func(w *world) { w.Deploy.Overwrite = new(true) }, goesOn, says("overwriting a"), stamps(true)},
		"--no-secrets":                {replaces, noSecrets, is(verdict.Unchanged)},
		"a repair":                    {fills, goesOn, stamps(false), pulled, stamps(false)},
		"a renewal":                   {renews, goesOn, stamps(false), pulled, stamps(false)},
		"a new secret":                {secret("e", age, host.SecretMissing), goesOn, stamps(false), pulled, stamps(true)},
		"a renewal beside their work": {renews, replaces, removes, refused("a, b"), alone, goesOn, spares("a b"), stamps(false)},
		"a rotation skips the drain":  {renews, dump, says("always = true"), func(w *world) { w.node.Before[0].Always = true }, noNotes, alone, says("always = true")},
		"a new system doesn't":        {renews, dump, runs(4), omits("always = true")},
	}.run(t, upToDate, func(w *world) {
		w.node.Secrets = map[string]nodemap.Secret{}
		w.Source = &job.Source{Deployer: host.Deployer{User: "bob"}, Revisions: map[string]*host.Revision{"web": {Commit: "old"}}}
		w.Host.SecretFacts.Origin = &host.Stamp{Deployer: host.Deployer{User: "ann"}, Revision: &host.Revision{Commit: "new"}}
		w.Host.SecretFacts.Declared = []string{"a", "b", "c", "d"}
		w.Lineage = map[string]colleagues.Lineage{job.SecretsLineage: {Ancestry: verdict.Lacks}}
	})
}

func TestRollbackToASystemWithoutItsSecret(t *testing.T) {
	const file = nodemap.SecretsFolder + "/token"
	declared := func(w *world) {
		w.node.Secrets = map[string]nodemap.Secret{"token": {}}
		w.Host.SecretFacts.Missing = []string{file}
	}
	down := func(w *world) { w.Host.SecretFacts.Uses[0].Awaited = true }
	present := func(w *world) { w.Host.SecretFacts.Uses[0].Missing = false }
	idle := func(w *world) { w.Host.SecretFacts.Uses[0].Idle = true }
	byModule := func(w *world) { w.Host.ChosenNeeds = host.Needs{All: []string{"token"}, Missing: []string{"token"}} }
	refills := question("refills", func(p *job.Plan) bool { return p.Secrets.Refills })
	situations{
		"an earlier try has placed it": {present, func(w *world) { w.Host.SecretFacts.UnfinishedRefill = true }, refills(true)},
		"its service has failed":       {down, func(w *world) { w.Host.FailedUnits = []string{"app.service"} }, goesOn, refills(true)},
		"nobody has it":                {refused("token (for app.service)")},
		"only a nightly job needs it":  {byModule, refused("token"), idle, goesOn, says("stay missing: token"), refills(false), declared, refills(true)},
		"the job loses it in a reboot": {idle, present, reboot(nodemap.RebootAlways), goesOn, says("stay missing: token")},
		"the map has it":               {declared, does("copy secrets switch restart finalize review")},
		"only the host has it":         {present, goesOn, refills(false), reboot(nodemap.RebootAlways), refused("token")},
		"--no-secrets":                 {noSecrets, goesOn, says("stay missing: token"), declared, refills(false)},
		"its service is already down":  {down, goesOn, says("stay missing: token"), refills(false)},
		"and there is no map":          {down, func(w *world) { w.Rollback.NoMap = true }, goesOn, refills(true)},
		"the host keeps its system":    {rollbackTo(4), is(verdict.Unchanged)},
	}.run(t, rollsBack, func(w *world) {
		w.Host.SecretFacts.Uses = []host.SecretUse{{File: file, Unit: "app.service", Missing: true}}
	})
}
