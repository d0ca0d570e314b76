package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestRenewal(t *testing.T) {
	failed := func(names ...string) host.Host { return host.Host{State: host.State{FailedUnits: names}} }
	for _, tt := range []struct {
		name    string
		unit    Restarted
		now     host.Host
		verdict Verdict
		reason  string
	}{
		{"runs", Restarted{"db.service", "active", "active"}, failed(), Switched, ""},
		{"has done its work", Restarted{"db.service", "skipped", "done"}, failed(), Switched, ""},
		{"is down", Restarted{"db.service", "active", "inactive"}, failed(), Degraded, "does not run with its new secrets: db.service (inactive)"},
		{"has died once", Restarted{"db.service", "active", "restarting"}, failed(), Switched, ""},
		{"dies again and again", Restarted{"db.service", "active", "restarting"}, failed("db.service"), Degraded, "does not run with its new secrets: db.service (restarting)"},
		{"another one has failed", Restarted{"db.service", "active", "active"}, failed("shop.service"), Degraded, "failed when units restarted with new secrets: shop.service"},
	} {
		got := Renewal(Renewed{After: tt.now, Restarted: []Restarted{tt.unit}})
		if got.Verdict != tt.verdict || got.Reason.Whole() != tt.reason {
			t.Errorf("%s: %s (%s), want %s (%s)", tt.name, got.Verdict, got.Reason.Whole(), tt.verdict, tt.reason)
		}
	}
}

func TestStatesOfASecret(t *testing.T) {
	for state, want := range map[host.SecretState]struct{ isOutdated, failsDeploy bool }{
		host.SecretSame:     {false, false},
		host.SecretExtra:    {true, false},
		host.SecretMissing:  {true, true},
		host.SecretChanged:  {true, true},
		host.SecretLate:     {true, true},
		host.SecretUnproven: {true, true},
	} {
		h := onOld()
		h.Secrets = []host.Secret{{Name: "key", State: state}}
		isOutdated, amiss := Need(ActSecrets, Differences("old", "old", h)), SecretsAmiss(h)
		if isOutdated != want.isOutdated || (amiss != "") != want.failsDeploy {
			t.Errorf("%s: got %t and %q, want %+v", state, isOutdated, amiss, want)
		}
	}
}
