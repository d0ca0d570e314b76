package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

const (
	oldSystem = "/nix/store/old"
	wanted    = "/nix/store/new"
)

// systems is a host with these systems; without a loader its boot entry can't be read.
func systems(running, profile, loader, entry string) host.Host {
	h := host.Host{Loader: loader}
	h.Running, h.Profile, h.BootEntry = running, profile, entry
	return h
}

// container is a host whose container manager starts the profile's system.
func container(running, profile string) host.Host {
	h := systems(running, profile, "", "")
	h.Container = "lxc"
	return h
}

// aHost runs and boots a system.
func aHost(running string, change ...func(*host.Host)) host.Host {
	h := systems(running, oldSystem, "systemd-boot", oldSystem)
	h.BootID, h.Booted, h.Generation = "boot-1", oldSystem, 1
	for _, c := range change {
		c(&h)
	}
	return h
}

func failed(units ...string) func(*host.Host)    { return func(h *host.Host) { h.FailedUnits = units } }
func leftLists(names ...string) func(*host.Host) { return func(h *host.Host) { h.Lists = names } }
func rebooted(h *host.Host)                      { h.BootID = "boot-2" }

// ended is a run that ended by itself.
func ended(status string, words ...Messages) Switch {
	s := Switch{Unit: "u.service", Ended: true, ServiceResult: "success", ExitCode: "exited", ExitStatus: status, Tries: 1}
	for _, w := range words {
		s.Messages = w
	}
	return s
}

func killed(signal string) Switch {
	return Switch{Unit: "u.service", Ended: true, ServiceResult: "success", ExitCode: "killed", ExitStatus: signal}
}

