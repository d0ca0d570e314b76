package probe

import (
	"fmt"
	"testing"
)

// quietJournal has no entry about a.service but a failure at this second, or none for 0. The answers come before its own.
func quietJournal(failedAt int, answers ...string) func(*machine) {
	failure := ":"
	if failedAt > 0 {
		failure = fmt.Sprintf(`printf '__MONOTONIC_TIMESTAMP=%d000000\nUNIT=a.service\nMESSAGE_ID=d9b3\nINVOCATION_ID=bad\n\n'`, failedAt)
	}
	return func(h *machine) {
		withJournal("")(h)
		h.Answer("journalctl", append(answers, "--sync", ":", "*--priority=4..7*", "echo a line", "*-o export *", failure,
			"*MESSAGE_ID=d9b3* -o cat *", "echo a.service")...)
	}
}

const endedAt900 = "InactiveEnterTimestampMonotonic=900000100 "

func TestExitsOfQuietServices(t *testing.T) {
	const (
		restarts = endedAt900 + "Restart=always LogLevelMax=5 NRestarts=2 StateChangeTimestampMonotonic=20000000 "
		ranLong  = "x y\na.service LoadState=loaded ActiveState=active SubState=running InvocationID=old\n"
		ranShort = "x y\na.service LoadState=loaded ActiveState=active SubState=running Type=simple InvocationID=old\n"
	)
	is := func(more string) units { return units{"a.service": restarts + more} }
	check(t, "restarts.sh", example{units: is(""), prepare: quietJournal(0), call: "clean_exits a.service"}, []example{
		{name: "a worker", want: "a.service worker"},
		{name: "it has not crashed", call: "say_crashed failed a.service"},
		{name: "the switch found it in a short run", files: tree{baseline: ranShort}, want: "a.service worker"},
		{name: "it failed earlier", prepare: quietJournal(897), want: "a.service worker"},
		{name: "its last run has failed", prepare: quietJournal(900)},
		{name: "which is a crash", prepare: quietJournal(900), call: "restarts", want: "restarting a.service"},
		{name: "only a failure restarts it", units: is("Restart=on-failure")},
		{name: "its failures are dropped too", units: is("LogLevelMax=3")},
		{name: "the journal keeps no warnings", prepare: quietJournal(0, "*--priority=*", ":")},
		{name: "the journal doesn't answer", prepare: quietJournal(0, "*--boot*", "exit 1")},
		{name: "a daemon exits once", files: tree{baseline: ranLong}, units: is("NRestarts=1"), want: "a.service exited"},
		{name: "it keeps exiting", files: tree{baseline: ranLong}, want: "a.service exiting"},
		{name: "also after its deploy", files: tree{"/run/deploy-ssh/accepted": ranLong}, want: "a.service exiting"},
		{name: "its runs are long", files: tree{baseline: ranLong}, units: is("StateChangeTimestampMonotonic=900000000"), want: "a.service exited"},
	})
}

func TestQuietJobsThatRunAgain(t *testing.T) {
	job := units{"t.timer": "Unit=a.service", "a.service": endedAt900 + "ActiveState=activating SubState=start"}
	check(t, "failures.sh", example{files: tree{"/run/systemd/systemd-units-load": ""}, units: job, prepare: quietJournal(900), call: "failed_units"}, []example{
		{name: "its last run has failed", want: "a.service"},
		{name: "a later run has worked", prepare: quietJournal(890)},
		{name: "the failed run began before the switch", files: tree{baseline: "x y\na.service InvocationID=bad\n"}},
		{name: "it has failed before the switch", prepare: quietJournal(900, "*--reverse*", ":")},
	})
}

func TestQuietUnitsThatStartedAfterAll(t *testing.T) {
	is := func(more string) units { return units{"a.service": "InactiveExitTimestampMonotonic=950000000 " + more} }
	const started = "started a.service"
	run := tree{"/run/test.began": "", "/run/test.before": "800000\n"}
	checkUnits(t, "started.sh", example{files: run, units: is(""), prepare: quietJournal(900), call: "say_events /run/test.began a.service"}, []example{
		{name: "its second start works", want: started},
		{name: "it has failed again", units: is(failed)},
		{name: "its failure was only reset", units: is(inactive), prepare: quietJournal(951)},
		{name: "its last start came before the switch", files: tree{"/run/test.before": "960000\n"}},
		{name: "the journal doesn't answer", prepare: quietJournal(0, "*--boot*", "exit 1")},
	})
}
