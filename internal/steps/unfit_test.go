package steps

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestUnfit(t *testing.T) {
	const (
		halfWay  = "a switch was not finished"
		lacks    = "the host lacks its secrets"
		unproven = "no deploy has seen the host work with its secrets"
		rejected = "the host has not got its old secrets back"
	)
	secrets := func(states ...host.SecretState) (h host.Host) {
		for _, state := range states {
			h.Secrets = append(h.Secrets, host.Secret{State: state})
		}
		return h
	}
	var lists host.Host
	lists.Lists = []string{"start-list"}
	for name, tt := range map[string]struct {
		back Back
		// The answers for a host that was in its pool, and for one that an earlier deploy has left out of it.
		inPool, outOfPool string
	}{
		"well":                   {Back{Before: secrets(host.SecretChanged)}, "", ""},
		"one more secret":        {Back{Before: secrets(host.SecretSame, host.SecretMissing)}, "", ""},
		"our switch broke off":   {Back{End: verdict.ActivationFailed, Last: lists}, halfWay, halfWay},
		"an older switch did":    {Back{Last: lists}, "", halfWay},
		"a reboot took secrets":  {Back{Before: secrets(host.SecretSame), LostSecrets: true}, lacks, lacks},
		"a reboot took new ones": {Back{Before: secrets(host.SecretMissing), LostSecrets: true}, "", lacks},
		"an older reboot did":    {Back{Before: secrets(host.SecretMissing)}, "", unproven},
		"a failure left secrets": {Back{Before: host.Host{SecretsUnproven: true}}, "", unproven},
		"new secrets are in use": {Back{End: verdict.ActivationFailed, Unrestored: true}, rejected, rejected},
		"new secrets are unused": {Back{Unrestored: true}, "", rejected},
	} {
		if tt.back.End == "" {
			tt.back.End = verdict.BeforeFailed
		}
		inPool := tt.back.Unfit()
		tt.back.Before.OpenSteps = []host.OpenStep{{Name: "drain"}}
		if outOfPool := tt.back.Unfit(); inPool != tt.inPool || outOfPool != tt.outOfPool {
			t.Errorf("%s: %q and %q, want %q and %q", name, inPool, outOfPool, tt.inPool, tt.outOfPool)
		}
	}
}

func TestDown(t *testing.T) {
	var b Back
	b.Before.FailedUnits, b.Last.FailedUnits = []string{"old", "repaired"}, []string{"old", "new", "unrelated"}
	units := []string{"old", "new", "repaired", "well"}
	if got := strings.Join(b.Down(units), " "); got != "new" {
		t.Errorf("on a host that was in its pool: %s", got)
	}
	b.Before.OpenSteps = []host.OpenStep{{Name: "drain"}}
	if got := strings.Join(b.Down(units), " "); got != "old new" {
		t.Errorf("on a host that was out of it: %s", got)
	}
}