func TestActivation(t *testing.T) {
	for _, tt := range []struct {
		name   string
		before host.Host
		s      Switch
		after  host.Host
		unseen bool
		ignore func(string) bool
		want   Verdict
		reason string
	}{
		{name: "done", before: aHost(oldSystem), s: ended("0"), after: aHost(wanted), want: Switched},
		{name: "done again", before: aHost(wanted, leftLists("start-list")), s: ended("0"), after: aHost(wanted), want: Switched},
		{name: "0 without activate", before: aHost(oldSystem), s: ended("0"), after: aHost(oldSystem), want: ActivationFailed, reason: "exit code 0, and the host runs " + oldSystem},
		{name: "0 but no system at all", before: aHost(oldSystem), s: ended("0"), after: aHost(""), want: ActivationFailed, reason: "no system"},
		{name: "0 and work left", before: aHost(oldSystem), s: ended("0"), after: aHost(wanted, leftLists("start-list")), want: Partial, reason: "start-list"},
		{name: "0 and a unit dies later", before: aHost(oldSystem), s: ended("0"), after: aHost(wanted, failed("late.service")), want: Degraded, reason: "late.service"},
		{name: "0 with a unit that had failed before", before: aHost(oldSystem, failed("old.service")), s: ended("0"), after: aHost(wanted, failed("old.service")), want: Switched},

		{name: "4 names a new unit", before: aHost(oldSystem), s: ended("4", Messages{FailedUnits: []string{"nginx.service"}}), after: aHost(wanted, failed("nginx.service")), want: Degraded, reason: "nginx.service"},
		{name: "4 for a unit that recovered", before: aHost(oldSystem), s: ended("4", Messages{FailedUnits: []string{"nginx.service"}}), after: aHost(wanted), want: Degraded, reason: "failed during the switch: nginx.service"},
		{name: "4 explained by an old failure", before: aHost(oldSystem, failed("old.service")), s: ended("4", Messages{FailedUnits: []string{"old.service"}, RefusedJobs: []string{"Failed to start old.service"}}), after: aHost(wanted, failed("old.service")), want: Switched},
		{name: "4 explained by nothing", before: aHost(oldSystem), s: ended("4"), after: aHost(wanted), want: Degraded, reason: "nothing on the host explains it"},
		{name: "4 for a user", before: aHost(oldSystem), s: ended("4", Messages{UserActivation: []string{"alice"}}), after: aHost(wanted), want: Degraded, reason: "alice"},
		{name: "4 for a refused job", before: aHost(oldSystem), s: ended("4", Messages{RefusedJobs: []string{"Failed to reload x.service"}}), after: aHost(wanted), want: Degraded, reason: "Failed to reload x.service"},
		{name: "4 not moved", before: aHost(oldSystem), s: ended("4"), after: aHost(oldSystem), want: ActivationFailed, reason: "exit code 4"},

		{name: "4 for an ignored unit", before: aHost(oldSystem), s: ended("4", Messages{FailedUnits: []string{"flaky.service"}, RefusedJobs: []string{"Failed to start flaky.service"}}), after: aHost(wanted, failed("flaky.service")), ignore: func(u string) bool { return u == "flaky.service" }, want: Switched},
		{name: "0 with an ignored unit and another", before: aHost(oldSystem), s: ended("0"), after: aHost(wanted, failed("flaky.service", "nginx.service")), ignore: func(u string) bool { return u == "flaky.service" }, want: Degraded, reason: "failed units: nginx.service"},
		{name: "0 but units can't be listed", before: aHost(oldSystem), s: ended("0"), after: aHost(wanted, func(h *host.Host) { h.UnitsUnread = "no answer" }), want: Unknown, reason: "no answer"},
		{name: "another switch came between", before: aHost(oldSystem), s: ended("0"), after: aHost("/nix/store/third"), want: Superseded, reason: "/nix/store/third"},
		{name: "limit while waiting for the lock", before: aHost(oldSystem), s: Switch{Unit: "u", Ended: true, ServiceResult: "timeout", ExitCode: "killed", ExitStatus: "TERM", LockHeld: true, Holder: "pid 7 (x)"}, after: aHost(oldSystem), want: Locked, reason: "pid 7"},
		{name: "2 hidden behind a 4 that old failures explain", before: aHost(oldSystem, failed("old.service")), s: ended("4", Messages{ActivateFailed: true, FailedUnits: []string{"old.service"}, LastError: "Failed to run activate script"}), after: aHost(wanted, failed("old.service")), want: ActivationFailed, reason: "Failed to run activate script"},
		{name: "not started, another system runs", before: aHost(oldSystem), s: Switch{Superseded: true}, after: aHost("/nix/store/third"), want: Superseded, reason: "/nix/store/third"},
		{name: "lock held after a first try had activated", before: aHost(oldSystem), s: Switch{Unit: "u", Ended: true, ServiceResult: "success", ExitCode: "exited", ExitStatus: "75", LockHeld: true, Tries: 2}, after: aHost(wanted, leftLists("start-list")), want: Partial, reason: "lock"},
		{name: "2", before: aHost(oldSystem), s: ended("2", Messages{LastError: "Failed to run activate script"}), after: aHost(wanted), want: ActivationFailed, reason: "Failed to run activate script"},
		{name: "2 not moved", before: aHost(oldSystem), s: ended("2"), after: aHost(oldSystem), want: ActivationFailed},
		{name: "1 pre-switch check", before: aHost(oldSystem), s: ended("1", Messages{Check: "disk"}), after: aHost(oldSystem), want: Refused, reason: "disk"},
		{name: "1 inhibitor", before: aHost(oldSystem), s: ended("1", Messages{Inhibited: true, LastError: "dbus-implementation : dbus -> broker"}), after: aHost(oldSystem), want: Refused, reason: "dbus -> broker"},
		{name: "1 bus dead", before: aHost(oldSystem), s: ended("1", Messages{LastError: "Error: Failed to open dbus connection"}), after: aHost(oldSystem), want: ActivationFailed, reason: "dbus"},
		{name: "1 bus lost half-way", before: aHost(oldSystem), s: ended("1"), after: aHost(wanted, leftLists("start-list")), want: Partial, reason: "start-list"},
		{name: "100", before: aHost(oldSystem), s: ended("100"), after: aHost(oldSystem), want: Refused, reason: "reboot"},
		{name: "100 moved all the same", before: aHost(oldSystem), s: ended("100"), after: aHost(wanted), want: Partial},
		{name: "11 is the lock", before: aHost(oldSystem), s: Switch{Unit: "u", Ended: true, ServiceResult: "success", ExitCode: "exited", ExitStatus: "75", LockHeld: true, Holder: "pid 7 (sleep)", Tries: 60}, after: aHost(oldSystem), want: Locked, reason: "pid 7 (sleep) (tried 60 times)"},
		{name: "11 is logind", before: aHost(oldSystem), s: ended("11", Messages{LastError: "Unable to list users with logind: x"}), after: aHost(wanted, leftLists("start-list")), want: Partial, reason: "logind"},
		{name: "101 half-way", before: aHost(oldSystem), s: ended("101"), after: aHost(wanted, leftLists("start-list")), want: Partial},
		{name: "101 before", before: aHost(oldSystem), s: ended("101"), after: aHost(oldSystem), want: ActivationFailed},
		{name: "switched back by somebody", before: aHost(oldSystem), s: Switch{Unit: "u", Ended: true, ServiceResult: "success", ExitCode: "exited", ExitStatus: "0", Reached: wanted}, after: aHost(oldSystem), want: Superseded, reason: "since then somebody has switched the host to"},
		{name: "126", before: aHost(oldSystem), s: ended("126"), after: aHost(oldSystem), want: ActivationFailed, reason: "126"},
		{name: "127 moved", before: aHost(oldSystem), s: ended("127"), after: aHost(wanted), want: Partial},
		{name: "137 moved", before: aHost(oldSystem), s: ended("137"), after: aHost(wanted), want: Partial},
		{name: "255 is no connection error", before: aHost(oldSystem), s: ended("255"), after: aHost(oldSystem), want: ActivationFailed, reason: "exit code 255"},
		{name: "killed before", before: aHost(oldSystem), s: killed("KILL"), after: aHost(oldSystem), want: ActivationFailed, reason: "signal KILL"},
		{name: "killed half-way", before: aHost(oldSystem), s: killed("KILL"), after: aHost(wanted, leftLists("start-list")), want: Partial, reason: "signal KILL"},
		{name: "stopped looks like success to systemd", before: aHost(oldSystem), s: killed("TERM"), after: aHost(wanted), want: Partial, reason: "signal TERM"},

		{name: "not scheduled", before: aHost(oldSystem), s: Switch{NotScheduled: "Failed to start transient service unit"}, after: aHost(oldSystem), want: Unscheduled, reason: "transient"},
		{name: "unseen", before: aHost(oldSystem), s: Switch{Unit: "u.service"}, unseen: true, want: Unknown, reason: "u.service"},
		{name: "unseen after a good end", before: aHost(oldSystem), s: ended("0"), unseen: true, want: Unknown},
		{name: "no result", before: aHost(oldSystem), s: Switch{Unit: "u.service"}, after: aHost(wanted), want: Unknown, reason: "left no result"},
		{name: "gone without a result, not moved", before: aHost(oldSystem), s: Switch{Unit: "u.service", Gone: true, Journal: "switching to x"}, after: aHost(oldSystem), want: ActivationFailed, reason: "switching to x"},
		{name: "gone without a result, moved", before: aHost(oldSystem), s: Switch{Unit: "u.service", Gone: true}, after: aHost(wanted), want: Partial, reason: "u.service"},
		{name: "rebooted into the old one", before: aHost(oldSystem), s: Switch{Unit: "u.service"}, after: aHost(oldSystem, rebooted), want: Rebooted},
		{name: "rebooted into the new one", before: aHost(oldSystem), s: Switch{Unit: "u.service"}, after: aHost(wanted, rebooted), want: Unknown},
		{name: "run time limit", before: aHost(oldSystem), s: Switch{Unit: "u.service", Ended: true, ServiceResult: "timeout", ExitCode: "killed", ExitStatus: "TERM"}, after: aHost(wanted), want: TimedOut, reason: "u.service"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := Activation(Activated{Wanted: wanted, Before: tt.before.Running, Baseline: Since(tt.before), Switch: tt.s, After: tt.after, Seen: !tt.unseen, Blame: Blame{Ignore: tt.ignore}})
			if got.Verdict != tt.want || !strings.Contains(got.Reason.Whole(), tt.reason) {
				t.Errorf("Activation = %s (%s), want %s with %q", got.Verdict, got.Reason.Whole(), tt.want, tt.reason)
			}
			if got.Verdict.Good() && (tt.after.Running != wanted || tt.unseen) {
				t.Errorf("false success: %+v", tt.after)
			}
		})
	}
}

