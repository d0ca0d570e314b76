package verdict

import (
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// goodActivation has taken a host from "old" to "new".
func goodActivation() Activated {
	a := Activated{Wanted: "new", Before: "old", Baseline: Since(onOld()), After: onOld(), Seen: true, Switch: ended("0")}
	a.After.Running, a.Switch.Reached = "new", "new"
	return a
}

func TestHowAnActivationEnds(t *testing.T) {
	ends := func(s Switch, running string) func(*Activated) {
		return func(a *Activated) { a.Switch, a.After.Running = s, running }
	}
	inhibited, checked, startList := Messages{Inhibited: true}, Messages{Check: "disk"}, []string{"start-list"}
	check(t, goodActivation, func(a Activated) string { return describe(Activation(a)) }, []situation[Activated]{
		{"all is well", nil, "switched:  [] []"},
		{"its unit has been cleaned up", func(a *Activated) { a.Switch.Gone = true }, "switched:"},
		{"it outlives its time limit", ends(Switch{StillRunning: true}, "new"), "timed-out:"},
		{"it may not have got far yet", ends(Switch{}, "old"), "unknown:"},
		{"a retry finds the lock taken", func(a *Activated) { a.Before, a.Switch.LockHeld = "new", true }, "locked:"},
		{"an earlier deploy's timer undoes it", func(a *Activated) { a.TakenBack, a.After.Running = true, "old" }, "superseded: an earlier deploy"},
		{"that timer had fired before it", func(a *Activated) { a.TakenBack = true }, "switched:"},

		// "Refused" promises that nothing was activated, so words in the log are not enough.
		{"an inhibitor, but the host has switched", ends(ended("1", inhibited), "new"), "partial:"},
		{"a failed check, but the host has switched", ends(ended("1", checked), "new"), "partial:"},
		{"an inhibitor, but the script has run", ends(ended("2", inhibited), "old"), "activation-failed:"},
		{"a failed check, but the script has run", ends(ended("2", checked), "old"), "activation-failed:"},
		{"a retry is refused", func(a *Activated) { a.Before, a.Switch = "new", ended("1", checked) }, "refused:"},
		{"a signal's number is no exit code", ends(killed("4"), "new"), "partial: switch-to-configuration was killed"},

		{"work is left, and a unit has failed", func(a *Activated) { a.After.Lists, a.After.FailedUnits = startList, app }, "partial:"},
		{"work is left behind an old failure", func(a *Activated) {
			a.Switch, a.Baseline.Failed, a.After.FailedUnits, a.After.Lists = ended("4"), app, app, startList
		}, "partial:"},
		{"a new failure explains exit code 4", func(a *Activated) { a.Switch, a.After.FailedUnits = ended("4"), app }, "degraded: failed units: app.service [] [app.service]"},
		{"a unit that was down fails to start again", func(a *Activated) {
			a.Switch, a.Damage.Before = ended("4", Messages{RefusedJobs: []string{"Failed to start app.service"}}), app
		}, "switched:"},
		{"the host is still booting", func(a *Activated) { a.Damage.Booting = app }, "switched:  [" + Unbooted + "app.service]"},
		{"which doesn't explain exit code 4", func(a *Activated) { a.Switch, a.Damage.Booting = ended("4"), app }, "degraded:"},
	})
}

func TestOnlySomeRefusalsCallForAReboot(t *testing.T) {
	for name, tt := range map[string]struct {
		s    Switch
		want bool
	}{
		"another init interface":             {ended("100"), true},
		"an inhibitor":                       {ended("1", Messages{Inhibited: true}), true},
		"an inhibitor, which is a check too": {ended("1", Messages{Inhibited: true, Check: "switchInhibitors"}), true},
		"the user's own check":               {ended("1", Messages{Check: "disk"}), false},
	} {
		d := Activation(Activated{Wanted: "new", Before: "old", Baseline: Since(onOld()), After: onOld(), Seen: true, Switch: tt.s})
		if d.Verdict != Refused || (d.Cause.Kind == cause.NeedsReboot) != tt.want {
			t.Errorf("%s: %+v", name, d)
		}
	}
}

func TestEachKindOfDamageCountsUnlessIgnored(t *testing.T) {
	for _, damage := range []Damage{{Stopped: app}, {Unstarted: app}, {Unreloaded: app}, {Ended: app}, {Deaf: app}, {Waiting: app}} {
		a := goodActivation()
		a.Damage = damage
		// A unit that only waits is not to blame.
		if d := Activation(a); d.Verdict != Degraded || slices.Equal(d.Units, app) != (damage.Waiting == nil) {
			t.Errorf("%+v: %s", damage, describe(d))
		}
		a.Blame.Ignore = isApp
		if d := Activation(a); d.Verdict != Switched {
			t.Errorf("%+v, ignored: %s", damage, describe(d))
		}
	}
}

func TestActivationDuringABoot(t *testing.T) {
	snippets := []string{"setupSecrets"}
	check(t, goodActivation, func(a Activated) string { return describe(Reboot(a)) }, []situation[Activated]{
		{"all is well", nil, "switched:  [] []"},
		{"the journal has been rotated", func(a *Activated) { a.After.BootLog.Missing = true }, "switched:  [the host's journal lacks"},
		{"a snippet fails", func(a *Activated) { a.After.BootLog.Snippets = snippets }, "degraded: after the reboot into the new system: activation snippets failed"},
		{"and so does a unit", func(a *Activated) { a.After.BootLog.Snippets, a.After.FailedUnits = snippets, app }, "setupSecrets; failed units: app.service"},
		{"and systemd hangs", func(a *Activated) { a.After.BootLog.Snippets, a.After.UnitsUnread = snippets, "timed out" }, "unknown:"},
	})
}

func TestNotesOnAHostThatIsSetToBootTheNewSystem(t *testing.T) {
	staged := func() host.Host { return systems("old", "new", host.GRUB, "new") }
	check(t, staged, func(h host.Host) string { return RebootNote(h, "new", "the new system") }, []situation[host.Host]{
		{"it has booted it", func(h *host.Host) { h.Running, h.Booted = "new", "new" }, "already booted"},
		{"it has only switched to it", func(h *host.Host) { h.Running = "new" }, ""},
		{"it has left it since the boot", func(h *host.Host) { h.Booted = "new" }, "starts the new system"},
		{"the loader starts another one", func(h *host.Host) { h.Running, h.Booted, h.Generation, h.BootEntry = "new", "new", 7, "theirs" }, "starts theirs"},
	})
	check(t, staged, func(h host.Host) string { return strings.Join(RefusedNotes(h, "new"), "") }, []situation[host.Host]{
		{"it runs the old one", nil, "already points at the refused system"},
		{"it runs a specialisation of it", func(h *host.Host) { runsGUI(h, "new") }, ""},
	})
}
