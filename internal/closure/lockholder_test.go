package closure

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestWhoHoldsUpACopy(t *testing.T) {
	const (
		database = "1: POSIX ADVISORY WRITE 70 00:1a:5 0 EOF\n"
		build    = "2: FLOCK ADVISORY WRITE 80 00:1a:6 0 EOF\n"
		waiter   = "2: -> FLOCK ADVISORY WRITE 90 00:1a:6 0 EOF\n"
	)
	for _, tt := range []struct{ name, locks, want string }{
		{"nobody waits", database + build, ""},
		{"a lock outside the store", build + database + waiter, ""},
		{"a build has the path", database + waiter + build + waiter + waiter, "nix-build (process 80)\n"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(scripttest.Files{
				"/proc/locks":   tt.locks,
				"/proc/70/comm": "postgres\n", "/proc/70/fd/3": "-> /var/lib/db.lock",
				"/proc/80/comm": "nix-build\n", "/proc/80/fd/3": "-> /nix/store/lib.lock",
			})
			if got := h.Output(program("lockholder.sh", nil)); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, got)
			}
		})
	}
}