// Whatever a switch and a host show, a good verdict needs the wanted system
// running, nothing left to do, no newly failed unit and an end that was read.
func TestActivationNeverFalselyGood(t *testing.T) {
	runs := []Switch{{Unit: "u"}, {Unit: "u", Gone: true}, {NotScheduled: "x"}, killed("KILL"), {Unit: "u", StillRunning: true},
		{Unit: "u", Ended: true, LockHeld: true, ExitCode: "exited", ExitStatus: "75"}}
	for _, status := range []string{"0", "1", "2", "4", "11", "100", "101", "126", "127", "137", "255", "", "x"} {
		runs = append(runs, ended(status))
	}
	for _, s := range runs {
		for _, running := range []string{oldSystem, wanted, ""} {
			for _, left := range [][]string{nil, {"start-list"}} {
				for _, units := range [][]string{nil, {"a.service"}} {
					for _, boot := range []string{"boot-1", "boot-2"} {
						for _, seen := range []bool{true, false} {
							after := aHost(running, leftLists(left...), failed(units...))
							after.BootID = boot
							got := Activation(Activated{Wanted: wanted, Before: oldSystem, Baseline: Since(aHost(oldSystem)), Switch: s, After: after, Seen: seen})
							want := seen && s.Ended && s.ExitStatus == "0" && running == wanted && left == nil && units == nil && boot == "boot-1"
							if got.Verdict.Good() != want {
								t.Errorf("Activation(%+v, %+v, seen %v) = %s", s, after, seen, got.Verdict)
							}
							if !got.Verdict.Good() && got.Reason == nil {
								t.Errorf("Activation(%+v, %+v, seen %v) = %s without a reason", s, after, seen, got.Verdict)
							}
						}
					}
				}
			}
		}
	}
}

