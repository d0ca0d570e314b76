package probe

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestJobsThatHaveFailedAndRunAgain(t *testing.T) {
	// recent names the job if it has failed in the last minutes, and export has its events, the newest first.
	journal := func(recent, export string) func(*machine) {
		return func(h *machine) {
			withJournal("")(h)
			h.Answer("journalctl", "*-5min* MESSAGE_ID=d9b3* UNIT=a.service -o cat *", "printf "+shell.Quote(recent),
				"*--since=@* --reverse *", scripttest.Print(export), "*MESSAGE_ID=5eb0* -o cat *", ":")
		}
	}
	// A story is what systemd has logged since it loaded the units.
	export := func(story string) string {
		entries := strings.SplitAfter(journalOf(story), "\n\n")
		slices.Reverse(entries)
		return strings.Join(entries, "")
	}
	logs := func(story string) func(*machine) { return journal("a.service", export(story)) }
	const loaded, running = "/run/systemd/systemd-units-load", "ActiveState=activating SubState=start"
	const failsAgain = "start 13 fail start"
	check(t, "failures.sh", example{files: tree{loaded: ""}, units: units{"t.timer": "Unit=a.service", "a.service": running}, call: "failed_units"}, []example{
		{name: "its last run has failed", prepare: logs(failsAgain), want: "a.service"},
		{name: "after a look", prepare: logs(failsAgain), call: script("steady.sh", nil) + "look recent; failed_units", want: "a.service"},
		{name: "after a look at all units", prepare: logs(failsAgain), call: script("steady.sh", nil) + "look all; failed_units", want: "a.service"},
		{name: "a oneshot is only ever starting", want: "a.service", prepare: journal("a.service",
			"UNIT=a.service\nINVOCATION_ID=2\nMESSAGE_ID=7d49\n\nINVOCATION_ID=1\nMESSAGE_ID=d9b3\n\nINVOCATION_ID=1\nMESSAGE_ID=7d49\n")},
		{name: "it has failed before the switch", prepare: logs("start")},
		{name: "the failed run began before the switch", prepare: logs("fail start")},
		{name: "a later run has worked", prepare: logs("start fail start end start")},
		{name: "systemd has restarted it", prepare: logs("start fail restart start")},
		{name: "it has been running for long since", prepare: journal("", export(failsAgain))},
		{name: "somebody else has started it", units: units{"t.timer": "Unit=a.service SubState=waiting"}, prepare: logs(failsAgain)},
		{name: "the time of the switch is unknown", files: tree{loaded: absent}, prepare: logs(failsAgain)},
	})
}
