package secrets

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

const annsDeploy = "the host's secrets were deployed by ann@laptop on 2024-01-01 23:00 UTC, from revision a of 2024-01-01 23:00 UTC; "

// systemRecord moves the deploy record to this system, where earlier releases kept it.
func systemRecord(system string) change {
	return func(in *Input) {
		in.Host.SystemRecords = []host.Origin{{System: system}, {System: system, Deployed: in.Host.Origin}}
		in.Host.Origin = nil
	}
}

func TestWhichRecordIsCompared(t *testing.T) {
	table{
		"that of the secrets":            expect("ann"),
		"that of the system":             expect("ann", systemRecord(running), changed("db")),
		"only if secrets are due":        expect("", systemRecord(running), same("db")),
		"not that of another system":     expect("", systemRecord(other), changed("db")),
		"--no-secrets":                   expect("", noSecrets),
		"a run without a source":         expect("", noSource),
		"a rollback is meant to undo it": expect("", rollback, places),
	}.run(t, func(p *Plan) string {
		if p.TheirRecord == nil {
			return ""
		}
		return p.TheirRecord.User
	})
}

func TestADeployFromAnOldCheckout(t *testing.T) {
	const why = annsDeploy + "your revision b of 2024-01-02 00:00 UTC does not contain that commit"
	refused := func(names string) string { return "refused: it would replace or remove " + names + ", but " + why }
	const spared = "warning: not replacing or removing db without --overwrite: " + why
	matched := func(in *Input) {
		in.Host.Origin.Matches = []host.Revision{{Commit: "m", Committed: committed}}
		in.Source.Matches = map[string]verdict.Ancestry{"m": verdict.Contains}
	}
	table{
		"an old value":               expect(refused("db"), changed("db")),
		"and a removal":              expect(refused("db, mail"), changed("db"), extra("mail")),
		"after an earlier release":   expect(refused("db"), extra("db"), systemRecord(running)),
		"the host has no record":     expect("", changed("db"), noRecord),
		"after a pull":               expect("", changed("db"), ancestry(verdict.Contains)),
		"we have a matching commit":  expect("", changed("db"), matched),
		"her commit was squashed":    expect(annsDeploy+"this deploy replaces the work of ann unless it was merged, because the main branch has moved on since", changed("db"), ancestry(verdict.Merged)),
		"--overwrite":                expect("overwriting db: "+why, changed("db"), overwrite),
		"a saved plan":               expect("overwriting db: "+why, changed("db"), savedPlan),
		"a repair":                   expect("", missing("db")),
		"a renewal":                  expect("", changed("token")),
		"a deploy spares nothing":    expect(refused("db"), changed("db"), changed("token")),
		"secrets alone":              expect(refused("db, mail"), changed("db"), extra("mail"), same("key"), alone),
		"secrets alone, and renewal": expect(spared, changed("db"), changed("token"), alone),
		"and a repair":               expect(spared, changed("db"), missing("mail"), alone),
		"and a retry":                expect(spared, changed("db"), unproven("mail"), alone),
		"and no renewal today":       expect(spared, changed("db"), same("token"), alone),
	}.run(t, func(p *Plan) string { return outcome(p.Overwrite) }, behind)
}

func TestWhatIsSpared(t *testing.T) {
	table{
		"an old checkout": expect("db, mail", behind),
		"a current one":   expect(""),
		"a saved plan":    expect("", behind, savedPlan),
	}.run(t, func(p *Plan) string { return list(p.Spared) }, alone, changed("db"), extra("mail"), changed("token"))
}

func TestTheRefusalSaysWhereToPull(t *testing.T) {
	p := Decide(inputs(changed("db"), behind, func(in *Input) { in.Source.PullIn = "/repo" }))
	if got := p.Overwrite.Refusal.Cause; got.Kind != cause.OthersWork || got.Subject != "/repo" {
		t.Errorf("got %+v", got)
	}
}

func TestEveryFormatShowsReplacedWork(t *testing.T) {
	for name, c := range map[string]change{
		"--overwrite":      all(changed("db"), behind, overwrite),
		"a doubt":          all(changed("db"), ancestry(verdict.Merged)),
		"a revoked refill": all(missing("db"), remembers(replacedBy("ours", colleague, ""))),
	} {
		notes := Decide(inputs(c)).Overwrite.Notes
		if len(message.In(notes...).Important()) == 0 {
			t.Errorf("%s: got %q", name, notes.Whole())
		}
	}
}
