package secrets

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var (
	needsToken = use("token", host.SecretUse{Missing: true})
	hasToken   = use("token", host.SecretUse{})
	idleToken  = use("token", host.SecretUse{Missing: true, Idle: true})
)

func TestWhatARollbackDoes(t *testing.T) {
	failing := func(in *Input) { in.Host.Failing = []string{app} }
	noMap := func(in *Input) { in.Job.NoMap = true }
	table{
		"nothing is kept or lost":          expect("live"),
		"values are kept for its target":   expect("live restores", toOtherSystem, keptFor(other)),
		"they belong to another system":    expect("live", toOtherSystem, keptFor(running)),
		"they belong to a specialisation":  expect("live restores", keptFor(other), func(in *Input) { in.System.ToRun = other }),
		"a reboot would lose them":         expect("", keptFor(running), lacks("db"), unfinished, reboots),
		"nothing is activated":             expect("", keptFor(running), lacks("db"), noActivation),
		"a deploy brings the map's":        expect("", keptFor(running), lacks("db"), func(in *Input) { in.Job.Restores = false }),
		"a node without a system":          expect("", lacks("db"), func(in *Input) { in.Node.NoSystem, in.System.ToRun = true, "" }),
		"the map has lost ones":            expect("live lost:db, mail refills", lacks("mail"), lacks("db")),
		"--no-secrets":                     expect("live lost:db", lacks("db"), noSecrets),
		"an earlier try has placed them":   expect("live refills", unfinished),
		"only the target names one":        expect("live", needsToken),
		"its service has failed":           expect("live lost:token refills", needsToken, failing),
		"it has failed for another reason": expect("live", hasToken, failing),
		"the rollback doesn't start it":    expect("live", idleToken, failing),
		"there is no map":                  expect("live lost:token refills", needsToken, noMap),
		"--no-secrets doesn't ask the map": expect("live lost:token", needsToken, noSecrets),
	}.run(t, func(p *Plan) string {
		return flags(map[string]bool{"live": p.LiveRollback, "restores": p.Restores, "refills": p.Refills, "lost:" + list(p.Lost): len(p.Lost) > 0})
	}, rollback)
}

func TestWhichSecretsStayMissing(t *testing.T) {
	const token = "these secrets stay missing: token (for app.service)"
	declared := func(in *Input) { in.Host.Missing = []string{in.Node.SecretFile("token")} }
	table{
		"the host has it":           expect("", hasToken),
		"nobody has it":             expect(token, idleToken),
		"two services need it":      expect("these secrets stay missing: token (for a.service, app.service)", idleToken, use("token", host.SecretUse{Unit: "a.service", Missing: true})),
		"it is refilled":            expect("", idleToken, declared),
		"--no-secrets":              expect(token, needsToken, noSecrets),
		"nothing is activated":      expect("", idleToken, noActivation),
		"a reboot loses it":         expect(token, hasToken, reboots),
		"the map has it after that": expect("", hasToken, reboots, same("token")),
	}.run(t, (*Plan).MissingNote, rollback)
}

func TestARollbackThatWouldKeepTheBadSecrets(t *testing.T) {
	const refused = "refused: " + onlySecretsChangedReason
	table{
		"it restores them":                  expect(""),
		"it reboots":                        expect(refused, reboots),
		"it only makes a boot entry":        expect(refused, noActivation),
		"a preview changes nothing anyway":  expect("", noActivation, func(in *Input) { in.System.Boots = false }),
		"the operator names the generation": expect("", reboots, func(in *Input) { in.Job.NamesGeneration = true }),
		"it goes to another system":         expect("", reboots, toOtherSystem),
		"the host has kept nothing":         expect("", reboots, keptFor("")),
		"it is a deploy":                    expect("", reboots, func(in *Input) { in.Job.Restores = false }),
	}.run(t, func(p *Plan) string { return outcome(p.UselessRollback) }, rollback, keptFor(running))
}

func TestWhenOnlySecretsRollBack(t *testing.T) {
	canRollBack := func(in *Input) { in.System.CanRollBack = true }
	table{
		"there is no old system":       expect("alone", toOtherSystem, differs(verdict.RunsAnother)),
		"the system stays":             expect("alone", canRollBack, differs(verdict.BootsAnother)),
		"it is activated again":        expect("", canRollBack, differs(verdict.Forced)),
		"they are kept for an old one": expect("", canRollBack, toOtherSystem),
	}.run(t, func(p *Plan) string { return flags(map[string]bool{"alone": p.RollBackAlone(running)}) })
}
