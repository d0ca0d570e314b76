package boot

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// usualEntry deploys /s3 to a host that is on generation 2, and has room for it.
func usualEntry() EntryInput {
	return EntryInput{
		Host:           Host{Running: plain("/s2"), Booted: plain("/s2"), Profile: "/s2", Layout: smallBoot(2, 11)},
		Target:         Target{Toplevel: "/s3"},
		GoalBoots:      true,
		SystemDue:      true,
		NeedsRoom:      true,
		OldGenerations: func() (deletable, all []int) { return nil, []int{1} },
	}
}

func layout(limit, freeMiB int, more ...string) func(*EntryInput) {
	return func(f *EntryInput) { f.Host.Layout = smallBoot(limit, freeMiB, more...) }
}

func unreadInstaller(system string) func(*EntryInput) {
	return func(f *EntryInput) { delete(f.Host.Layout.Installers, system) }
}

func upToDate(f *EntryInput)    { f.SystemDue = false }
func onTrial(f *EntryInput)     { f.OnTrial = true }
func unchecked(f *EntryInput)   { f.NoCheck = true }
func inContainer(f *EntryInput) { f.Host.IsContainer = true }

var fullBoot = layout(2, 10)

func TestWhenTheEntryIsMade(t *testing.T) {
	names := map[Timing]string{NoEntry: "never", BeforeReboot: "before", AfterTrial: "after"}
	check(t, usualEntry, func(f EntryInput) string { return names[DecideEntry(f).When] }, map[string]row[EntryInput]{
		"a new system":              gives[EntryInput]("before"),
		"a trial boot":              gives("after", onTrial),
		"the goal test":             gives("never", func(f *EntryInput) { f.GoalBoots = false }),
		"the host is up to date":    gives("never", upToDate),
		"its loader is reinstalled": gives("before", upToDate, func(f *EntryInput) { f.ReinstallsLoader = true }),
	})
}

func TestWhetherTheEntryFits(t *testing.T) {
	built := func(f *EntryInput) { f.Target.HasKernel = true }
	unreadable := func(f *EntryInput) { f.Host.Layout.Complete = false }
	decide := func(f EntryInput) string {
		e := DecideEntry(f)
		return words(map[string]bool{"inspects": e.LacksLoader, "refuses": e.Refusal != nil, "rereads": e.RereadsLayout, "warns": e.RoomWarning() != ""})
	}
	check(t, usualEntry, decide, map[string]row[EntryInput]{
		"it fits":                          gives("", built),
		"the partition is full":            gives("refuses rereads", fullBoot),
		"an earlier trial's copy goes":     gives("", layout(2, 1, "staged 10485760")),
		"--no-check":                       gives("rereads", fullBoot, unchecked),
		"a rollback ends the outage first": gives("rereads", fullBoot, func(f *EntryInput) { f.NeedsRoom = false }),
		"no entry is made":                 gives("", fullBoot, upToDate),
		"it follows a trial boot":          gives("refuses rereads", fullBoot, onTrial),
		"a trial boot with room":           gives("rereads", onTrial),
		"secrets may appear":               gives("rereads", layout(2, 11, "secrets /s3 /a", "missing /s3 /key")),
		"the loader moves":                 gives("rereads", layout(2, 99, "installer /s2 place grub|/boot|")),
		"a system is on test":              gives("", func(f *EntryInput) { f.Host.Running = plain("/s4") }),

		"the system is not built":       gives("warns", unreadInstaller("/s3")),
		"only the deployer has it":      gives("inspects rereads warns", unreadInstaller("/s3"), built),
		"the deployer has read it":      gives("", unreadInstaller("/s3"), built, func(f *EntryInput) { f.Target.Layout = smallBoot(2, 0) }),
		"an unknown installer":          gives("warns", func(f *EntryInput) { f.Host.Layout.Installers["/s3"] = bootmenu.Installer{} }),
		"an unreadable partition":       gives("warns", unreadable, onTrial, unreadInstaller("/s3"), built),
		"no partition was found":        gives("warns", func(f *EntryInput) { f.Host.Layout.Partitions = nil }),
		"a container":                   gives("", unreadable, inContainer),
		"no boot loader":                gives("", func(f *EntryInput) { f.Host.Layout.Installers = nil }),
		"/boot shares the store's disk": gives("", unreadable, func(f *EntryInput) { f.Host.Layout.Partitions[0].WithStore = true }),
	})
}

