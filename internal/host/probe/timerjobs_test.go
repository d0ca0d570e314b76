package probe

import (
	"slices"
	"strings"
	"testing"
)

func TestJobsThatHaveFailedAndRunAgain(t *testing.T) {
	// A story is what systemd has logged since it loaded the units, 1800 s ago.
	logs := func(story string) func(*machine) {
		entries := strings.SplitAfter(journalOf(story), "\n\n")
		slices.Reverse(entries)
		return withJournal(strings.Join(entries, ""))
	}
	const loaded, running = "/run/systemd/systemd-units-load", "ActiveState=activating SubState=start"
	const failsAgain = "1700 start 13 fail start"
	check(t, "failures.sh", example{files: tree{loaded: ""}, units: units{"t.timer": "Unit=a.service", "a.service": running}, call: "failed_units"}, []example{
		{name: "its last run has failed", prepare: logs(failsAgain), want: "a.service"},
		{name: "after a look", prepare: logs(failsAgain), call: script("steady.sh", nil) + "look recent; failed_units", want: "a.service"},
		{name: "after a look at all units", prepare: logs(failsAgain), call: script("steady.sh", nil) + "look all; failed_units", want: "a.service"},
		{name: "a oneshot is only ever starting", want: "a.service", prepare: withJournal(
			"UNIT=a.service\nINVOCATION_ID=2\nMESSAGE_ID=7d49\n\nINVOCATION_ID=1\nMESSAGE_ID=d9b3\n__REALTIME_TIMESTAMP=1990000000\n\nINVOCATION_ID=1\nMESSAGE_ID=7d49\n")},
		{name: "a long run has failed", prepare: logs("start 1700 fail start"), want: "a.service"},
		{name: "it has failed before the switch", prepare: logs("1700 start")},
		{name: "the failed run began before the switch", prepare: logs("1700 fail start")},
		{name: "a later run has worked", prepare: logs("1700 start fail start end start")},
		{name: "systemd has restarted it", prepare: logs("1700 start fail restart start")},
		{name: "it has been running for long since", prepare: logs("start fail start")},
		{name: "somebody else has started it", units: units{"t.timer": "Unit=a.service SubState=waiting"}, prepare: logs(failsAgain)},
		{name: "the time of the switch is unknown", files: tree{loaded: absent}, prepare: logs(failsAgain)},
	})
}
