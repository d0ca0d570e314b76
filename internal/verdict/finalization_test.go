package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// installation is a run of the boot loader's installer, and the host after it.
type installation struct {
	Switch
	after host.Host
	seen  bool
}

func goodInstallation() installation {
	return installation{ended("0"), systems("new", "new", host.GRUB, "new"), true}
}

func (i installation) finalize() string {
	return describe(Finalization("new", systems("new", "old", host.GRUB, "old"), "", i.Switch, i.after, i.seen))
}

func TestHowTheBootLoadersInstallerEnds(t *testing.T) {
	fails := func(m Messages, log ...message.Quote) func(*installation) {
		return func(i *installation) { i.ExitStatus, i.Messages, i.LastLines = "1", m, log }
	}
	check(t, goodInstallation, installation.finalize, []situation[installation]{
		{"all is well", nil, "switched:  []"},
		{"systemd doesn't start it", func(i *installation) { i.Switch = Switch{NotScheduled: "bus is down"} }, "unfinalized: bus is down"},
		{"it hangs", func(i *installation) { i.Ended, i.StillRunning = false, true }, "still runs"},
		{"contact is lost before it", func(i *installation) { i.seen, i.Unit = false, "" }, "boots the new system []"},
		{"contact is lost during it", func(i *installation) { i.seen = false }, "the unit is u.service"},
		{"a check fails", fails(Messages{Check: "disk"}), "unfinalized: pre-switch check failed: disk"},
		{"a check only complains", func(i *installation) { i.Messages.Check = "disk" }, "switched:"},
		{"/boot is full", fails(Messages{LoaderFailed: true}, "no space"), "unfinalized: the boot loader failed: no space\n"},
		{"the last line comes first", fails(Messages{LoaderFailed: true}, "copying", "no space"), "failed: no space\n  | copying\n"},
		{"it fails silently", fails(Messages{LoaderFailed: true}), "unfinalized: switch-to-configuration ended"},
		{"something else fails", fails(Messages{}, "syncing"), "unfinalized: switch-to-configuration ended"},
		{"it leaves the old default", func(i *installation) { i.after.BootEntry = "old" }, "boots old []"},
		{"a reboot with an unknown loader", func(i *installation) { i.after.BootID, i.after.Loader = "next", "" }, "rebooted:"},
		{"a reboot into an older entry", func(i *installation) { i.after.BootID, i.after.Running = "next", "old" }, "rebooted:"},
		{"a colleague switches afterwards", func(i *installation) { i.Since = []string{"running theirs"} }, "switched the host to theirs"},
		{"or sets the profile", func(i *installation) { i.Since = []string{"profile theirs"} }, "system profile to theirs"},
	})
}

func TestWarningNotToReboot(t *testing.T) {
	broken := func() installation { return installation{ended("1"), systems("new", "new", host.GRUB, ""), true} }
	warns := func(i installation) string { return fmt.Sprint(strings.Contains(i.finalize(), "don't reboot")) }
	check(t, broken, warns, []situation[installation]{
		{"the default entry is broken", nil, "true"},
		{"the old entry is intact", func(i *installation) { i.after.BootEntry = "old" }, "false"},
		{"a container needs none", func(i *installation) { i.after.Container = "lxc" }, "false"},
		{"the loader is unknown", func(i *installation) { i.after.Loader = "" }, "false"},
		{"the host was not read", func(i *installation) { i.NotScheduled, i.seen = "bus is down", false }, "false"},
	})
}

func TestDeletion(t *testing.T) {
	judge := func(i installation) string {
		if d := Deletion(goodInstallation().after, i.Switch, i.after, i.seen); d != nil {
			return describe(*d)
		}
		return ""
	}
	failsWithDefault := func(system string) func(*installation) {
		return func(i *installation) { i.ExitStatus, i.after.BootEntry = "1", system }
	}
	check(t, goodInstallation, judge, []situation[installation]{
		{"all is well", nil, ""},
		{"systemd doesn't start it", func(i *installation) { i.Switch = Switch{NotScheduled: "bus is down"} }, "refused:"},
		{"contact is lost", func(i *installation) { i.seen = false }, "unknown:"},
		{"it leaves no result", func(i *installation) { i.Switch = Switch{} }, "unknown:"},
		{"another switch is running", func(i *installation) { i.LockHeld = true }, "locked:"},
		{"it is killed", func(i *installation) { i.Switch = killed("KILL") }, "refused:"},
		{"it fails early", failsWithDefault("new"), "has not changed"},
		{"it changes the default", failsWithDefault("old"), "is now old"},
		{"it breaks the default", failsWithDefault(""), "don't reboot"},
	})
}

func TestBootOverride(t *testing.T) {
	for _, tt := range []struct {
		variable, entry string
		once, isNamed   bool
	}{
		{variable: "LoaderEntryDefault", entry: "/old", isNamed: true},
		{variable: "LoaderEntryDefault", entry: "/new"},
		{variable: "LoaderEntryOneShot", entry: "/old", once: true},
		{variable: "$(reboot)", entry: "/old"},
		{entry: "/old"},
	} {
		h := host.Host{BootVariable: tt.variable, BootsOnce: tt.once}
		h.Systems = host.Systems{Profile: "/new", BootEntry: tt.entry}
		if got := BootOverride(h); (got != "") != tt.isNamed {
			t.Errorf("%+v: got %q", tt, got)
		}
	}
}
