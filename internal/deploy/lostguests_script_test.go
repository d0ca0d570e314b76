package deploy

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestRecordOfLostGuests(t *testing.T) {
	scripttest.Each(t, "written and removed", func(t *testing.T, h *scripttest.Host) {
		const file, line = "/nix/var/deploy-ssh-guests", `{"lost":[{"scope":"machine-qemu\\x2d3\\x2dvm.scope"}]}`
		h.Mkdir("/nix/var")
		const seen, newer = file + "-before.1", file + "-before.11"
		h.Write(seen, "a")
		h.Write(newer, "b")
		h.Output("umask 077\n" + lostGuestsScript(line, nil))
		if got := h.Read(file); got != line+"\n" || h.Mode(file).Perm() != 0o644 {
			t.Errorf("got %q with the mode %v", got, h.Mode(file))
		}
		h.Output(lostGuestsScript("", []string{"1", "2"}))
		h.Expect(scripttest.Files{file: scripttest.Absent, seen: scripttest.Absent, newer: "b"})
	})
}
