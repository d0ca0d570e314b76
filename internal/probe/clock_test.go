package probe

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// These naps use the real timeout, so one that misses its reason to end has the status 124.
func TestNap(t *testing.T) {
	for name, tt := range map[string]struct{ script, want string }{
		"the wake-up came just before": {": >/run/result; : <>/run/wake; nap 60 /run/wake /run/good /run/result; echo $?", "0\n"},
		"nothing happens":              {"nap 0.1 /run/wake /run/good /run/result; echo $?", "124\n"},
		"the wake-up comes meanwhile":  {": >/run/wake & nap 60 /run/wake /run/result; echo $?", "0\n"},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			h.Allow("timeout", "mkfifo")
			if got := h.Output(Scripts.Program("clock.sh", nil).String() + "mkfifo /run/wake; " + tt.script); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
