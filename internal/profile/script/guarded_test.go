package script

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestTheGuardsUndoOfAProfile(t *testing.T) {
	// This profile.sh reports what /run/state has, and its verb undo does what a case says.
	const profileScript = `if [ "$2" = read ]; then cat /run/state; else echo began >>/run/undos; eval "$undo"; fi`
	const begins, running = "echo run 6 running d1 old >/run/state; echo begun yes", "run 5 running d1 new\n"
	ends := func(status string) string { return "printf 'run 6 ended\\nresult 1 " + status + " -\\n' >/run/state" }
	program := func(undo string) shell.Program {
		return scripts.Program("guarded.sh", shell.Vars{
			"profile_script": profileScript, "profile_name": "app", "profile_user": "ann", "to_read": "", "to_undo": shell.Assign(shell.Vars{"undo": undo}), "undo_limit": 10,
		})
	}
	t.Run("shellcheck", func(t *testing.T) { // the quick tests skip this, and must still run the cases
		tooltest.CheckScript(t, "guarded", program("").Call("undo_activation").String())
	})
	for _, c := range []struct {
		name, state, undo, undos string
		at                       map[int]string
		status                   int
	}{
		{name: "it waits for the old generation", undo: begins, at: map[int]string{3: ends("0")}, undos: "began\n"},
		{name: "and first for the new one", state: running, undo: begins, at: map[int]string{2: ends("0"), 5: ends("0")}, undos: "began\n"},
		{name: "which never ends", state: running, status: 1},
		{name: "the old one fails", undo: begins, at: map[int]string{3: ends("1")}, undos: "began\n", status: 1},
		{name: "it can't begin after a good activation", state: "run 5 ended\nresult 2 0 -\n", undo: "echo unbegun yes", undos: "began\n", status: 1},
	} {
		scripttest.Each(t, c.name, func(t *testing.T, h *scripttest.Host) {
			h.Put(files{"/run/state": c.state, "/run/undos": ""})
			h.StandIn("getent", `echo "ann:x:$(id -u):$(id -g)::$HOME:sh"`)
			for seconds, text := range c.at {
				h.At(scripttest.Uptime+seconds, text)
			}
			if got := h.Run(program(c.undo).Call("undo_activation").String()); got.Status != c.status {
				t.Errorf("expected status %d, got %+v", c.status, got)
			}
			h.Expect(files{"/run/undos": c.undos})
		})
	}
}
