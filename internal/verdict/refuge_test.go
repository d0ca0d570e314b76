package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestRefuge(t *testing.T) {
	for _, tt := range []struct{ name, running, waiting, beforeTry, want string }{
		{"the usual deploy", "old", "", "", "old"},
		{"a failed system lets us in", "failed", "", "old", "failed"},
		{"a second try", "new", "", "old", "old"},
		{"a second try of the system that ran anyway", "new", "", "new", ""},
		{"nothing changes", "new", "", "", ""},
		{"an unconfirmed system", "other", "old", "old", "old"},
		{"a rollback from an unconfirmed system", "other", "new", "new", "other"},
	} {
		h := host.Host{Runs: []host.Run{{Name: "back", State: "confirmed", System: "older"}}}
		h.Running = tt.running
		if tt.waiting != "" {
			h.Runs = append(h.Runs, host.Run{Name: "back", State: "waiting", System: tt.waiting})
		}
		if tt.beforeTry != "" {
			h.Unproven = &host.Activation{Before: tt.beforeTry}
		}
		if got := Refuge(h, "new"); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}
