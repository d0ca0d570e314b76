package activate

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
)

func resultWith(status string) string { return "service-result success\nexit-status " + status + "\n" }

func starting(again bool) func(*scripttest.Host, Run) string {
	return func(h *scripttest.Host, r Run) string {
		h.StandIn("systemd-run", switchtest.SystemdRun)
		return startScript(r, again)
	}
}

func withTimer(r *Run) { r.Confirm = time.Minute }

func TestStart(t *testing.T) {
	const signals = "SIGHUP SIGINT SIGKILL SIGTERM SIGPIPE SIGABRT SIGSEGV"
	accepts := func(r *Run) { r.Action, r.Accepts = Boot, true }
	runCases(t, starting(false), []scriptCase{
		{name: "the guard of the steps has acted", run: func(r *Run) { r.Settles = "d2" }, before: files{theirDir + "decided": "-> back"},
			says: lines{"not-scheduled the steps"}, after: files{ourDir + "test.sh": absent}},
		{name: "the timer starts first", run: withTimer, prelude: locked + "hold_script=PRELUDE; trap 'stat -c mode=%a " + ourDir + " " + ourDir + "back.sh' EXIT",
			before:  files{ourDir: absent, gcRoot + "d0": "-> " + oldSystem, baselineNote: "", "/run/systemd/units/invocation:app.service": "-> x"},
			tools:   tools{oldSystem + "/sw/bin/sh": ""},
			actions: lines{"hold", "start back.sh", "start test.sh"}, says: lines{"unit deploy-ssh-d1-test.service\nended yes", "observed yes", "mode=700\nmode=600"},
			after: files{gcRoot + "d1": "-> " + newSystem, gcRoot + "d0": absent, baselineNote: "", ourDir + "test.claim": "-> 1000", ourDir + "decided": absent,
				ourDir + "test.toplevel": newSystem + "\n", ourDir + "back.toplevel": oldSystem + "\n", ourDir + "test.wake": "(special file)", ourDir + "test.result.new": "\n"},
			contains: files{ourDir + "network": "had_route=", ourDir + "services": "app.service", ourDir + "test.sh": "PRELUDE", ourDir + "back.sh": "confirm='60'",
				ourDir + "old-sh": oldSystem, ourDir + "test.end": "ended-at",
				"/run/test.sh": "StandardOutput=append:" + ourDir + "test.log -p StandardError=append:" + ourDir + "test.log " +
					"-p DefaultDependencies=no -p IgnoreOnIsolate=yes -p Conflicts=shutdown.target -p Before=shutdown.target -p SuccessExitStatus= 1 2 ",
				"/run/back.sh": " 255 " + signals + " -p RestartForceExitStatus=" + signals + " -p RestartSec=1 -p OOMPolicy=continue -p IgnoreSIGPIPE=no " +
					"-p ExecStopPost=" + oldSystem + "/sw/bin/sh " + ourDir + "old-sh " + ourDir + "back.end /run/deploy-ssh/d1 back -- " + oldSystem}},
		{name: "the written programs run", run: func(r *Run) { r.Action = DryActivate }, onSwitch: "echo would restart; exit 3",
			tools: tools{"systemd-run": `cd ` + ourDir + `; sh sh dry-activate.sh >>dry-activate.log
EXIT_STATUS=$? EXIT_CODE=exited SERVICE_RESULT=success sh sh dry-activate.end "$PWD" dry-activate`},
			actions: lines{"new dry-activate"}, says: lines{"log 14\nwould restart\n", "exit-status 3\n"}, after: files{gcRoot + "d1": absent}},
		{name: "the boot entry's unit starts early", run: func(r *Run) { r.Entry, r.Base, r.Limit = true, thirdSystem, time.Minute },
			actions: lines{"start test.sh", "start boot.early"}, contains: files{"/run/test.sh": "RuntimeMaxSec=60 -p ExecStopPost=/bin/sh", ourDir + "boot.early": "name='boot'"},
			after: files{ourDir + "boot.sh": absent, ourDir + "boot.toplevel": thirdSystem + "\n", gcRoot + "d1": "-> " + thirdSystem}},
		{name: "or fails to", run: func(r *Run) { r.Entry = true }, prelude: "export REFUSE=boot.early", actions: lines{"start test.sh", "start boot.early"},
			omits: lines{"not-scheduled"}, after: files{ourDir + "boot.early": absent, ourDir + "boot.refused": absent}},
		{name: "an early unit begins", run: accepts, before: files{ourDir + "boot.early": "x", ourDir + "boot.result": resultWith("0"), baselineNote: "n"},
			says: lines{"unit deploy-ssh-d1-boot.service\nended yes"}, after: files{ourDir + "boot.sh": "x", acceptedNote: "n"}},
		{name: "none waits", run: accepts, before: files{baselineNote: "n", currentSystem: "-> " + thirdSystem}, actions: lines{"start boot.sh"}, after: files{acceptedNote: "n"}},
		{name: "no switch without its timer", run: withTimer, prelude: "export REFUSE=back.sh", actions: lines{"start back.sh"}, says: lines{"not-scheduled no bus\nobservation"},
			after: files{ourDir + "test.sh": absent, ourDir + "back.sh": absent, ourDir + "test.refused": "not-scheduled no bus\n"}},
		{name: "no timer without its switch", run: withTimer, prelude: "export REFUSE=test.sh", actions: lines{"start back.sh", "start test.sh"},
			after: files{ourDir + "decided": "-> confirmed", ourDir + "test.refused": "not-scheduled no bus\n"}},
		{name: "only systemd's answer is lost", prelude: "export REFUSE=test.sh", systemctl: lines{"-P ActiveState *", "echo active"},
			at: map[int]string{1: ": >" + ourDir + "test.result"}, takes: 1, actions: lines{"start test.sh"}, says: lines{"ended yes"}},
		{name: "a file can't be written", before: files{ourDir + "test.end": folder}, says: lines{"not-scheduled"}, after: files{ourDir + "test.sh": absent}},
		{name: "the system was collected", run: withTimer, before: files{newSystem + "/bin": absent}, says: lines{"collected yes"},
			after: files{ourDir + "test.claim": absent, ourDir + "test.sh": absent, ourDir + "back.sh": absent}},
		{name: "the host has rebooted", run: func(r *Run) { r.BootID = "earlier" }, says: lines{"observed yes"}},
		{name: "without the lock", prelude: ousted, status: 75},
	})
}

