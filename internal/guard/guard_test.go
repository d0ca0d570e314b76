package guard

import (
	"cmp"
	"os"
	"os/exec"
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/scripttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/switchtest"
)

const (
	// While a switch back works, the host's clock stands still. Otherwise it would seem stuck on a slow machine.
	// It also stands while one that was killed dies.
	patientClock = `sleep() {
    if [ "$1" != 0.2 ]; then command sleep "$1"; elif [ -e "/run/hangs-$!" ] && [ $rollback_stuck = no ]; then command sleep 1; else "$REAL/sleep" 0.05; fi
}
`
	hangs = `: >"/run/hangs-$(readlink ` + ourDir + `back.began)"; exec "$REAL/sleep" 60`
	// diesSlowly lets a killed process live until the timer has seen it once more, as on a busy machine.
	diesSlowly = `kill() {
    if [ "$1" = -KILL ]; then doomed=$2; return; fi
    command kill "$@" || return
    [ "${doomed:-}" != "$2" ] || command kill -KILL "$2" || :
}`
)

// afterActivation prepares a host that has activated the new system, and returns its rollback timer, which waits for 4 seconds.
func afterActivation(h *scripttest.Host, g Guard) string {
	g.Confirm = cmp.Or(g.Confirm, 4*time.Second)
	g.Restore = "did restore; exit"
	h.Put(files{
		currentSystem: "-> " + newSystem, gcRoot + "d1": "-> " + newSystem,
		ourDir + "test.began": "-> 5000000", ourDir + "test.result": "", ourDir + "services": "",
	})
	h.StandIn(oldSystem+"/activate", "rm -f /run/emergency; ln -sfn "+oldSystem+" /run/current-system")
	h.StandIn("busctl", "")
	h.StandIn("ss", `[ "$1" != -Hnptx ] || echo 'u_str ESTAB 0 0 * 51 * 50'`)
	return switchtest.AsUnit(h, "back", patientClock+g.program().String())
}

var (
	switchesBack      = lines{"restore", "old test"}
	startsTargets     = lines{"old/activate old", "daemon-reload", "reset-failed", "start default.target", "start local-fs.target", "start sockets.target", "start timers.target", "start paths.target", "start multi-user.target"}
	startsBus         = lines{"start dbus.service", "start dbus.service systemd-logind.service", "old test"}
	activatesDirectly = slices.Concat(lines{"restore"}, startsTargets, startsBus)
)

// wholeTimer is afterActivation with the real sleep that patientClock needs.
func wholeTimer(t *testing.T) func(*scripttest.Host, Guard) string {
	sleep, err := exec.LookPath("sleep")
	if err != nil {
		t.Fatal(err)
	}
	return func(h *scripttest.Host, g Guard) string {
		h.Env = lines{"REAL=/run"}
		if err := os.Symlink(sleep, h.Path("/run/sleep")); err != nil {
			t.Error(err)
		}
		return afterActivation(h, g)
	}
}

