package activate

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
	runCases(t, func(h *scripttest.Host, r Run) string {
		h.Stdin = "\n"
		h.Write(ourDir+"back.sh", "")
		return confirmScript(r)
	}, []scriptCase{
		{name: "all timers stop", before: files{theirDir + "back.sh": ""}, says: confirmed, after: files{ourDir + "decided": "-> confirmed", theirDir + "decided": "-> confirmed"}},
		{name: "but not that of a deploy which has the lock", run: func(r *Run) { r.Lock = "d1" }, before: files{theirDir + "back.sh": "", holdFile: "d2 boot 1045 0 who\n"},
			says: confirmed, after: files{ourDir + "decided": "-> confirmed", theirDir + "decided": absent}},
		{name: "nor one of steps", before: files{theirDir + "back.sh": "", theirDir + "actions": folder}, says: confirmed, after: files{theirDir + "decided": absent}},
		{name: "a second login", before: files{ourDir + "decided": "-> confirmed"}, systemctl: mountHangs, says: confirmed},
		{name: "too late", before: with(rollsBack, files{ourDir + "decided": "-> back"}), says: lines{"back\n"}, omits: lines{"taken"}, after: files{ourDir + "decided": "-> back"}},
		{name: "another machine", run: func(r *Run) { r.BootID = "other" }, status: 1, after: undecided},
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

func TestEndScript(t *testing.T) {
	const killed = "SERVICE_RESULT=timeout EXIT_CODE=killed EXIT_STATUS=TERM; set -- " + ourDir
	runCases(t, only(func(Run) string { return Scripts.Program("end.sh", nil).String() }), []scriptCase{
		{name: "a time limit", prelude: killed + " test", before: files{ourDir + "test.sh": ""}, systemctl: lines{"*list-jobs", "echo 1 a start running; echo 2 b start waiting"},
			after: files{ourDir + "test.result": "service-result timeout\nexit-code killed\nexit-status TERM\nended-at 1000\n", ourDir + "test.jobs": "job start a\n"}},
		{name: "a run that never began", prelude: killed + " boot", after: files{ourDir + "boot.result": absent}},
		{name: "a killed timer starts again", prelude: killed + " back", before: files{ourDir + "back.sh": ""}, after: files{ourDir + "back.result": absent}},
		{name: "a timer ends", prelude: killed + " back; EXIT_CODE=exited", before: files{ourDir + "back.sh": ""}, contains: files{ourDir + "back.result": "exited"}},
	})
}

func TestAcceptScript(t *testing.T) {
	rebooted := files{rebootNote: "x " + oldSystem + "\n", currentSystem: "-> " + newSystem}
	runCases(t, only(acceptScript), []scriptCase{
		{name: "our note", before: files{"/run/deploy-ssh/activated": "d1\n", baselineNote: "n"}, after: files{baselineNote: absent, acceptedNote: "n"}},
		{name: "a later deploy's", before: files{"/run/deploy-ssh/activated": "d2\n", baselineNote: "n"}, after: files{baselineNote: "n"}},
		{name: "an unproven system would boot again", before: rebooted, after: rebooted},
		{name: "it is the accepted one", before: with(rebooted, files{oldSystem + "/specialisation/a": "-> " + newSystem}), after: files{rebootNote: absent}},
		{name: "it is no longer the default", before: with(rebooted, files{profile: "-> " + newSystem}), after: files{rebootNote: absent}},
	})
}

func TestRejectScript(t *testing.T) {
	runCases(t, only(func(r Run) string { return rejectScript(r, lines{"a", "b"}) }), []scriptCase{
		{name: "after a reboot", run: recorded, before: files{"/run/deploy-ssh": absent}, after: files{baselineNote: oldSystem + " " + newSystem + "\na\nb\n", historyFile: "test 1 {}\n"}},
		{name: "the host boots that system", before: files{profile: "-> " + newSystem}, after: files{rebootNote: oldSystem + " " + newSystem + "\na\nb\n"}},
		{name: "it boots another one", after: files{rebootNote: absent}},
		{name: "a later activation's note stays", before: files{baselineNote: "n"}, after: files{baselineNote: "n"}},
		{name: "without the lock", prelude: ousted, status: 75},
	})
}

func TestForgetScript(t *testing.T) {
	undone := files{"/run/deploy-ssh/activated": "d1\n", baselineNote: "n", ourDir + "back.result": ""}
	runCases(t, only(func(r Run) string { return forgetScript(r.ID) }), []scriptCase{
		{name: "an undone deploy", before: undone, after: files{baselineNote: absent, ourDir: absent}},
		{name: "its timer still runs", before: with(undone, files{ourDir + "back.result": absent}), after: files{baselineNote: "n"}},
		{name: "another activation has begun", before: with(undone, files{"/run/deploy-ssh/activated": "d2\n"}), after: files{baselineNote: "n"}},
		{name: "a run has the lock", prelude: "exec 7>>/run/deploy-ssh/lock; flock 7", before: undone, after: undone},
	})
}

// These scripts are too short for a table each, so they are the cases' preludes.
func TestShortScripts(t *testing.T) {
	r := Run{ID: "d1", Toplevel: newSystem, Old: oldSystem, Change: "{}"}
	reboot, trial := RebootRequest(r, lines{"a"}, false).Text, RebootRequest(r, nil, true).Text
	rebooted := Scripts.Program("rebooted.sh", nil).String()
	runCases(t, only(func(Run) string { return "" }), []scriptCase{
		{name: "a reboot", prelude: "hold_id=d1; hold_through_reboot() { did hold; }\n" + reboot, actions: lines{"hold", "reboot"},
			after: files{rebootNote: oldSystem + " " + newSystem + "\na\n", historyFile: absent}},
		{name: "no reboot without the lock", prelude: ousted + reboot, status: 75},
		{name: "a trial boot", prelude: trial, actions: lines{"reboot"}, after: files{historyFile: "trial 1 {}\n"},
			before:   files{"/nix/var/deploy-ssh-trial": "grub /boot/grub\n", "/boot/grub/grub.cfg": "", "/boot/grub/deploy-ssh-trial/entry": "x\n"},
			contains: files{"/boot/grub/grubenv": "next_entry=deploy-ssh-trial\n"}},
		{name: "no reboot if the trial can't be armed", prelude: trial, status: 1},
		{name: "a boot was seen", prelude: rebooted, before: files{rebootNote: "n"}, after: files{rebootNote: absent}},
		{name: "by a deploy without the lock", prelude: ousted + rebooted, status: 75},
		{name: "a login has worked", prelude: reachedScript(r, true), before: files{ourDir + "cut-off": "-> x", ourDir + "refused": "-> x"},
			after: files{ourDir + "cut-off": absent, ourDir + "refused": absent, ourDir + "reached": "-> yes", ourDir + "decided": absent}},
		{name: "a login has failed", prelude: reachedScript(r, false), after: files{ourDir + "refused": "-> it accepted no new login", ourDir + "reached": absent}},
		{name: "a preview", prelude: previewScript(newSystem), onSwitch: "echo would >&2; exit 3", actions: lines{"new dry-activate"}, says: lines{"would\n\nended with 3\n"}},
		{name: "everybody can read the history", prelude: "umask 077\n" + keptScript("{}") + "stat -c %a " + historyFile, before: files{profile: "-> system-12-link"},
			says: lines{"644"}, after: files{historyFile: "kept 12 {}\n"}},
	})
}

func TestDismissScript(t *testing.T) {
	runCases(t, only(dismissScript), []scriptCase{
		{name: "a unit waits", prelude: "mkfifo " + ourDir + "boot.wake", before: files{ourDir + "boot.early": "x"}, after: files{ourDir + "boot.early": absent}},
		{name: "none does", after: files{ourDir + "boot.wake": absent}},
	})
}

func TestNoLoginScript(t *testing.T) {
	const keys = "/etc/ssh/authorized_keys.d/root"
	noted := "chmod 600 " + keys + "; stat -c '%u:%g %f %n' " + keys + " >" + ourDir + "before.files; "
	hasKeys := files{keys: "key"}
	runCases(t, only(func(r Run) string { return NoLoginScript(r.ID) }), []scriptCase{
		{name: "nothing has changed", before: hasKeys, prelude: noted, omits: lines{keys, "nologin"}},
		{name: "logins are forbidden", before: files{"/run/nologin": ""}, says: lines{"/run/nologin exists"}},
		{name: "the keys are gone", before: hasKeys, prelude: noted + "rm " + keys, says: lines{keys + " is gone"}},
		{name: "others may write them", before: hasKeys, prelude: noted + "chmod 666 " + keys, says: lines{keys + " no longer has owner", "mode 0600"}},
	})
}
