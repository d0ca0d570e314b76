package probe

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

// journalOf turns a story into what journalctl exports. Its words are events, and numbers of seconds that pass.
// It begins with the half hour that clean_exits reads, and run0 is the run that began before that.
func journalOf(story string) string {
	ids := map[string]string{"start": "39f5", "end": "7ad2", "fail": "d9b3", "restart": "5eb0"}
	var journal strings.Builder
	at, run := 200, 0
	for word := range strings.FieldsSeq(strings.ReplaceAll(story, "again", "end restart start")) {
		if seconds, err := strconv.Atoi(word); err == nil {
			at += seconds
			continue
		}
		if word == "start" {
			run++
		}
		fmt.Fprintf(&journal, "__REALTIME_TIMESTAMP=%d000000\nUNIT=a.service\nMESSAGE_ID=%s\nINVOCATION_ID=run%d\n\n", at, ids[word], run)
	}
	return journal.String()
}

func TestWorkersAndDaemons(t *testing.T) {
	for _, tt := range []struct{ name, story, noted, want string }{
		{"a new worker", "start 2 again 2 again", "", "worker"},
		{"in its first pause", "start 2 end", "", "worker"},
		{"its first job is long", "start 25 again 1 again 1 again", "", "worker"},
		{"an old worker", "1 again 2 again 2 again", "", "worker"},
		{"a deploy restarts it", "start 9 end start 10 again 10 again", "run1", "worker"},
		{"its jobs vary", "20 again 300 again 400 end start 2 again 2 again", "", "worker"},
		{"it failed once", "start 1 fail restart start 2 again", "", "worker"},
		{"it fails now", "start 2 again 2 fail restart start", "", ""},
		{"somebody has started it since", "start 2 again 1 end start", "", ""},
		{"an idle runner gets long jobs", "1500 end start 60 again 90 again", "", "worker"},
		{"a daemon exits once", "1700 end start 2 again", "", "exited"},
		{"the activation found it running", "1700 end start 2 again", "run0", "exited-early"},
		{"the switch slows down a worker's last job", "start 1 again 1 again 4 end start 1 again 1 end", "", "worker"},
		{"a daemon had just recovered from a crash", "start 1 fail restart start 20 end start 1 again 1 end", "", "exiting"},
		{"a daemon had exited once, long ago", "start 1 again 600 end start 1 again 1 end", "", "exiting"},
		{"it keeps exiting", "1700 end start 2 again 2 end", "", "exiting"},
		{"without a restart by the deploy", "1700 again 2 again 2 again", "", "exiting"},
		{"the same, soon after its start", "start 60 again 2 again 2 again", "run1", "exiting"},
		{"in a second try after a rollback", "1600 end start 1 again 1 end start 2 end start 1 again 1 again", "", "exiting"},
		{"in a second try on the next day", "1 again 2 again 2 again", "yesterday", "exiting"},
		{"a worker on such a day", "1 again 2 again 2 again", "yesterday NRestarts=40", "worker"},
		{"no journal", "", "", ""},
	} {
		scripttest.Each(t, tt.name, func(t *testing.T, h *scripttest.Host) {
			h.StandIn("date", "echo 2000")
			h.SetUnits(units{"a.service": ""})
			h.StandIn("journalctl", scripttest.Print(journalOf(tt.story)))
			if tt.noted != "" {
				h.Write("/run/deploy-ssh/failed-before", "a.service SubState=running InvocationID="+tt.noted+"\n")
			}
			out := h.Output(unitFunctions + "\nclean_exits a.service")
			if got := strings.TrimSpace(strings.TrimPrefix(out, "a.service")); got != tt.want {
				t.Errorf("expected %q, got %q", tt.want, out)
			}
		})
	}
}

// With RestartSteps, the pauses between short runs soon exceed the minute for which we wait.
func TestLongPauseAfterACleanExit(t *testing.T) {
	daemon := withJournal(journalOf("1700 end start 1 again 1 end"))
	once := withJournal(journalOf("1700 end start 1 end"))
	wasRunning := tree{baseline: "x y\na.service SubState=running InvocationID=run0\n"}
	check(t, "steady.sh", example{units: units{"a.service": justStarted + pausing + "NRestarts=1 RestartUSecNext=2min"}, call: "look all; " + printFailing}, []example{
		{name: "a daemon that keeps exiting has failed", prepare: daemon, want: "a.service"},
		{name: "nobody waits for it", prepare: daemon, call: "await_steady 5000 echo"},
		{name: "one short run is enough", files: wasRunning, prepare: once, want: "a.service"},
		{name: "but not before a short pause", files: wasRunning, prepare: once, units: units{"a.service": justStarted + pausing + "NRestarts=1 RestartUSec=5s"},
			call: "look all; units | grep -v ^retried; say_crashed failed a.service", want: "worker a.service"},
		{name: "a worker that the switch found in its pause", prepare: withJournal(journalOf("start 60 end 100 start 1 end"))},
		{name: "a worker", prepare: withJournal(journalOf("start 1 again 1 end"))},
		{name: "a daemon that has ended after a long run", files: wasRunning, prepare: withJournal(journalOf("1700 end"))},
	})
}