func TestRollbackTimer(t *testing.T) {
	const (
		invocation = "/run/systemd/units/invocation:deploy-ssh-d1-test.service"
		confirms   = "ln -s confirmed " + ourDir + "decided"
		stopsRun   = "stop deploy-ssh-d1-test.service"
	)
	activating := files{ourDir + "test.result": absent, invocation: "-> x"}
	refused := with(activating, files{ourDir + "refused": "-> no login"})
	// The host has lost the address of its link, whose service has run before.
	offline := files{
		ourDir + "network":  "had_link=eth0 had_address=192.0.2.7 had_origin=static had_uplinks=' eth0:physical:static'",
		ourDir + "services": "invocation:dhcpcd.service\n", oldSystem + unitFiles + "dhcpcd.service": "x",
		"/boot/grub/grub.cfg": "set default=0\nmenuentry \"NixOS\" {\n  linux /k init=" + oldSystem + "/init\n}\n",
	}
	link := tools{"ip": `case $* in *link*) echo '<UP> link/ether' ;; *address*) [ ! -e /run/online ] || echo 2: eth0 inet 192.0.2.7/24 ;; esac`}
	hungJob := lines{"*list-jobs", "echo 7 app.service stop running", "--property=Job,*", "echo Job=7"}
	runCases(t, wholeTimer(t), []scriptCase{
		{name: "a login comes at the last moment", at: map[int]string{5: confirms}, takes: 5, after: files{gcRoot + "d1": "-> " + newSystem}},
		{name: "one comes while the timer reads the host", before: activating, systemctl: lines{"*list-jobs", confirms + " 2>/dev/null; :"}, takes: 2},
		{name: "a young activation is not read", run: func(g *Guard) { g.Stuck = time.Minute }, before: activating,
			systemctl: lines{"*list-jobs", confirms + " 2>/dev/null; :"}, takes: 10},
		{name: "but it is after 20 s, however long the timeout", run: func(g *Guard) { g.Stuck = time.Hour }, before: activating,
			systemctl: lines{"*list-jobs", confirms + " 2>/dev/null; :"}, takes: 20},
		{name: "none comes", takes: 5, actions: switchesBack, says: lines{"within 4 s"},
			after: files{currentSystem: "-> " + oldSystem, ourDir + "decided": "-> back", gcRoot + "d1": absent, rescueNote: absent}},
		{name: "a long time is kept exactly", run: func(g *Guard) { g.Confirm = 62 * time.Second }, takes: 63, actions: switchesBack},
		{name: "the time counts from the activation's end", before: activating, at: map[int]string{3: ": >" + ourDir + "test.result"}, takes: 7, actions: switchesBack},
		{name: "the activation has vanished", before: files{ourDir + "test.result": absent}, takes: 5, actions: switchesBack},
		{name: "a session waits for services", before: files{ourDir + "login-due": "-> 1006"}, takes: 10, actions: switchesBack},
		{name: "the timer restarts after its decision", before: files{ourDir + "decided": "-> back"}, takes: 1, actions: switchesBack},
		{name: "the record is removed", at: map[int]string{2: "rm -r " + ourDir}, takes: 2},
		{name: "nothing was activated", before: files{ourDir + "test.began": absent, currentSystem: "-> " + oldSystem},
			takes: 5, actions: lines{"restore"}, after: files{ourDir + "decided": "-> confirmed"}},
		{name: "and another system runs", before: files{ourDir + "test.began": absent}, takes: 5},
		{name: "somebody has switched meanwhile", before: files{currentSystem: "-> " + thirdSystem}, takes: 5, status: 76, after: files{gcRoot + "d1": "-> " + newSystem}},

		{name: "an idle activation on a reachable host goes on", before: activating, at: map[int]string{8: confirms}, takes: 8,
			after: files{ourDir + "cut-off": "-> it accepts no new login"}},
		{name: "one on a host that is cut off is stopped", run: func(g *Guard) { g.Stuck = 5 * time.Second }, before: refused, systemctl: hungJob,
			takes: 8, actions: lines{stopsRun, "restore", "stop app.service", "old test"}, after: files{ourDir + "cut-off": absent},
			contains: files{rescueNote: "run d1 " + oldSystem + "\nevent the host was cut off: no login\nstuck the switch had been idle for 5 s"}},
		{name: "a login starts that count again", before: refused, at: map[int]string{5: "ln -s yes " + ourDir + "reached", 9: confirms}, takes: 9,
			after: files{ourDir + "cut-off": "-> no login", ourDir + "reached": absent}},
		{name: "a run that waits for its turn is not stuck", before: with(refused, files{ourDir + "test.began": absent}), at: map[int]string{9: confirms}, takes: 9},
		{name: "a killed switch has left a job", run: func(g *Guard) { g.Confirm = 6 * time.Second }, before: files{"/run/nixos/start-list": "app.service\n"},
			systemctl: hungJob, takes: 7, actions: lines{"restore", "stop app.service", "old test"}},
		{name: "other jobs are left alone, and a unit may fail", systemctl: hungJob, onSwitch: "activate; exit 4", status: 4, takes: 5, actions: switchesBack},
		{name: "a snippet may fail", onSwitch: "activate; exit 2", status: 2, takes: 5, actions: switchesBack},
		{name: "the switch back fails", onSwitch: "[ $n != 1 ] || exit 1", takes: 5, actions: slices.Concat(switchesBack, activatesDirectly), says: lines{"exit code 1"}},
		{name: "it ends in emergency mode", onSwitch: "[ $n != 1 ] || : >/run/emergency", systemctl: lines{"-q is-active emergency.target", "[ -e /run/emergency ]"},
			takes: 5, actions: slices.Concat(switchesBack, activatesDirectly), contains: files{rescueNote: "emergency it left"}},
		{name: "it is stuck too", onSwitch: "[ $n != 1 ] || { ln -s no " + ourDir + "refused; " + hangs + "; }",
			takes: 10, actions: slices.Concat(switchesBack, activatesDirectly), says: lines{"stuck too"}, omits: lines{"exit code"}},
		{name: "and takes a while to die", prelude: diesSlowly, onSwitch: "[ $n != 1 ] || { ln -s no " + ourDir + "refused; " + hangs + "; }",
			takes: 10, actions: slices.Concat(switchesBack, activatesDirectly), says: lines{"stuck too"}},
		{name: "emergency mode comes just when the second try is given up", systemctl: lines{"-q is-active emergency.target", "[ -e /run/emergency ]"},
			onSwitch: "case $n in 1) exit 1 ;; 2) : >/run/emergency; " + hangs + " ;; esac", takes: 10,
			actions: slices.Concat(switchesBack, activatesDirectly, activatesDirectly), says: lines{"exit code 1", "stuck too", "left emergency mode"}, omits: lines{"reboot"}},

		{name: "the network returns by itself", before: offline, tools: link, at: map[int]string{6: ": >/run/online"}, takes: 6, actions: switchesBack},
		{name: "it returns after a restart", before: offline, tools: link, at: map[int]string{9: ": >/run/online"}, takes: 9, actions: append(switchesBack, "restart dhcpcd.service")},
		{name: "it stays down", before: offline, tools: link, takes: 310, says: lines{"still cut off: it had lost its address"}, contains: files{rescueNote: "\nrebooted "},
			actions: append(switchesBack, "restart dhcpcd.service", "--job-mode=replace-irreversibly start reboot.target")},
		{name: "the cable is out", before: offline, tools: tools{"ip": `[ "$2" != link ] || echo '2: eth0: <NO-CARRIER,UP>'`}, takes: 10, actions: switchesBack, says: lines{"did not reboot"}},
		{name: "no reboot without a note on disk", before: offline, tools: with(link, tools{"sync": "exit 1"}), takes: 10, actions: append(switchesBack, "restart dhcpcd.service")},
	})
}