func TestWhyTheBootPartitionIsFull(t *testing.T) {
	const hasLimit, oldKernel = "installer /s2 limit 10", "file 10485760 EFI/nixos/1.efi"
	unusedKernels := func(count, eachMiB int) func(*EntryInput) {
		lines := []string{"installer /s3 place grub|/boot|"}
		for n := range count {
			lines = append(lines, fmt.Sprintf("file %d kernels/%032d-linux-bzImage", eachMiB<<20, n))
		}
		return layout(1, 1, lines...)
	}
	firstIsSpare := func(f *EntryInput) { f.OldGenerations = func() (deletable, all []int) { return []int{1}, []int{1} } }
	because := func(kind cause.Kind, listed int) string { return fmt.Sprint(kind, listed) }
	decide := func(f EntryInput) string {
		end := DecideEntry(f).Refusal
		reason := end.Reason.Whole()
		if end.Verdict != verdict.CopyFailed || !strings.HasPrefix(reason, "the host's /boot has") || !strings.HasSuffix(reason, "(--no-check skips this estimate)") {
			t.Errorf("the refusal is %+v", end)
		}
		return because(end.Cause.Kind, len(strings.Fields(end.Cause.Subject)))
	}
	check(t, usualEntry, decide, map[string]row[EntryInput]{
		"removing an unused kernel makes room": gives(because(cause.UnusedKernels, 1), unusedKernels(1, 20)),
		"too many for one command":             gives(because(cause.UnusedKernels, 8), unusedKernels(12, 20)),
		"removing it is not enough":            gives(because(cause.BootFull, 0), unusedKernels(1, 2)),
		"gc makes room":                        gives(because(cause.BootFull, 0), layout(10, 1, hasLimit, oldKernel), firstIsSpare),
		"gc may, with an unknown installer":    gives(because(cause.BootFull, 0), layout(10, 1, oldKernel)),
		"the host needs the other kernel":      gives(because(cause.ProtectedKernels, 0), layout(10, 1, hasLimit, oldKernel)),
		"there is only one kernel":             gives(because(cause.BootTooSmall, 0), layout(10, 1, hasLimit, "system /s1 1 /nix/store/kernel 10485760 /nix/store/2")),
	})
}

func TestWhetherAFullPartitionExplainsAFailedInstaller(t *testing.T) {
	const unknown = "installer /s3 place limine|/boot|"
	decide := func(f EntryInput) string { return fmt.Sprint(DecideEntry(usualEntry()).FailedForRoom(f.Host.Layout)) }
	check(t, usualEntry, decide, map[string]row[EntryInput]{
		"the files fit with room to spare": gives("false", layout(2, 12)),
		"they barely fit":                  gives("true", layout(2, 11)),
		"an unknown installer has no room": gives("true", layout(2, 0, unknown)),
		"it has 1 MiB":                     gives("false", layout(2, 1, unknown)),
		"the partition can't be read":      gives("false", layout(2, 0, "garbage")),
	})
}

func TestNotesAboutTheEntry(t *testing.T) {
	const newGeneration = "the system becomes generation 5, because its old generation is beyond the boot loader's configurationLimit"
	beyondLimit := layout(1, 99, "generation system-3-link /s3", "generation system-4-link /s1", "current system-4-link")
	decide := func(f EntryInput) string {
		e := DecideEntry(f)
		return e.Note() + e.RoomWarning()
	}
	check(t, usualEntry, decide, map[string]row[EntryInput]{
		"a usual entry": gives[EntryInput](""),
		"no room": gives("the boot entry can't be made until there is room: the host's /boot has 10.5 MB free, but the kernel and initrd files need 10.5 MB",
			fullBoot),
		"--no-check":                  gives("", fullBoot, unchecked),
		"a rollback beyond the limit": gives(newGeneration, beyondLimit, func(f *EntryInput) { f.Target.Generation = 3 }),
		"a deploy of the same system": gives("", beyondLimit),
		"no forecast":                 gives("can't tell whether the boot partition has room: the system has not been read yet", unreadInstaller("/s3")),
	})
}

func TestWhichDeploysChangeTheLoader(t *testing.T) {
	at := func(kind bootmenu.Kind, folders ...string) bootmenu.Installer {
		return bootmenu.Installer{Kind: kind, Folders: folders}
	}
	systemdBoot := at(bootmenu.SystemdBoot, "/boot")
	grub := at(bootmenu.GRUB, "/boot")
	installers := func(booted, present, next bootmenu.Installer) func(*EntryInput) {
		return func(f *EntryInput) {
			f.Host.Booted = plain("/s1")
			f.Host.Layout.Installers = map[string]bootmenu.Installer{"/s1": booted, "/s2": present, "/s3": next}
		}
	}
	toGRUB := installers(systemdBoot, systemdBoot, grub)
	check(t, usualEntry, func(f EntryInput) string { return DecideEntry(f).Note() }, map[string]row[EntryInput]{
		"the same loader":          gives("", installers(grub, grub, grub)),
		"another one":              gives(LoaderChanges, toGRUB),
		"it has not booted yet":    gives(LoaderChanges, installers(systemdBoot, grub, grub)),
		"the change is reverted":   gives(LoaderChanges, installers(systemdBoot, grub, systemdBoot)),
		"one that we don't know":   gives(LoaderChanges, installers(grub, grub, at(""))),
		"two of those":             gives("", installers(at(""), at(""), at(""))),
		"lanzaboote":               gives("", installers(systemdBoot, systemdBoot, at("lanzaboote", "/boot"))),
		"a further mirror":         gives("", installers(grub, grub, at(bootmenu.GRUB, "/boot2", "/boot"))),
		"another partition":        gives(LoaderChanges, installers(grub, grub, at(bootmenu.GRUB, "/boot2"))),
		"a container":              gives("", toGRUB, inContainer),
		"no entry is made":         gives("", toGRUB, upToDate),
		"it follows a trial boot":  gives("", toGRUB, onTrial),
		"the new system is unread": gives("", toGRUB, unreadInstaller("/s3")),
		"the booted one is unread": gives("", installers(grub, grub, grub), unreadInstaller("/s1")),
	})
}