func TestFinalization(t *testing.T) {
	good := aHost(wanted)
	good.Profile, good.BootEntry, good.Generation = wanted, wanted, 2
	with := func(change func(*host.Host)) host.Host { h := good; change(&h); return h }
	for _, tt := range []struct {
		name    string
		profile string
		s       Switch
		after   host.Host
		unseen  bool
		want    Verdict
		reason  string
		notes   int
	}{
		{name: "done", s: ended("0"), after: good, want: Switched},
		{name: "profile not set", profile: "cannot create symlink", after: aHost(wanted), want: Unfinalized, reason: "cannot create"},
		{name: "not scheduled", s: Switch{NotScheduled: "no"}, after: aHost(wanted), want: Unfinalized, reason: "no"},
		{name: "unseen", s: ended("0"), unseen: true, want: Unknown},
		{name: "loader failed", s: ended("1", Messages{LastError: "Failed to install bootloader"}), after: with(func(h *host.Host) { h.BootEntry = oldSystem }), want: Unfinalized, reason: "Failed to install bootloader"},
		{name: "loader failed after the entry", s: ended("1"), after: good, want: Unfinalized, notes: 1},
		{name: "0 without an entry", s: ended("0"), after: with(func(h *host.Host) { h.BootEntry = oldSystem }), want: Unfinalized, reason: "boots " + oldSystem},
		{name: "0 and passed over", s: ended("0"), after: with(func(h *host.Host) { h.BootEntry, h.SpentEntry = oldSystem, "/boot/x+0-3.conf" }), want: Unfinalized, reason: "skips /boot/x+0-3.conf"},
		{name: "0 with a loader that names none", s: ended("0"), after: with(func(h *host.Host) { h.BootEntry = "" }), want: Unfinalized, reason: "no system"},
		{name: "profile moved back", s: ended("0"), after: with(func(h *host.Host) { h.Profile = oldSystem }), want: Superseded, reason: "profile"},
		{name: "lock", s: Switch{Ended: true, LockHeld: true, Tries: 3, Holder: "pid 3 (x)"}, after: aHost(wanted), want: Unfinalized, reason: "pid 3"},
		{name: "still running", s: Switch{Unit: "b.service", StillRunning: true}, after: aHost(wanted), want: Unfinalized, reason: "b.service"},
		{name: "left no result", s: Switch{Unit: "b.service"}, after: good, want: Unfinalized, reason: "b.service", notes: 1},
		{name: "killed", s: killed("KILL"), after: good, want: Unfinalized, reason: "KILL", notes: 1},
		{name: "unknown loader", s: ended("0"), after: with(func(h *host.Host) { h.Loader, h.BootEntry = "", "" }), want: Switched, notes: 1},
		{name: "container", s: ended("0"), after: with(func(h *host.Host) { h.Loader, h.BootEntry, h.Container = "", "", "lxc" }), want: Switched},
		{name: "another system meanwhile", s: ended("0"), after: with(func(h *host.Host) { h.Running = oldSystem }), want: Superseded, reason: oldSystem},
		{name: "rebooted into the old system", s: Switch{Unit: "b.service"}, after: with(func(h *host.Host) { h.BootID, h.Running, h.BootEntry = "boot-2", oldSystem, oldSystem }), want: Rebooted, reason: oldSystem},
		{name: "rebooted into the new system", s: Switch{Unit: "b.service"}, after: with(func(h *host.Host) { h.BootID = "boot-2" }), want: Switched, notes: 1},
		{name: "rebooted into the new system, boots the old one", s: Switch{Unit: "b.service"}, after: with(func(h *host.Host) { h.BootID, h.BootEntry = "boot-2", oldSystem }), want: Rebooted},
		{name: "not started, another system runs", s: Switch{Superseded: true}, after: with(func(h *host.Host) { h.Profile = oldSystem }), want: Superseded},
	} {
		t.Run(tt.name, func(t *testing.T) {
			before := aHost(wanted)
			got := Finalization(wanted, before, tt.profile, tt.s, tt.after, !tt.unseen)
			if got.Verdict != tt.want || !strings.Contains(got.Reason.Whole(), tt.reason) || len(got.Notes) != tt.notes {
				t.Errorf("Finalization = %+v, want %s with %q and %d notes", got, tt.want, tt.reason, tt.notes)
			}
		})
	}
}

