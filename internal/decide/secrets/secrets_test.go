package secrets

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestWhatIsDue(t *testing.T) {
	const old = "still has the secrets from before a failed or unfinished deploy"
	table{
		"nothing differs":           expect("", same("db")),
		"only the system differs":   expect("", same("db"), differs(verdict.RunsAnother)),
		"a new value":               expect("[{{db changed} [db.service]}] its secrets are out of date", changed("db"), same("mail"), differs(verdict.RunsAnother)),
		"--no-secrets":              expect("", changed("db"), noSecrets),
		"--force":                   expect("[] its secrets are written again", same("db"), force),
		"--force without secrets":   expect("", force),
		"--force with --no-secrets": expect("", same("db"), force, noSecrets),
		"a deploy restores nothing": expect("[{{db unproven} [db.service]}] its secrets are out of date; a deploy failed after placing secrets, so units may still use the old ones",
			unproven("db"), afterFail, keptFor(running, "db")),
		"a rollback restores one":     expect("[{{db changed} []}] "+old+": db", rollback, keptFor(running, "db")),
		"it doesn't know their names": expect("[] "+old, rollback, keptFor(running)),
		"it refills one":              expect("[{{db missing} []}] lacks these secrets: db", rollback, lacks("db")),
		"it finishes a refill":        expect("[] an earlier rollback has placed secrets, and did not finish", rollback, unfinished),
		"it restores without refills": expect("[] "+old, rollback, keptFor(running), lacks("db"), noSecrets),
	}.run(t, func(p *Plan) string {
		if !p.Due && p.Changes == nil {
			return ""
		}
		return fmt.Sprint(p.Changes, " ", p.Describe())
	})
}

func TestTouches(t *testing.T) {
	p := Decide(inputs(changed("db"), same("mail")))
	if !p.Touches("db") || p.Touches("mail") {
		t.Errorf("expected only db, got db %t and mail %t", p.Touches("db"), p.Touches("mail"))
	}
}

func TestTheZeroPlanSaysNothing(t *testing.T) {
	var p Plan
	if said := p.SharedNote() + p.MissingNote() + p.UndrainedNote(nil) + p.NewRecord(committed); said != "" || p.RecordUpdate(committed) != nil {
		t.Errorf("got %q and the update %v", said, p.RecordUpdate(committed))
	}
}

func TestMovedSinceASavedPlan(t *testing.T) {
	for _, c := range []struct {
		planned, now host.SecretState
		want         string
	}{
		{host.SecretMissing, host.SecretSame, ""},
		{host.SecretChanged, host.SecretChanged, ""},
		{host.SecretMissing, host.SecretUnproven, ""},
		{host.SecretChanged, host.SecretUnproven, ""},
		{host.SecretSame, host.SecretUnproven, "the secret db is unproven (in the plan: same)"},
		{host.SecretLate, host.SecretUnproven, "the secret db is unproven (in the plan: late)"},
		{host.SecretMissing, host.SecretChanged, "the secret db is changed (in the plan: missing)"},
	} {
		saved := Decide(inputs(secret("db", c.planned))).Changes
		p := Decide(inputs(secret("db", c.now)))
		if got := p.MovedSince(saved).String(); got != c.want {
			t.Errorf("%s, then %s: got %q, expected %q", c.planned, c.now, got, c.want)
		}
	}
}

func TestASecretThatStaysForAnotherMapIsNamed(t *testing.T) {
	claims := func(in *Input) { in.Host.OutdatedClaims = []string{"db", "mail"} }
	table{
		"we declare both":     expect("", same("db"), same("mail")),
		"we have dropped one": expect("these secrets stay, because another map has declared them too: mail", same("db")),
		"an untrusted map":    expect("", untrusted),
	}.run(t, (*Plan).SharedNote, claims)
}