func TestStartAgain(t *testing.T) {
	claimed := files{ourDir + "test.claim": "-> 990", ourDir + "test.log": "", currentSystem: "-> " + newSystem}
	runCases(t, starting(true), []scriptCase{
		{name: "the first session never came", takes: 6, actions: lines{"start test.sh"}},
		{name: "and somebody has switched", before: files{currentSystem: "-> " + thirdSystem}, takes: 6, says: lines{"superseded yes"}},
		{name: "it has started the run", prelude: ousted, before: with(claimed, files{ourDir + "test.result": resultWith("0")}), says: lines{"unit deploy-ssh", "ended yes"}},
		{name: "it was refused", before: with(claimed, files{ourDir + "test.refused": "not-scheduled why\n"}), says: lines{"not-scheduled why\nobservation"}},
	})
}

func TestFollowActivation(t *testing.T) {
	ended := func(status string) files { return files{ourDir + "test.result": resultWith(status)} }
	settles := func(r *Run) { withTimer(r); r.Settle = 3 * time.Second }
	justStarted := lines{"--all --property=*", scripttest.Print("Id=app.service", "ActiveState=active", "Type=simple", "InvocationID=new", "StateChangeTimestampMonotonic=1000000000")}
	otherSwitch := with(ended("0"), files{"/proc/5000000/fd/3": "-> /run/nixos/switch-to-configuration.lock"})
	runCases(t, func(h *scripttest.Host, r Run) string {
		h.Put(files{ourDir + "test.log": "one\ntwo\n", currentSystem: "-> " + newSystem, baselineNote: oldSystem + " " + newSystem + "\napp.service ActiveState=active\n"})
		return followScript(r, 4)
	}, []scriptCase{
		{name: "a good end", before: ended("0"), says: lines{"log 4\ntwo\nended yes\n", "exit-status 0\nsteady yes\nobservation follows\n", "units-compared yes"},
			after: files{ourDir + "test.read": ""}},
		{name: "the login begins ahead of the end", before: files{ourDir + "test.good": ""}, takes: 1,
			at:   map[int]string{1: "echo more >>" + ourDir + "test.log; echo exit-status 0 >" + ourDir + "test.result"},
			says: lines{"steady yes\nlog 4\ntwo\nlog 5\nmore\nended yes\nexit-status 0\nobservation"}},
		{name: "with a timer it waits for services", run: settles, prelude: locked, systemctl: justStarted, takes: 3,
			before:  with(ended("4"), files{ourDir + "back.sh": "", theirDir + "back.sh": "", theirDir + "decided": "-> back"}),
			at:      map[int]string{1: "did due $(readlink " + ourDir + "login-due)"},
			actions: lines{"renew_hold 43", "due 1043", "renew_hold"}, says: lines{"exit-status 4\nsettling yes", "steady yes"},
			after: files{ourDir + "login-due": "-> 1003", theirDir + "login-due": absent, ourDir + "started": "app.service\n"}},
		{name: "a failed snippet", run: settles, before: ended("2"), says: lines{"settling yes"}, omits: lines{"steady"}},
		{name: "a failed switch", run: settles, omits: lines{"steady", "settling"}, actions: lines{"reset-failed deploy-ssh-d1-test.service"},
			before: files{ourDir + "test.result": "service-result timeout\nexit-status 1\n", ourDir + "test.why": "reached x\n", ourDir + "test.jobs": "job start a\n",
				ourDir + "test.locked": "ann\n", ourDir + "test.unloaded": "", ourDir + "test.tries": "2\n"},
			says: lines{"reached x\njob start a\nlocked ann\nunloaded yes\ntries 2\n"}},
		{name: "another system runs by now", before: with(ended("0"), files{currentSystem: "-> " + oldSystem}), omits: lines{"steady"}},
		{name: "another deploy's run", run: func(r *Run) { r.Attach = true }, before: ended("0"), says: lines{"steady yes"}, after: files{ourDir + "test.read": absent}},
		{name: "another switch ends", before: otherSwitch, at: map[int]string{2: "rm -r /proc/5000000"}, takes: 2, says: lines{"steady yes", "alive yes", "steady yes"}},
		{name: "or doesn't", before: otherSwitch, takes: 6},
		{name: "the unit is gone", prelude: locked, takes: 6, actions: lines{"renew_hold", "renew_hold", "renew_hold"}, says: lines{"\ngone "}, omits: lines{"steady"}},
		{name: "the host shuts down", run: func(r *Run) { r.Deadline = 8 * time.Second }, systemctl: lines{"is-system-running", "echo stopping"}, takes: 8},
		{name: "a long run", run: func(r *Run) { r.Deadline = 40 * time.Second }, prelude: "sleep() { command sleep 10; }", before: files{ourDir + "cut-off": "-> no route"},
			systemctl: lines{"-P ActiveState *", "echo active", "*list-jobs", "echo 1 a start running; echo 2 b start waiting"},
			takes:     40, says: lines{"alive yes\ncut-off no route\n", "waiting 30\njob start a\nstill-running yes\n"}},
		{name: "a reboot has removed the run", before: files{ourDir: absent}, says: lines{"observed yes"}, omits: lines{"unit deploy-ssh"}},
	})
}

