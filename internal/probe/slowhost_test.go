package probe

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestSlownessProvesNothing(t *testing.T) {
	journal := func(text string) func(*machine) {
		return func(h *machine) {
			h.StandIn("date", "echo 2000")
			h.StandIn("journalctl", text)
		}
	}
	usual := example{files: tree{"/run/current-system": folder}, units: units{"a.service": justStarted + "NRestarts=1"}, prepare: journal("sleep 12"), call: "look all; " + printFailing}
	check(t, "steady.sh", usual, []example{
		{name: "a slow reading is no uptime", want: "a.service"},
		{name: "the next one shows that it has stayed up", call: "toplevel=/run/current-system scope=all; await_steady 3000 >/dev/null; " + printFailing + "; echo rested $rested", want: "rested 1"},
		{name: "half a journal shows no worker", prepare: journal(scripttest.Print(journalOf("start 2 again 2 again")) + "; exit 124"), want: "a.service"},
	})
}

const printFailing = `find_failing; [ -z "$failing" ] || echo "$failing"`
