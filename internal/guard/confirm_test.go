package guard

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
)

func TestConfirmScript(t *testing.T) {
	undecided := files{ourDir + "decided": absent}
	mountHangs := lines{"*list-jobs *", "echo 1 local-fs.target start waiting"}
	rollsBack := files{theirDir + "back.sh": "", theirDir + "test.result": "", theirDir + "decided": "-> back",
		theirDir + "test.toplevel": oldSystem + "\n", theirDir + "back.toplevel": newSystem + "\n"}
	confirmed := lines{"confirmed\n"}
	runCases(t, func(h *scripttest.Host, g Guard) string {
		h.Stdin = "\n"
		h.Write(ourDir+"back.sh", "")
		return ConfirmScript(g.ID, scripttest.BootID, "d1")
	}, []scriptCase{
		{name: "all timers stop", before: files{theirDir + "back.sh": ""}, says: confirmed, after: files{ourDir + "decided": "-> confirmed", theirDir + "decided": "-> confirmed"}},
		{name: "but not that of a deploy which has the lock", before: files{theirDir + "back.sh": "", holdFile: "d2 boot 1045 0 who\n"},
			says: confirmed, after: files{ourDir + "decided": "-> confirmed", theirDir + "decided": absent}},
		{name: "nor one of steps", before: files{theirDir + "back.sh": "", theirDir + "actions": folder}, says: confirmed, after: files{theirDir + "decided": absent}},
		{name: "a second login", before: files{ourDir + "decided": "-> confirmed"}, systemctl: mountHangs, says: confirmed},
		{name: "too late", before: with(rollsBack, files{ourDir + "decided": "-> back"}), says: lines{"back\n"}, omits: lines{"taken"}, after: files{ourDir + "decided": "-> back"}},
		{name: "another machine", before: files{"/proc/sys/kernel/random/boot_id": "other\n"}, status: 1, after: undecided},
		{name: "the deployer hears nothing", prelude: "exec 3</dev/null", says: lines{"unheard"}, after: undecided},
		{name: "a mount hangs", systemctl: mountHangs, status: 1, after: undecided},
		{name: "after a good activation", before: files{ourDir + "test.good": ""}, systemctl: mountHangs, says: confirmed},
		{name: "emergency mode", systemctl: lines{"-q is-active emergency.target", ":"}, status: 1, after: undecided},
		{name: "another activation still runs", before: files{theirDir + "back.sh": ""}, systemctl: lines{"*d2-test.service", ":"}, after: files{theirDir + "decided": absent}},
		{name: "an earlier timer rolls back", before: rollsBack, says: lines{"taken-back"}},
		{name: "it has ended", before: with(rollsBack, files{theirDir + "back.result": ""}), says: confirmed},
		{name: "it was stopped", before: rollsBack, systemctl: lines{"*d2-back.service", "echo inactive"}, says: confirmed},
		{name: "it spares a third system", before: with(rollsBack, files{currentSystem: "-> " + thirdSystem}), says: confirmed},
	})
}

func TestForgetScript(t *testing.T) {
	undone := files{"/run/deploy-ssh/activated": "d1\n", baselineNote: "n", ourDir + "back.result": ""}
	runCases(t, only(func(g Guard) string { return ForgetScript(g.ID) }), []scriptCase{
		{name: "an undone deploy", before: undone, after: files{baselineNote: absent, ourDir: absent}},
		{name: "its timer still runs", before: with(undone, files{ourDir + "back.result": absent}), after: files{baselineNote: "n"}},
		{name: "another activation has begun", before: with(undone, files{"/run/deploy-ssh/activated": "d2\n"}), after: files{baselineNote: "n"}},
		{name: "a run has the lock", prelude: "exec 7>>/run/deploy-ssh/lock; flock 7", before: undone, after: undone},
	})
}

func TestAnswerAboutALogin(t *testing.T) {
	runCases(t, only(func(Guard) string { return "" }), []scriptCase{
		{name: "a login has worked", prelude: ReachedScript("d1", true), before: files{ourDir + "cut-off": "-> x", ourDir + "refused": "-> x"},
			after: files{ourDir + "cut-off": absent, ourDir + "refused": absent, ourDir + "reached": "-> yes", ourDir + "decided": absent}},
		{name: "a login has failed", prelude: ReachedScript("d1", false), after: files{ourDir + "refused": "-> it accepted no new login", ourDir + "reached": absent}},
	})
}
