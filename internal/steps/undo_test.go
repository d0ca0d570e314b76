package steps

import (
	"cmp"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestBack(t *testing.T) {
	const (
		halfWay  = "unfit: a switch was not finished"
		lacks    = "unfit: the host lacks its secrets"
		unproven = "unhealthy: no deploy has checked that the host works with its secrets"
		rejected = "unhealthy: the host did not get its old secrets back"
		down     = "unhealthy: these units need the node's secrets and don't run: db"
	)
	secrets := func(states ...host.SecretState) (h host.Host) {
		for _, state := range states {
			h.Secrets = append(h.Secrets, host.Secret{State: state})
		}
		return h
	}
	judge := func(b Back) string {
		if why := b.Unfit(); why != "" {
			return "unfit: " + why
		}
		if why := b.Unhealthy(); why != "" {
			return "unhealthy: " + why
		}
		return ""
	}
	db := []string{"db"}
	var lists, failed, looping host.Host
	lists.Lists, failed.FailedUnits, looping.Restarting = []string{"start-list"}, db, db
	stopped := host.Host{Units: host.Units{{Name: "db", Active: "inactive"}}}
	for name, tt := range map[string]struct {
		back Back
		// The answers for a host that was in its pool, and for one that an earlier deploy has left out of it.
		inPool, outOfPool string
	}{
		"well":                   {Back{Before: secrets(host.SecretChanged), Units: db}, "", ""},
		"one more secret":        {Back{Before: secrets(host.SecretSame, host.SecretMissing)}, "", ""},
		"our switch broke off":   {Back{End: verdict.ActivationFailed, Last: lists}, halfWay, halfWay},
		"an older switch did":    {Back{Last: lists}, "", halfWay},
		"a reboot took secrets":  {Back{Before: secrets(host.SecretSame), LostSecrets: true}, lacks, lacks},
		"a reboot took new ones": {Back{Before: secrets(host.SecretMissing), LostSecrets: true}, "", lacks},
		"an older reboot did":    {Back{Before: secrets(host.SecretMissing)}, "", "unfit: the host had no secrets before this deploy"},
		"a failure left secrets": {Back{Before: host.Host{SecretsUnproven: true}}, "", unproven},
		"new secrets are in use": {Back{End: verdict.ActivationFailed, Unrestored: true}, rejected, rejected},
		"new secrets are unused": {Back{Unrestored: true}, "", rejected},
		"db has failed":          {Back{Last: failed, Units: []string{"db", "db"}}, down, down},
		"db had failed before":   {Back{Before: failed, Last: failed, Units: db}, "", down},
		"db was in a crash loop": {Back{Before: looping, Last: failed, Units: db}, "", down},
		"db has no secret":       {Back{Last: failed}, "", ""},
		"db was stopped":         {Back{Last: stopped, Units: db}, "", ""},
		"db could not start":     {Back{Last: stopped, Units: db, Unstarted: db}, down, down},
		"an undo has started db": {Back{Before: failed, Units: db, Unstarted: db}, "", ""},
	} {
		tt.back.End = cmp.Or(tt.back.End, verdict.BeforeFailed)
		inPool := judge(tt.back)
		tt.back.Before.OpenSteps = []host.OpenStep{{Name: "drain"}}
		if outOfPool := judge(tt.back); inPool != tt.inPool || outOfPool != tt.outOfPool {
			t.Errorf("%s: %q and %q, want %q and %q", name, inPool, outOfPool, tt.inPool, tt.outOfPool)
		}
	}
}

// Steps in capitals are on the deployer. The undo of "fix" repairs the host, that of "harm" breaks it, and ? is a look at it.
func TestUndo(t *testing.T) {
	for _, tt := range []struct{ due, broken, want, held string }{
		{"a b", "down", "a b", ""},
		{"A B a C", "", "? A B a ? C", ""},
		{"fix A", "down", "fix ? A", ""},
		{"A fix B", "down", "? fix ? A B", ""},
		{"A a B", "down", "? a ?", "B A"},
		{"A harm B", "", "? A harm ?", "B"},
	} {
		var due []nodemap.Step
		for name := range strings.FieldsSeq(tt.due) {
			step := nodemap.Step{Name: name}
			if name == strings.ToUpper(name) {
				step.On = "deployer"
			}
			due = append(due, step)
		}
		var did []string
		broken := tt.broken
		held, why := Undo(due, func() string { did = append(did, "?"); return broken }, func(step nodemap.Step) {
			did = append(did, step.Name)
			if now, changes := map[string]string{"fix": "", "harm": "down"}[step.Name]; changes {
				broken = now
			}
		})
		if got := strings.Join(did, " "); got != tt.want || strings.Join(held, " ") != tt.held || (why == "") != (tt.held == "") {
			t.Errorf("%s: did %s and held %q because of %q, want %s and %q", tt.due, got, held, why, tt.want, tt.held)
		}
	}
}
