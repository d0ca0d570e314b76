package closure

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestHowMuchGarbageACopyCollects(t *testing.T) {
	for _, tt := range []struct{ name, minFree, maxFree, lacking, says, does string }{
		{"the host never collects", "0", "900", "50", "", ""},
		{"max-free turns it off", "100", "0", "50", "", ""},
		{"a plan only asks", "100", "900", "0", "min-free 100\n", ""},
		{"a copy lacks room", "100", "900", "50", "min-free 100\n", "protect\nfree 150\n"},
		{"the sum would overflow", "9223372036854775807", "900", "50", "min-free 9223372036854775807\n", "protect\nfree 50\n"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Answer("nix", "* config show", scripttest.Print("max-free = "+tt.maxFree, "min-free = "+tt.minFree, "min-free-check-interval = 5"))
			h.Answer("nix-store",
				"--add-root * --realise /nix/store/lib *", "echo protect >>/run/done",
				"--gc --max-freed *", `echo "free $3" >>/run/done`)
			said := h.Output("attended() { \"$@\"; }\n" + program("collect.sh", shell.Vars{"lacking": tt.lacking, "present": "/nix/store/lib"}))
			if done := h.Read("/run/done"); said != tt.says || done != tt.does {
				t.Errorf("expected the answer %q after %q, got %q after %q", tt.says, tt.does, said, done)
			}
		})
	}
}
