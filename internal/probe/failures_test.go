package probe

import (
	"strings"
	"testing"
)

const (
	pausing = "ActiveState=activating SubState=auto-restart "
	// justStarted describes a service that has started at the host's first uptime.
	justStarted = "StateChangeTimestampMonotonic=1000000000 ExecMainStartTimestampMonotonic=1000000000 "
)

func TestFailedUnits(t *testing.T) {
	mixed := units{"a.service": "", "b.service": failed, "c.service": pausing + "Result=signal", "d.service": pausing, "e.service": inactive}
	check(t, "failures.sh", example{units: units{}, call: "failures | grep -v ^failure"}, []example{
		{name: "none", want: "units-read yes"},
		{name: "some", units: mixed, files: tree{"/run/systemd/transient/b.service": ""}, want: "units-read yes; failed b.service; failed c.service; transient b.service"},
		{name: "after a look", units: mixed, call: script("steady.sh", nil) + "look all; rm /bin/systemctl; failed_units", prepare: withJournal(""), want: "b.service; c.service"},
		{name: "no answer", prepare: withoutSystemd, want: "units-error no bus"},
	})
}

func TestExcusesForFailures(t *testing.T) {
	const (
		job      = failed + "TriggeredBy=a.timer InactiveExitTimestampMonotonic=61000000 "
		timer    = "SubState=waiting LastTriggerUSecMonotonic=1min,500ms "
		newUnits = "/nix/store/new/etc/systemd/system/"
		unknown  = inactive + "LoadState=not-found"
		onlyNew  = "timer-job a.service /nix/store/new"
	)
	noted := func(state string) tree { return tree{baseline: "x y\na.service " + state + "\n"} }
	checkUnits(t, "excuses.sh", example{
		files: merged(generations, tree{newUnits + "a.service": "/run/deploy-ssh-secrets/a", "/nix/store/old/etc/systemd/system/a.service": "/run/deploy-ssh-secrets/a"}),
		units: units{"a.service": job + "Requires=b.mount", "a.timer": timer},
		call:  "explain_failures a.service",
	}, []example{
		{name: "an unchanged job", want: onlyNew + "; timer-job a.service /nix/store/old"},
		{name: "a new drop-in", files: tree{newUnits + "a.service.d/x.conf": "x"}, want: onlyNew},
		{name: "a changed EnvironmentFile", want: onlyNew, files: tree{
			newUnits + "a.service": "EnvironmentFile=-/etc/a.env", "/nix/store/new/etc/a.env": "typo",
			"/nix/store/old/etc/systemd/system/a.service": "EnvironmentFile=-/etc/a.env", "/nix/store/old/etc/a.env": "right",
		}},
		{name: "a changed timer", files: tree{newUnits + "a.timer": "x"}, want: onlyNew},
		{name: "a changed dependency", files: tree{newUnits + "b.mount": "x"}, want: onlyNew},
		{name: "changed secrets", files: tree{"/run/deploy-ssh-secrets/.old": folder}},
		{name: "a changed secret elsewhere", files: tree{newUnits + "a.service": "x", "/run/deploy-ssh-secrets/.old/units": "a.service 1\n"}},
		{name: "wanted", units: units{"a.service": job + "WantedBy=a.target"}},
		{name: "an earlier run of the timer", files: noted("SubState=running InvocationID=first"), want: "earlier-job a.service"},
		{name: "an earlier oneshot", units: units{"a.service": failed + "Type=oneshot"}, files: noted("ActiveState=activating InvocationID=first"), want: "earlier-job a.service"},
		{name: "that of another unit", units: units{"a.service": failed + "Type=oneshot"}, files: tree{baseline: "x y\nba.service ActiveState=activating InvocationID=first\n"}},
		{name: "instances", units: units{"s.socket": "Accept=yes", "s@1.service": failed, "w.socket": "Accept=no", "w@1.service": failed},
			call: "explain_failures s@1.service w@1.service", want: "transient s@1.service"},
		{name: "vanished", files: tree{"/etc/systemd/system/ours.service": ""}, units: units{"gone.service": unknown, "ours.service": unknown},
			call: "explain_failures gone.service ours.service", want: "transient gone.service"},
	})
}

func TestCrashLoops(t *testing.T) {
	monotonic := func(story string) func(*machine) {
		return withJournal(strings.ReplaceAll(journalOf(story), "REALTIME", "MONOTONIC"), "a.service")
	}
	check(t, "restarts.sh", example{units: units{"a.service": "NRestarts=2", "b.service": ""}, call: "restarts"}, []example{
		{name: "a crash", prepare: withJournal(journalOf("start 2 fail restart start"), "a.service", "b.service", "a.service"), want: "restarting a.service"},
		{name: "a worker", prepare: withJournal(journalOf("start 2 again 2 again"), "a.service")},
		{name: "a daemon that keeps exiting", prepare: withJournal(journalOf("1700 again 2 again 2 again"), "a.service"), want: "restarting a.service"},
		{name: "not in the journal", files: tree{invocation + "a.service": "-> id"}, prepare: withJournal(""), call: "touch -h -d tomorrow " + invocation + "*; restarts", want: "restarting a.service"},
		{name: "its lives", prepare: monotonic("start 9 end start 2 fail restart 1 start 3 again"), call: `read_lives; echo "$lives"`, want: "a.service run4 2000 3000"},
	})
}

