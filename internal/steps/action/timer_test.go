package action

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/scripttest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

func TestTimer(t *testing.T) {
	const (
		dir       = "/run/deploy-ssh-undo.d1/"
		hold      = "/nix/var/deploy-ssh-hold"
		tunnel    = "/run/systemd/units/invocation:tunnel.service"
		open      = "echo 0 0 192.0.2.1:22 192.0.2.9:4000"
		closed    = ":"
		lastFirst = "10 token\n2\nrestarted broken.service\nrestarted wg.service\n"
	)
	holds := func(id string, until int) string { return fmt.Sprintf("echo %s boot %d 0 who >%s", id, until, hold) }
	for _, tt := range []struct {
		name, connection string
		files            scripttest.Files
		at               map[int]string
		// undone is what the undos have printed, and after is the uptime before which the timer must not end.
		undone string
		after  int
	}{
		{name: "the connection goes silent", connection: open, undone: lastFirst, after: 1120},
		{name: "the deployer is killed", connection: closed, after: 1015},
		{name: "a tunnel on the host closes it", connection: closed, files: scripttest.Files{dir + "login": "127.0.0.1 4000 127.0.0.1 22\n"}, undone: lastFirst},
		{name: "a tunnel to the host's own address", connection: closed, files: scripttest.Files{dir + "login": "192.0.2.1 4000 192.0.2.1 22\n"}, undone: lastFirst},
		{name: "the login is unknown", connection: closed, files: scripttest.Files{dir + "login": "\n"}, undone: lastFirst},
		{name: "a service ends with it", connection: closed, files: scripttest.Files{tunnel: scripttest.Absent}, undone: lastFirst},
		{name: "sshd gives up on it later", connection: "[ -e /run/closed ] || " + open, at: map[int]string{1045: ": >/run/closed"}, undone: lastFirst},
		{name: "ss fails", connection: "exit 1", undone: lastFirst},
		{name: "it goes silent a moment after the step", connection: open, at: map[int]string{1008: holds("d1", 1053)}, undone: lastFirst, after: 1128},
		{name: "it outlives the step", connection: open, at: map[int]string{1020: holds("d1", 1065)}, after: 1140},
		{name: "but not the next one", connection: open, at: map[int]string{1020: holds("d1", 1065), 1025: ": >" + dir + "acts"}, undone: lastFirst, after: 1145},
		{name: "the deploy ends", connection: open, at: map[int]string{1100: holds("d1", 0)}, after: 1100},
		{name: "another deploy gets in", connection: open, at: map[int]string{1100: holds("d2", 1145)}, after: 1100},
		{name: "it is stopped", connection: open, at: map[int]string{1100: "rm -r " + dir}, after: 1100},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			files := scripttest.Files{
				hold: "d1 boot 1045 0 who\n", tunnel: "-> x", "/run/deploy-ssh": scripttest.Folder,
				dir + "login": "192.0.2.9 4000 192.0.2.1 22\n", dir + "units": tunnel + "\n/run/systemd/units/invocation:user@0.service\n",
				dir + "invocations":                          "same.service a\nstopped.service b\nbroken.service c\nbackup.service d\nwg.service e\n",
				"/run/systemd/units/invocation:same.service": "-> a",
				dir + "acts":                                 "", dir + "numbers": "2\n10\n10\n", dir + "input.2": "", dir + "input.10": "token\n",
				dir + "undo.2": "echo 2", dir + "undo.10": "echo 10 $(cat <&3); exit 3",
			}
			maps.Copy(files, tt.files)
			h.Put(files)
			h.SetUptime(1000)
			h.StandIn("ss", tt.connection)
			h.Answer("systemctl", "is-active -- stopped.service", "echo inactive", "is-active *", "echo failed",
				"show * backup.service", scripttest.Print("Type=oneshot", "RemainAfterExit=no"),
				"show * wg.service", scripttest.Print("Type=oneshot", "RemainAfterExit=yes"),
				"show * broken.service", scripttest.Print("Type=simple", "RemainAfterExit=no"),
				"reset-failed *", "", "restart *", `echo "restarted $3"`)
			for uptime, text := range tt.at {
				h.At(uptime, text)
			}
			h.Output(scripts.Program("timer.sh", shell.Vars{"dir": strings.TrimSuffix(dir, "/"), "silence": 120, "grace": 10}).String())
			if tt.undone == "" {
				h.Expect(scripttest.Files{dir: scripttest.Absent})
			} else {
				h.Expect(scripttest.Files{dir + "log": tt.undone, dir + "undone": "10 3\n2 0\n", dir + "input.10": scripttest.Absent})
			}
			if h.Uptime() < tt.after {
				t.Errorf("it ended at %d, before %d", h.Uptime(), tt.after)
			}
		})
	}
}