func TestSwitchBack(t *testing.T) {
	const oldUnit, newUnit = oldSystem + unitFiles, newSystem + unitFiles
	keepsRoot := files{gcRoot + "d1": "-> " + newSystem}
	runCases(t, afterActivation, []scriptCase{
		{name: "no lock and no check can veto it", prelude: ousted + "set -- switch", onSwitch: `[ "$NIXOS_NO_CHECK" = 1 ] || exit 1`, actions: switchesBack,
			before: files{gcRoot + "copy/last": "-> " + newSystem, "/run/nixos/start-list": "emergency.target\n"},
			after:  files{gcRoot + "copy/last": absent, "/run/nixos/start-list": absent}},
		{name: "an unfinished step needs the new system", prelude: "set -- switch", before: files{"/nix/var/deploy-ssh/steps": folder}, actions: switchesBack, after: keepsRoot},
		{name: "so does its specialisation", prelude: "set -- switch", before: files{newSystem + "/specialisation/a": "-> " + oldSystem}, actions: switchesBack, after: keepsRoot},
		{name: "a retry only switches", prelude: "set -- direct", onSwitch: switchtest.MeetsLockOnce, takes: 1, actions: slices.Concat(activatesDirectly, switchesBack)},
		{name: "a file system check ends first", prelude: "set -- switch", at: map[int]string{10: ": >/run/checked"}, takes: 10, actions: activatesDirectly,
			systemctl: lines{"-q is-active sysinit.target", "exit 3", "*list-jobs", "[ -e /run/checked ] || echo 7 systemd-fsck@a.service restart running"}},
		{name: "changed units and mounts", prelude: "set -- direct",
			systemctl: lines{"*--type=service,socket*", "printf '%s.service\\n' same added stays reloads fixed restarts changed emergency; echo a.socket"},
			before: files{
				oldUnit + "same.service": "x", newUnit + "same.service": "x", newUnit + "added.service": "x", newUnit + "stays.service": "X-StopOnRemoval=false",
				oldUnit + "reloads.service": "X-ReloadIfChanged=true", oldUnit + "fixed.service": "X-RestartIfChanged=false",
				oldUnit + "restarts.service": "X-StopIfChanged=false", oldUnit + "changed.service": "x", oldUnit + "emergency.service": "x", oldUnit + "a.socket": "x",
				"/etc/fstab": "-> " + newSystem + "/etc/fstab", oldSystem + "/etc/fstab": "a /kept\nb /moved\n", newSystem + "/etc/fstab": "z /\na /kept\nc /moved\n# /no\n",
			},
			actions: slices.Concat(lines{"restore", "stop added.service", "stop changed.service", "stop /moved"}, startsTargets, startsBus),
			after: files{"/run/nixos/reload-list": "reloads.service\n", "/run/nixos/restart-list": "restarts.service\n",
				"/run/nixos/start-list": "changed.service\nmulti-user.target\n"}},
		{name: "services start again, but jobs don't", prelude: "set -- direct",
			before: files{
				ourDir + "services":     ":app.service\n:up.service\n:setup.service\n:job.service\n:backup.service\n:gone.service\n:user@1.service\n",
				oldUnit + "app.service": "x", oldUnit + "up.service": "x", "/run/systemd/units/invocation:up.service": "-> x", oldUnit + "user@.service": "x",
				oldUnit + "setup.service": "Type=oneshot RemainAfterExit=yes", oldUnit + "job.service": "Type=oneshot", oldUnit + "backup.service": "x", oldUnit + "backup.timer": "x",
			},
			actions: slices.Concat(lines{"restore"}, startsTargets, lines{"start app.service", "start setup.service"}, startsBus)},
	})
}