func TestNewFailures(t *testing.T) {
	activated := aHost(wanted, failed("old.service"))
	finalized := aHost(wanted, failed("ignored.service", "late.service", "old.service", "user@1000.service"))
	got := Blame{Ignore: func(unit string) bool { return unit == "ignored.service" }}.Failures(Since(activated), finalized)
	if want := []string{"late.service"}; !slices.Equal(got, want) {
		t.Errorf("Failures = %q, want %q", got, want)
	}
}

func TestExitCode(t *testing.T) {
	for _, tt := range []struct {
		verdicts    []Verdict
		interrupted bool
		want        int
	}{
		{nil, false, 0},
		{[]Verdict{Unchanged, Switched}, false, 0},
		{[]Verdict{Switched, Unreachable}, false, 1},
		{[]Verdict{Degraded}, false, 4},
		{[]Verdict{Degraded, Unknown}, false, 3},
		{[]Verdict{Degraded, Unknown, Locked}, false, 1},
		{[]Verdict{Unknown, Switched}, false, 3},
		{[]Verdict{NotStarted}, false, 1},
		{[]Verdict{Switched, NotStarted}, true, 130},
		{[]Verdict{Switched}, true, 130},
	} {
		var codes []int
		for _, v := range tt.verdicts {
			codes = append(codes, v.ExitCode())
		}
		if got := ExitCode(codes, tt.interrupted); got != tt.want {
			t.Errorf("ExitCode(%v, %v) = %d, want %d", tt.verdicts, tt.interrupted, got, tt.want)
		}
	}
}

