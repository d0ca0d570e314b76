package activate

import "testing"

func TestEndScript(t *testing.T) {
	const killed = "SERVICE_RESULT=timeout EXIT_CODE=killed EXIT_STATUS=TERM; set -- " + ourDir
	runCases(t, only(func(Run) string { return Scripts.Program("switching/end.sh", nil).String() }), []scriptCase{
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