func TestWhyCutOff(t *testing.T) {
	const login = "had_peer=192.0.2.1 had_port=22"
	connections := func(states ...string) tools {
		return tools{"ss": `if [ "$1" = -Hltn ]; then echo ' *:22 '; else ` + scripttest.Print(states...) + "; fi"}
	}
	newFirewall := files{oldSystem + unitFiles + "firewall.service": "x", currentSystem: "-> " + newSystem}
	runCases(t, only(func(Guard) string { return rescueFunctions() + `echo "[$(why_cut_off)]"` }), []scriptCase{
		{name: "the firewall loads", systemctl: lines{"*list-jobs", "echo 7 firewall.service reload running"}, says: lines{"not finished loading"}},
		{name: "a stall under a new firewall", prelude: login, before: newFirewall, tools: connections(" rto:9 backoff:3"), says: lines{"stalled"}},
		{name: "under the same firewall", prelude: login, tools: connections(" rto:9 backoff:3"), says: lines{"[]"}},
		{name: "one connection works", prelude: login, before: newFirewall, tools: connections(" rto:9 backoff:3", " rto:9 backoff:2"), says: lines{"[]"}},
		{name: "no connection", prelude: login, before: newFirewall, tools: connections(), says: lines{"[]"}},
	})
}

func TestWhoWorksForASwitch(t *testing.T) {
	runCases(t, only(func(Guard) string { return rescueFunctions() + "processes_of 5000001 db.service | sort; helper_units" }), []scriptCase{
		{name: "processes", before: switchtest.Processes, says: lines{"5000001 1 15 1048579", "5000002 5000001", "5000003 1"}},
		{name: "helper units", before: files{ourDir + "services": "invocation:run-earlier\n"},
			systemctl: lines{"* wanted", "echo multi-user.target", "*list-units", scripttest.Print(
				"run-1 loaded active", "job loaded activating", "run-earlier loaded active", "wanted loaded activating", "daemon loaded active", "deploy-ssh-1 loaded activating")},
			says: lines{"run-1\njob\n"}, omits: lines{"earlier", "wanted", "daemon", "deploy-ssh"}},
	})
}

func TestStuckFileSystemJobsGoOn(t *testing.T) {
	runCases(t, only(func(Guard) string { return rescueFunctions() + "stop_jobs" }), []scriptCase{
		{name: "mkfs", systemctl: lines{"*list-jobs", "echo 1 app.service stop running; echo 2 systemd-makefs@a.service restart running"}},
	})
}
