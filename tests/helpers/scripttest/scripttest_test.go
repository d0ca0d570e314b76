package scripttest

import (
	"slices"
	"strings"
	"testing"
)

func TestWhichPathsMove(t *testing.T) {
	h := &Host{Dir: "/var/tmp/h"}
	// An @ marks where the host's folder belongs.
	for _, marked := range []string{
		`cat @/run/a "@/nix/var/$b" <@/proc/uptime >/dev/null`,
		`a='@/nix/store/x/etc/hostname' b=${c:-@/run/d} e=${f#@/proc/}`,
		`$root@/run "$root"@/sys "${root:-}@/etc"`,
		`"$1/bin/switch" "$system"/etc ${dir}/boot.sh "$dir"/*/run /running`,
		`{"system":"@/nix/store/x"}`,
	} {
		text, want := strings.ReplaceAll(marked, "@", ""), strings.ReplaceAll(marked, "@", h.Dir)
		if got := h.moveIn(text); got != want || h.moveIn(got) != want || h.moveOut(got) != text {
			t.Errorf("expected %s, got %s", want, got)
		}
	}
}

func TestHost(t *testing.T) {
	Each(t, "files stay in the folder, and scripts are never root", func(t *testing.T, h *Host) {
		h.Put(Files{"/run/link": "-> /nix/store/a", "/nix/store/a": Folder})
		h.Output(`[ "$(id -u)" != 0 ] && ! command -v reboot && readlink -e /run/link >/nix/var/note && rm /run/link`)
		h.Expect(Files{"/nix/var/note": "/nix/store/a\n", "/run/link": Absent})
	})
	Each(t, "time passes in sleeps", func(t *testing.T, h *Host) {
		h.At(Uptime+90, ": >/run/done")
		h.Output("mkfifo /run/wake; until [ -e /run/done ]; do timeout 30 cat /run/wake; sleep 0.5; done")
		if got := h.Uptime(); got != Uptime+91 {
			t.Errorf("the uptime is %d", got)
		}
	})
	Each(t, "stand-ins answer and take notes", func(t *testing.T, h *Host) {
		h.Answer("systemctl", "is-active *", Print("active"))
		got := h.Output("timeout -k 1 5 systemctl is-active a; systemctl stop a; cat .test/unexpected; rm .test/unexpected")
		if got != "active\nsystemctl stop a\n" || !slices.Equal(h.Calls(), []string{"systemctl is-active a", "systemctl stop a"}) {
			t.Errorf("printed %q after the calls %q", got, h.Calls())
		}
	})
}
