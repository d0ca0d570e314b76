package secrets

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func supply(p *Plan) string { return outcome(p.Supply) }

func systemNeeds(names ...string) change { return func(in *Input) { in.System.Needs = names } }

func TestASystemGetsItsSecrets(t *testing.T) {
	const refused = "refused: the system's services need secrets that the node map doesn't declare: db"
	runningNeeds := func(in *Input) { in.Host.Needs.All = []string{"db"} }
	noStart := func(in *Input) { in.System.Starts = false }
	noEntry := func(in *Input) { in.System.Boots = false }
	table{
		"the map declares it":           expect("", systemNeeds("db"), same("db")),
		"it doesn't":                    expect(refused, systemNeeds("db", "mail"), same("mail")),
		"--goal boot":                   expect(refused, systemNeeds("db"), noStart),
		"--goal test":                   expect(refused, systemNeeds("db"), noEntry),
		"a copy needs none":             expect("", systemNeeds("db"), noStart, noEntry),
		"--no-secrets":                  expect("", systemNeeds("db"), noSecrets),
		"an untrusted map":              expect("", systemNeeds("db"), untrusted),
		"only the old system needs it":  expect("", runningNeeds, extra("db")),
		"secrets alone would remove it": expect(refused, runningNeeds, extra("db"), alone),
		"it is missing already":         expect("", runningNeeds, alone, func(in *Input) { in.Host.Needs.Missing = []string{"db"} }),
		"it is spared":                  expect("", runningNeeds, extra("db"), missing("mail"), alone, behind),
	}.run(t, supply)
}

func TestASourceThatCannotDeclareSecrets(t *testing.T) {
	const clears = "warning: the reboot clears these secrets, which only their node map can upload again: db"
	refused := func(problem string) string {
		return "refused: the system's services need secrets that the host " + problem + ", and only a node map can upload them: "
	}
	present := func(in *Input) { in.Host.Present = []string{"db"} }
	table{
		"the host has the secret":     expect("", present, systemNeeds("db")),
		"it lacks one":                expect(refused("lacks")+"key", present, systemNeeds("db", "key")),
		"our reboot would lose it":    expect(clears+"\n"+refused("would lack after the reboot")+"db", present, systemNeeds("db"), reboots),
		"no service says it needs it": expect(clears, present, reboots),
		"there is none to lose":       expect(refused("lacks")+"db", systemNeeds("db"), reboots),
	}.run(t, supply, func(in *Input) { in.Job.Unknown = true })
}

func TestARollbacksTargetGetsItsSecrets(t *testing.T) {
	const refused = "refused: the rollback's target would lack secrets that the node map doesn't declare: token"
	const withUnit = refused + " (for app.service)"
	declares := func(in *Input) { in.System.RollbackNeeds.All = []string{"token"} }
	misses := all(declares, func(in *Input) { in.System.RollbackNeeds.Missing = []string{"token"} })
	stays := func(in *Input) { in.System.IsRunning = true }
	table{
		"the target declares a missing one": expect(refused, misses),
		"the host has it":                   expect("", declares, hasToken),
		"a reboot would lose it":            expect(refused, declares, reboots),
		"so would the next boot":            expect(refused, declares, noActivation),
		"the rollback restores it":          expect("", misses, keptFor(other, "token")),
		"it is kept for another system":     expect(refused, misses, keptFor(running, "token")),
		"the map has it":                    expect("", misses, needsToken, same("token")),
		"only a nightly job needs it":       expect("", misses, idleToken),
		"that job needs another one":        expect(refused, misses, use("key", host.SecretUse{Idle: true})),
		"a service needs it too":            expect(withUnit, misses, idleToken, hasToken),
		"a unit's file names it":            expect(withUnit, needsToken),
		"both name it":                      expect(withUnit, misses, needsToken),
		"that unit loses it in a reboot":    expect(withUnit, hasToken, reboots),
		"that unit is already down":         expect("", use("token", host.SecretUse{Missing: true, Awaited: true})),
		"that unit is ignored":              expect("", needsToken, func(in *Input) { in.Node.IgnoreUnits = []string{app} }),
		"the host keeps its system":         expect("", needsToken, stays),
		"it reboots into the same system":   expect(withUnit, hasToken, stays, reboots),
		"--no-secrets":                      expect("", needsToken, noSecrets),
	}.run(t, supply, rollback, toOtherSystem)
}

func TestTheCausesOfMissingSecrets(t *testing.T) {
	for name, c := range map[string]struct {
		change  change
		kind    cause.Kind
		subject string
	}{
		"a deploy":      {systemNeeds("db"), cause.UndeclaredSecrets, ""},
		"without a map": {all(systemNeeds("db"), func(in *Input) { in.Job.Unknown = true }), cause.UndeclaredSecrets, ""},
		"a rollback":    {all(rollback, toOtherSystem, needsToken), cause.RollbackSecrets, ".?rev=a"},
	} {
		in := inputs(c.change)
		in.System.RollbackMap = ".?rev=a"
		if got := Decide(in).Supply.Refusal.Cause; got.Kind != c.kind || got.Subject != c.subject {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestUnitsNeedingASecret(t *testing.T) {
	p := Decide(inputs(same("token"), same("db"), hasToken, use("db", host.SecretUse{Unit: "other.service"})))
	if got := list(p.UnitsNeeding([]string{"token"})); got != "app.service, token.service" {
		t.Errorf("got %q", got)
	}
}

func TestSecretsLostAfterADeploy(t *testing.T) {
	in := inputs(lacks("db"), lacks("mail"))
	left := host.SecretFacts{Present: []string{"db"}}
	for placed, want := range map[bool]string{true: "db, mail", false: "db"} {
		if got := list(LostSince(in.Node, placed, left, in.Host.SecretFacts)); got != want {
			t.Errorf("placed %t: got %q, expected %q", placed, got, want)
		}
	}
}
