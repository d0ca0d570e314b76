package placement

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func staleUnits(names ...string) (stale host.Stale) {
	for _, name := range names {
		stale = append(stale, host.Input{Unit: name, Invocation: "first"})
	}
	return stale
}

func TestRestartsRunUnderTheTimer(t *testing.T) {
	for name, tt := range map[string]struct {
		timer string
		want  []string
	}{
		"it counts from their end": {"timer $1 $2", []string{"timer 600 db app", "systemctl --no-block restart -- db app", "timer 0"}},
		"it has rolled back":       {"timer $1; exit 76", []string{"timer 600", "timer 0"}},
		"it can't start":           {"timer $1; exit 1", []string{"timer 600", "timer 0"}},
	} {
		onHosts(t, name, func(t *testing.T, h *scriptHost) {
			h.StandIn("timer", "")
			h.SetUnits(units{"app": "After=db", "db": ""})
			h.SetUnitsOnStart(units{"app": restarted, "db": restarted})
			renewed, err := setOf().Settle(t.Context(), h, &Settling{Toplevel: "/nix/store/old", Stale: staleUnits("app", "db"), Timer: tt.timer})
			if diff := cmp.Diff(tt.want, h.Calls("timer", "systemctl --no-block")); diff != "" || (err != nil) != (name == "it can't start") {
				t.Errorf("the error is %v; the calls (-want +got):\n%s", err, diff)
			}
			if reports := len(renewed.Restarted) > 0; reports != (name == "it counts from their end") {
				t.Errorf("it reports the restarts %v", renewed.Restarted)
			}
		})
	}
}