func TestHowLongServicesGet(t *testing.T) {
	const call = `toplevel=/nix/store/new; await_steady 5000 echo | grep -v alive; uptime; echo waited $((at - 1000000))`
	const crashed = justStarted + pausing + "Result=signal RestartUSec=20s"
	check(t, "steady.sh", example{files: generations, prepare: withJournal(""), call: call}, []example{
		{name: "ready", units: units{"a.service": justStarted + "Type=notify"}, want: "waited 0"},
		{name: "silent", units: units{"a.service": "StateChangeTimestampMonotonic=999050000"}, want: "waited 4050"},
		{name: "a retry works", units: units{"a.service": crashed, "b.service": justStarted}, want: "21 a.service due; 9 a.service restarted; waited 30000",
			prepare: func(h *machine) {
				h.SetUnitsAt(uptime+20, units{"a.service": "NRestarts=1 ExecMainStartTimestampMonotonic=1020000000"})
			}},
		{name: "it had failed before", files: tree{baseline: "x y\na.service\n"}, units: units{"a.service": crashed}, want: "waited 0"},
		{name: "never ready", units: units{"a.service": "NRestarts=1 ActiveState=activating SubState=start"}, call: strings.Replace(call, "5000 echo", "60000", 1), want: "waited 170000"},
		{name: "the host has switched again", files: tree{"/run/current-system": "-> /nix/store/old"}, units: units{"a.service": crashed}, want: "21 a.service due; waited 21000"},
		{name: "no awk", files: tree{"/bin/awk": absent}, want: "waited 5000"},
		{name: "signs of life", call: "rest 15000; rest 1; echo $rested", want: "alive yes; alive yes; alive yes; 15001"},
	})
}

func TestChangesOfUnits(t *testing.T) {
	note := tree{baseline: "/nix/store/old /nix/store/new\na.service ActiveState=active\nb.service ActiveState=active\n"}
	check(t, "units.sh", example{files: note, units: units{"b.service": ""}, prepare: withJournal(""), call: "unit_changes | grep -v -e ^failure -e ^noted | cut -d ' ' -f 1-3"}, []example{
		{name: "no note", files: tree{baseline: absent}},
		{name: "a note without states", files: tree{baseline: "x y\na.service\n"}},
		{name: "no answer", prepare: withoutSystemd, want: "states-error no bus"},
		{name: "no description", want: "states-error no bus", prepare: func(h *machine) {
			h.Answer("systemctl", "*list-units", "echo a.service loaded failed failed", "* show *", "echo no bus; exit 1")
		}},
		{name: "stopped", units: units{"a.service": inactive}, want: "unit a.service ActiveState=inactive; unit-before a.service ActiveState=active; units-compared yes"},
		{name: "a failed reload", units: units{"a.service": "ReloadResult=exit-code"}, want: "unit a.service ActiveState=active; unit-before a.service ActiveState=active; units-compared yes"},
		{name: "restarted just now", units: units{"a.service": justStarted + "NRestarts=1"}, want: "failed a.service; retried a.service ActiveState=active; units-compared yes"},
		{name: "recovered", units: units{"a.service": "NRestarts=1"}, want: "retried a.service ActiveState=active; units-compared yes"},
		{name: "a worker", units: units{"a.service": justStarted + pausing}, prepare: withJournal(journalOf("start 2 end")), want: "worker a.service; units-compared yes"},
		{name: "across a boot", files: tree{baseline: "x y\ninit.scope ActiveState=active\n"}, want: "across-boot yes; units-compared yes"},
		{name: "deaf sockets", files: tree{"/run/deploy-ssh/deaf": "a.socket first\nb.socket older\n"}, units: units{"a.socket": "", "b.socket": ""}, want: "deaf a.socket; units-compared yes"},
		{name: "named by the switch", files: tree{"/run/log": "warning: the following units failed: x.service, b.service\n"}, call: "log=/run/log; units | grep ^failure | cut -d ' ' -f 2", want: "b.service"},
		{name: "which have ended", files: tree{invocation + "linked": "-> id"}, units: units{"a": inactive, "b": failed, "c": "", "d": "ActiveState=deactivating"},
			call: "for unit in a b c d linked; do has_ended $unit && echo $unit; done", want: "a; b"},
		{name: "no answer is no end", prepare: withoutSystemd, call: "has_ended a && echo ended"},
	})
}
