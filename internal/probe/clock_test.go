package probe

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// These naps take real time, so one that misses its reason to end fails.
func TestNap(t *testing.T) {
	const keepsWaking = "while [ ! -e /run/done ]; do wake /run/wake; done & "
	for name, tt := range map[string]struct{ script, want string }{
		"the wake-up came just before": {": >/run/result; wake /run/wake; nap 30 /run/wake /run/good /run/result", "woken\n"},
		"nothing happens":              {"nap 0.1 /run/wake /run/good /run/result", "slept\n"},
		"an old wake-up doesn't count": {"wake /run/wake; nap 0.1 /run/wake /run/result", "slept\n"},
		"the wake-up comes meanwhile":  {keepsWaking + "nap 30 /run/wake /run/result", "woken\n"},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			h.Allow("timeout", "mkfifo")
			setUp := Scripts.Program("clock.sh", nil).String() + "unset -f read; mkfifo /run/wake\n"
			if got := h.Output(setUp + tt.script + " && echo woken || echo slept; : >/run/done"); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
