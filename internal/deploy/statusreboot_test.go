package deploy

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestStatusOffersARebootOnlyAfterABadBoot(t *testing.T) {
	for name, tt := range map[string]struct {
		booted, running string
		want            bool
	}{
		"a unit failed in a trial boot":     {"/bad", "/bad", true},
		"the trial has fallen back":         {"/good", "/good", false},
		"a switch failed":                   {"/good", "/bad", false},
		"a switch failed after many others": {"/old", "/bad", false},
	} {
		var h host.Host
		h.Booted = tt.booted
		h.Running = tt.running
		if got := verdict.RollbackTo(h, verdict.Destination{System: "/good"}).Reboots; got != tt.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