// Each row is whole, and only a good verdict may need no next step.
func TestTable(t *testing.T) {
	var seen []Verdict
	for _, row := range Table() {
		if slices.Contains(seen, row.Verdict) {
			t.Errorf("%s stands twice", row.Verdict)
		}
		seen = append(seen, row.Verdict)
		if row.Meaning == "" || row.Class == "" || row.HostChanged == "" || row.Next == "" && row.Class != Good {
			t.Errorf("row %+v has a gap", row)
		}
		if row.Class == Open && row.HostChanged != Maybe {
			t.Errorf("%s is open, but knows whether the host changed", row.Verdict)
		}
		code := row.Verdict.ExitCode()
		if (code == 0) != (row.Verdict.Good() || row.Verdict == Skipped) {
			t.Errorf("%s alone gives exit code %d", row.Verdict, code)
		}
	}
}

func TestRefusedNotes(t *testing.T) {
	for profile, want := range map[string]int{"old": 0, "new": 1} {
		if got := RefusedNotes(systems("old", profile, "grub", "old"), "new"); len(got) != want {
			t.Errorf("with the %s profile the notes are %q", profile, got)
		}
	}
}

func TestRebootNote(t *testing.T) {
	failedTry := func(boots string) host.Host {
		h := systems("broken", boots, "grub", boots)
		h.Generation, h.Unproven = 2, &host.Activation{Before: "old", Systems: []string{"broken"}}
		return h
	}
	for _, tt := range []struct {
		name string
		host host.Host
		want string
	}{
		{"boots what runs", systems("old", "old", "grub", "old"), ""},
		{"boots the new system", systems("old", "new", "grub", "new"), "starts the new system"},
		{"boots a third", systems("old", "third", "grub", "third"), "starts third,"},
		{"runs the wanted system, which was never made to boot", systems("new", "old", "grub", "old"), "returns to old"},
		{"after a failed try of another system", failedTry("old"), "a reboot returns to generation 2"},
		{"after a failed try, with a generation that never ran", failedTry("third"), "a reboot starts generation 2, not"},
		{"the entry was not made", systems("old", "new", "grub", "old"), ""},
		{"a loader that can't be read", systems("old", "new", "", ""), ""},
		{"a container", container("old", "new"), "starts the new system"},
		{"a container with a third", container("old", "third"), "starts third,"},
		{"no profile", systems("old", "", "grub", "old"), ""},
	} {
		if got := RebootNote(tt.host, "new", "the new system"); (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: RebootNote = %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestDryRun(t *testing.T) {
	for _, tt := range []struct {
		s    Switch
		seen bool
		want Verdict
	}{
		{ended("0"), true, Staged}, {ended("1"), true, Refused}, {ended("100"), true, Refused}, {ended("0"), false, Unknown},
		{Switch{NotScheduled: "no"}, true, Unscheduled}, {Switch{Ended: true, LockHeld: true}, true, Locked}, {Switch{}, true, Unknown}, {killed("KILL"), true, Refused},
	} {
		if got := DryRun(tt.s, tt.seen).Verdict; got != tt.want {
			t.Errorf("DryRun(%+v, %v) = %s, want %s", tt.s, tt.seen, got, tt.want)
		}
	}
}

func TestExitCodeOfAStatus(t *testing.T) {
	for other, want := range map[int]int{0: 5, 4: 4, 3: 3, 1: 1, 99: 1} {
		if got := ExitCode([]int{other, ExitDrift}, false); got != want {
			t.Errorf("an outdated host beside one with exit code %d: got %d, want %d", other, got, want)
		}
	}
}

func TestOnlyFourVerdictsAreGood(t *testing.T) {
	var good []Verdict
	for _, row := range Table() {
		if row.Verdict.Good() {
			good = append(good, row.Verdict)
		}
	}
	if !slices.Equal(good, []Verdict{Unchanged, Updated, Switched, Staged}) {
		t.Errorf("got %v", good)
	}
}
