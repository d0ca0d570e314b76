package probe

import (
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestChooseStore(t *testing.T) {
	const (
		lxc, sudo     = "NIX_REMOTE=daemon", "LOGIN_NIX_REMOTE=daemon"
		answers, dead = "exit 0", "exit 1"
		db            = "/nix/var/nix/db"
	)
	for _, tt := range []struct {
		name, env, daemon, kernel string
		readOnly, foreign         bool
		own, build                string
	}{
		{name: "root", daemon: answers, own: "local"},
		{name: "sudo", env: sudo, daemon: answers, own: "local", build: "daemon"},
		{name: "sudo, a dead daemon", env: sudo, daemon: dead, own: "local", build: "local"},
		{name: "sudo, no daemon", env: sudo, own: "local", build: "local"},
		{name: "LXC", env: lxc, daemon: answers, own: "local", build: "daemon"},
		{name: "LXC, a dead daemon", env: lxc, daemon: dead, own: "local", build: "local"},
		{name: "a container", env: lxc, daemon: answers, readOnly: true, own: "daemon", build: "daemon"},
		{name: "a unit in a container, or an ordinary user", daemon: answers, readOnly: true, own: "daemon", build: "daemon"},
		{name: "read-only without a daemon", readOnly: true},
		{name: "a Mac", kernel: "Darwin", daemon: answers, own: "local", build: "daemon"},
		{name: "a Mac with a single user", kernel: "Darwin", own: "local", build: "local"},
		{name: "a Mac that wants no daemon", kernel: "Darwin", env: "NIX_REMOTE=local", daemon: answers, own: "local", build: "local"},
		{name: "another store", env: "NIX_REMOTE=local?root=/mnt", daemon: answers, own: "local?root=/mnt", build: "local?root=/mnt"},
		{name: "an unprivileged daemon", env: lxc, daemon: answers, foreign: true, own: "daemon", build: "daemon"},
		{name: "a dead unprivileged daemon", env: lxc, daemon: dead, foreign: true, own: "local", build: "local"},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.Env = strings.Fields(tt.env)
			h.Answer("uname", "-s", "echo "+tt.kernel)
			h.Mkdir(db)
			if tt.readOnly {
				h.Output("chmod 555 " + db)
			}
			if tt.foreign {
				h.Output("chmod 777 " + db)
				if err := os.Chown(h.Path(db), h.UID-1, h.GID); err != nil {
					t.Skip("only root can give the database to another user")
				}
			}
			if tt.daemon != "" {
				h.Write("/nix/var/nix/daemon-socket/socket", "")
				h.Answer("nix-store", "--store daemon *", tt.daemon)
			}
			choice := func(purpose ...string) string {
				return h.Output(Scripts.Program("store.sh", nil).Call("choose_store", purpose...).String() + `sh -c 'printf %s "$NIX_REMOTE"'`)
			}
			if got := choice(); got != tt.own {
				t.Errorf("our own work uses %q, want %q", got, tt.own)
			}
			if calls := h.Calls(); len(calls) > 0 && !tt.foreign {
				t.Errorf("that choice started %q", calls)
			}
			if got := choice("build"); got != tt.build {
				t.Errorf("a build uses %q, want %q", got, tt.build)
			}
		})
	}
}
