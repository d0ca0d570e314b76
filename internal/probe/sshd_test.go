package probe

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestWhetherSSHDCouldStart(t *testing.T) {
	const (
		unit    = "/etc/systemd/system/sshd.service"
		start   = "ExecStart=/nix/store/ssh/bin/sshd -D $OPTIONS -f /etc/ssh/sshd_config\n"
		keygen  = "Wants=sshd-keygen.service\n"
		key     = "/etc/ssh/key"
		tooOpen = "Permissions 0644 for '" + key + "' are too open."
		noKeys  = "sshd: no hostkeys available -- exiting."
		unread  = "Unable to load host key: " + key

		other    = key + "2"
		settings = "hostkeyagent none\nhostkey " + key + "\nhostkey " + other
		needsKey = "ask_sshd " + key + `; echo "$sshd_fault|$sshd_keys"`
	)
	answers := func(status int, lines ...string) func(*machine) {
		return func(h *machine) {
			text := scripttest.Print(strings.Join(lines, "\r\n")) + fmt.Sprint("\nexit ", status)
			h.Answer("/nix/store/ssh/bin/sshd", "-D -f /etc/ssh/sshd_config -T", text)
		}
	}
	check(t, "sshd.sh", example{
		files:   tree{invocation + "sshd.service": "-> 1", unit: start, key: "secret"},
		prepare: answers(1, "@@@@", tooOpen, unread, noKeys),
		call:    `ask_sshd; printf '%s\n' "$sshd_fault"`,
	}, []example{
		{name: "an open key", want: tooOpen},
		{name: "which no start replaces", files: tree{unit: keygen + start}, want: tooOpen},
		{name: "a bad setting", prepare: answers(255, "line 1: Deprecated option X", "line 2: Bad option"), want: "line 2: Bad option"},
		{name: "no message", prepare: answers(1), want: "sshd -T fails without a message"},
		{name: "a missing key", files: tree{key: absent}, prepare: answers(1, unread, noKeys), want: unread},
		{name: "that its start makes", files: tree{key: absent, unit: keygen + start}, prepare: answers(1, unread, noKeys)},
		{name: "only warnings", prepare: answers(0, unread)},
		{name: "both keys load", call: needsKey, prepare: answers(0, settings), want: "| " + key + " " + other},
		{name: "one of two is open", call: needsKey, prepare: answers(0, "@@@@", tooOpen, unread, settings), want: tooOpen + "| " + other},
		{name: "one of two is gone", call: needsKey, files: tree{key: absent}, prepare: answers(0, unread, settings), want: "| " + other},
		{name: "one that didn't load before", call: needsKey, files: tree{other: "x"}, prepare: answers(0, unread+"2", settings), want: "| " + key},
		{name: "an agent has the open key", call: needsKey, prepare: answers(0, tooOpen, settings), want: "| " + key + " " + other},
		{name: "one is open, and its start makes the other", call: needsKey, files: tree{unit: keygen + start},
			prepare: answers(1, unread+"2", tooOpen, unread, noKeys), want: tooOpen + "|"},
		{name: "no answer", prepare: answers(124)},
		{name: "socket activation", files: tree{invocation + "sshd.service": absent}},
		{name: "a wrapper in a drop-in", files: tree{unit + ".d/own.conf": "ExecStart=\nExecStart=/bin/wrap /bin/sshd -D\n"}},
	})
}

func TestWhoServesOurLogin(t *testing.T) {
	below := func(server string) string {
		return fmt.Sprintf(`mkdir /proc/$$ /proc/5000000; echo "$$ (sh) S 5000000 0" >/proc/$$/stat; echo '5000000 (%s) S 1 0' >/proc/5000000/stat
			! is_served_by_sshd || echo sshd`, server)
	}
	check(t, "sshd.sh", example{}, []example{
		{name: "OpenSSH", call: below("sshd-session"), want: "sshd"},
		{name: "Tailscale SSH", call: below("tailscaled")},
	})
}
