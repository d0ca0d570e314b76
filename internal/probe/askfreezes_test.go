package probe

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestTheHistoryOfFreezesIsPrinted(t *testing.T) {
	t.Parallel()
	const file = "/nix/var/deploy-ssh-freeze-history"
	for name, tt := range map[string]struct{ history, want string }{
		"a host that was never frozen": {"", ""},
		"a freeze that was lifted":     {"frozen {}\nlifted {}\n", "frozen {}\nlifted {}"},
		"a torn line":                  {"frozen {}\nlift", "frozen {}\nlift"},
	} {
		scripttest.Each(t, name, func(t *testing.T, h *scripttest.Host) {
			if tt.history != "" {
				h.Write(file, tt.history)
			}
			if got := strings.TrimSpace(h.Output(Freezes)); got != tt.want {
				t.Errorf("got %q, want %q", got, tt.want)
			}
		})
	}
}
