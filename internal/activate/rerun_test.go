package activate

import (
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestFailedJobsRunAgain(t *testing.T) {
	const systems = oldSystem + " " + newSystem + "\n"
	hasFailed := lines{
		"--all --property=* show *", scripttest.Print("Id=app.service", "LoadState=loaded", "ActiveState=failed"),
		"-q is-active -- cert.service", ":", "-q is-active -- app.timer", ":",
	}
	and := func(more ...string) lines { return slices.Concat(more, hasFailed) }
	wanted, timed := and("-P WantedBy*", "echo cert.service"), and("-P *TriggeredBy*", "echo app.timer")
	running := and("-P TriggeredBy *", "echo app.timer", "-P SubState *", "echo start", "-P ActiveState show -- *", "echo activating")
	leftFailed := files{theirDir + "left-failed": "app.service\n"}
	newSecret := files{theirDir + "left-failed": "app.service\n", "/run/deploy-ssh-secrets/.old/units": "app.service 1\n"}
	excused := func(line string) func(*Run) {
		return func(r *Run) { r.Blameless = []string{"my-app.service", line} }
	}
	waits := lines{"new test", "--wait start app.service"}
	switches, reruns := lines{"new test"}, lines{"new test", "start app.service"}
	runCases(t, func(h *scripttest.Host, r Run) string {
		h.Put(files{baselineNote: systems, newSystem + unitFiles + "app.service": "x"})
		return runOf(Test)(h, r)
	}, []scriptCase{
		{name: "an active service wants it", systemctl: wanted, actions: reruns},
		{name: "beside an old failure", systemctl: wanted, onSwitch: "activate; exit 4", status: 4, actions: reruns},
		{name: "a timer's job has failed a deploy", systemctl: timed, before: leftFailed, actions: reruns},
		{name: "the deployer excuses it", systemctl: timed, before: leftFailed, run: excused("app.service"), actions: switches},
		{name: "it is as in the last good system", systemctl: timed, before: leftFailed, run: excused("app.service " + oldSystem), actions: switches},
		{name: "but has got a new secret", systemctl: timed, before: newSecret, run: excused("app.service " + oldSystem), actions: reruns},
		{name: "it is only as in another system", systemctl: timed, before: leftFailed, run: excused("app.service " + newSystem), actions: reruns},
		{name: "it runs again, and works", systemctl: running, before: leftFailed, actions: waits},
		{name: "that run fails too", systemctl: append(lines{"*start *", "exit 1"}, running...), before: leftFailed, actions: append(waits, waits[1])},
		{name: "that run takes long", systemctl: append(lines{"*start *", "exit 124"}, running...), before: leftFailed, actions: waits},
		{name: "a daemon is no job", systemctl: append(lines{"-P TriggeredBy *", ":"}, running...), before: leftFailed, actions: switches},
		{name: "it runs, and has failed no deploy", systemctl: running, actions: switches},
		{name: "it has failed later", systemctl: timed, actions: switches},
		{name: "nothing wants it", systemctl: hasFailed, actions: switches},
		{name: "only a stopped service does", systemctl: and("-P WantedBy*", "echo other.service"), actions: switches},
		{name: "the switch has run it", systemctl: append(lines{"-P InactiveExit*", "echo 1001000000"}, wanted...), actions: switches},
		{name: "the new system lacks it", systemctl: wanted, before: files{newSystem + unitFiles + "app.service": absent}, actions: switches},
		{name: "it had failed before", systemctl: wanted, before: files{baselineNote: systems + "app.service\n"}, actions: switches},
		{name: "no deploy has failed", systemctl: wanted, before: files{baselineNote: absent}, actions: switches},
		{name: "a rollback", systemctl: wanted, run: func(r *Run) { r.Rollback = true }, actions: switches},
		{name: "back to the last good system", systemctl: wanted, before: files{baselineNote: newSystem + " " + oldSystem + "\n"}, actions: switches},
		{name: "the switch is refused", systemctl: wanted, onSwitch: "exit 100", status: 100, actions: switches},
	})
}