func TestFollowRollback(t *testing.T) {
	runCases(t, only(func(r Run) string { return backScript(r, 0) }), []scriptCase{
		{name: "it has ended", before: files{ourDir + "back.result": resultWith("0")}, says: lines{"ended yes", "observed yes"}},
		{name: "the host has rebooted", before: files{ourDir: absent}, says: lines{"observed yes"}},
	})
}

func TestFollowBootEntry(t *testing.T) {
	const runs = "/run/deploy-ssh/"
	root := files{gcRoot + "d1": "-> " + newSystem}
	needed := files{
		runs + "unread/test.claim": "-> 1", runs + "unread/test.result": "ended-at 1400\n", gcRoot + "unread": "-> " + oldSystem,
		runs + "starting/test.claim": "-> 4999", runs + "running/test.claim": "-> 1", runs + "running-timer/back.sh": "",
		runs + "undone/back.result": "", runs + "undone/decided": "-> back", baselineNote: "",
		gcRoot + "copy/last": "-> " + oldSystem, gcRoot + "steps/recent": folder, "/run/deploy-ssh-copy.5000000.a": folder, "/proc/5000000": folder,
	}
	finished := files{
		runs + "read/test.claim": "-> 4999", runs + "read/test.read": "", gcRoot + "read": "-> " + oldSystem, gcRoot + "unknown": "-> " + oldSystem,
		runs + "refused/test.claim": "-> 4999", runs + "refused/test.refused": "", runs + "old/test.claim": "-> 1", runs + "old/test.result": "ended-at 1399\n",
		runs + "running-confirmed/back.sh": "", runs + "running-confirmed/decided": "-> confirmed",
		gcRoot + "copy/stale": folder, gcRoot + "steps/stale": folder, "/run/deploy-ssh-copy.5000001.a": folder,
	}
	removed := files{}
	for path := range finished {
		removed[path] = absent
	}
	runCases(t, func(h *scripttest.Host, r Run) string {
		r.Action = Boot
		h.Put(with(root, files{ourDir + "boot.log": "", ourDir + "boot.result": resultWith("0"), profile + "-1-link": "-> " + newSystem,
			ourDir + "boot.found": "running " + newSystem + "\nprofile " + newSystem + "\nobserved yes\n"}))
		return followScript(r, 0)
	}, []scriptCase{
		{name: "a good end", prelude: locked, before: files{gcRoot + "copy/last": "-> " + newSystem}, actions: lines{"end_hold"},
			says:  lines{"exit-status 0\nsince running " + oldSystem + "\nobservation follows\nrunning " + newSystem},
			after: files{gcRoot + "d1": absent, gcRoot + "copy/last": absent, ourDir + "boot.read": ""}},
		{name: "a failure", prelude: locked, before: files{ourDir + "boot.result": resultWith("1"), ourDir + "boot.found": "torn\n"}, omits: lines{"torn"}, after: root},
		{name: "the profile has moved", before: files{profile + "-1-link": "-> " + oldSystem}, says: lines{"since profile " + oldSystem}, after: root},
		{name: "a run of gc", run: func(r *Run) { r.LeavesRoots = true }, after: root},
		{name: "earlier deploys", prelude: "sleep 4000; touch -d '9 days ago' " + gcRoot + "*/stale; touch -d '6 days ago' " + gcRoot + "steps/recent", takes: 4000,
			systemctl: lines{"* deploy-ssh-running-*", "echo active"}, before: with(needed, finished), after: with(needed, removed)},
		{name: "an unfinished step", prelude: "touch -d '9 days ago' " + gcRoot + "steps/a", before: files{gcRoot + "steps/a": folder, "/nix/var/deploy-ssh/steps": folder},
			after: files{gcRoot + "steps/a": folder}},
	})
}
