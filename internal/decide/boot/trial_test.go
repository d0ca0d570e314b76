package boot

import (
	"fmt"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var today = time.Date(2026, 1, 31, 0, 0, 0, 0, time.UTC)

// usualTrial reboots a host into /s3. It has booted generation 2, and its boot partition has not been read.
func usualTrial() TrialInput {
	return TrialInput{
		Host:     Host{Running: plain("/s2"), Booted: plain("/s2"), Profile: "/s2"},
		Target:   Target{Toplevel: "/s3"},
		Reported: host.Trial{Obstacle: host.NoObstacle, Booted: "/s2"},
		History: History{
			Generations: []host.Generation{{Number: 1, System: "/s1", Time: today.Add(-2 * time.Hour)}, {Number: 2, System: "/s2", Time: today.Add(-time.Hour)}},
			Current:     2,
			Good:        []verdict.Destination{{System: "/s2", Generation: 2}, {System: "/s1", Generation: 1}},
			BootedBase:  "/s2",
		},
		Reboots: true, IsWanted: true, IsRequired: true, HasTestLogin: true, RebootTimeout: 10 * time.Minute,
	}
}

func booted(s System) func(*TrialInput) {
	return func(f *TrialInput) {
		f.Host.Booted = s
		f.Reported.Booted = s.Toplevel
		f.History.BootedBase = s.Base
	}
}

func partition(limit, freeMiB int, more ...string) func(*TrialInput) {
	return func(f *TrialInput) { f.Host.Layout = smallBoot(limit, freeMiB, more...) }
}

func loaders(from, to string) func(*TrialInput) {
	return func(f *TrialInput) {
		f.Reported.BootedLoader = host.ParseBootLoader(from)
		f.Target.Loader = host.ParseBootLoader(to)
	}
}

var bootedFirst = booted(plain("/s1"))

func firstIsDefault(f *TrialInput) {
	f.Host.Profile = "/s1"
	f.History.Current = 1
	f.Host.Layout.Current = 1
}

func cantWatch(f *TrialInput)   { f.Reported.ProfileCantWatch = true }
func rebootSteps(f *TrialInput) { f.HasRebootSteps = true }
func container(f *TrialInput)   { f.Host.IsContainer = true }
func notWanted(f *TrialInput)   { f.IsWanted = false }

// protection names the protection, and the reason if it isn't full.
func protection(f TrialInput) string {
	planned := DecideTrial(f).Describe(today)
	switch {
	case planned == nil:
		return ""
	case planned.Reason == "":
		return string(planned.Protection)
	}
	return fmt.Sprint(planned.Protection, ": ", planned.Reason)
}

const (
	full       = string(report.TrialFull)
	partial    = string(report.TrialPartial) + ": "
	impossible = string(report.TrialImpossible) + ": "

	replaced   = impossible + "the new system replaces or moves its boot loader"
	needsSteps = "it needs its duringReboot steps to boot, so it must not reboot by itself"
	onlySecond = "its only fallback, generation 2, is not known to boot, and "
)

func TestWhatRulesOutATrial(t *testing.T) {
	const passphrase = impossible + "an encrypted disk may ask for a passphrase, and no duringReboot step answers it"
	encrypted := func(f *TrialInput) { f.Reported.Passphrase = true }
	noSteps := func(f *TrialInput) { f.SkipsSteps = true }
	reports := func(word host.TrialObstacle) func(*TrialInput) {
		return func(f *TrialInput) { f.Reported.Obstacle = word }
	}
	unread := func(system string) func(*TrialInput) {
		return func(f *TrialInput) { delete(f.Host.Layout.Installers, system) }
	}
	check(t, usualTrial, protection, map[string]row[TrialInput]{
		"a usual host":                        gives[TrialInput](full),
		"no reboot":                           gives("", func(f *TrialInput) { f.Reboots = false }),
		"a reboot into the booted system":     gives("", booted(plain("/s3"))),
		"the host has booted a variant of it": gives("", booted(System{"/gui", "/s3"})),
		"the deployer":                        gives("", func(f *TrialInput) { f.Host.IsDeployer = true }),
		"the setting is off":                  gives(string(report.TrialOff), notWanted),
		"it would not help a container":       gives("", notWanted, container),
		"a container":                         gives(impossible+"it is a container", container),
		"no test login":                       gives(impossible+"a confirm timeout of 0 allows the new system to refuse our login", func(f *TrialInput) { f.HasTestLogin = false }),
		"a reinstalled loader":                gives(impossible+"its boot loader is being reinstalled", func(f *TrialInput) { f.ReinstallsLoader = true }),
		"Secure Boot":                         gives(impossible+"it only boots signed images", reports("signed")),
		"the host says nothing":               gives(impossible+"the host did not say whether it supports one", reports("")),
		"the booted system is unknown":        gives(impossible+"it doesn't know which system it has booted", func(f *TrialInput) { f.Reported.Booted = "" }),

		"the same loader":                 gives(full, loaders(host.GRUB, host.GRUB)),
		"another kind of loader":          gives(replaced, loaders(host.GRUB, host.SystemdBoot)),
		"the host's reading of it counts": gives(replaced, loaders(host.GRUB, host.GRUB), func(f *TrialInput) { f.Reported.WantedLoader.Kind = host.SystemdBoot }),
		"the system is not built yet":     gives(full, loaders(host.GRUB, "")),
		"the booted loader is unknown":    gives(full, loaders("", host.GRUB)),
		"the loader moves":                gives(replaced, partition(1, 99, "installer /s3 place extlinux|/boot|")),
		"it moves after a test":           gives(replaced, partition(1, 99, "installer /s3 place extlinux|/boot|"), func(f *TrialInput) { f.Host.Running = plain("/s3") }),
		"the new installer is unread":     gives(full, partition(1, 99), unread("/s3")),
		"the present one is unread":       gives(full, partition(1, 99), unread("/s2")),

		"an encrypted disk":                gives(passphrase, encrypted),
		"a step unlocks it":                gives(partial+needsSteps, encrypted, rebootSteps),
		"--no-steps leaves that out":       gives(passphrase, encrypted, rebootSteps, noSteps),
		"--no-steps brings no timer":       gives(partial+needsSteps, rebootSteps, noSteps),
		"the fallback can't watch":         gives(partial+onlySecond+"its systemd can't watch that boot", bootedFirst, cantWatch),
		"it needn't, because it booted":    gives(full, cantWatch),
		"another system is in the profile": gives(full, bootedFirst, firstIsDefault, cantWatch),
		"no timer, and no last resort":     gives(partial+needsSteps, bootedFirst, cantWatch, rebootSteps),
	})
}

func TestTrialOnASmallBootPartition(t *testing.T) {
	const (
		noRoomForCopy     = impossible + "its boot partition has no room for another kernel and initrd"
		noRoomForFallback = impossible + "its boot partition has no room to install the fallback beside the new system"
		noRoomForLast     = partial + onlySecond + "its boot partition has no room for the kernel that it booted last"
	)
	unbuilt := func(f *TrialInput) { delete(f.Host.Layout.Systems, "/s3") }
	rolledBack := func(f *TrialInput) {
		bootedFirst(f)
		firstIsDefault(f)
		f.Host.Running = plain("/s1")
		f.History.Good = f.History.Good[1:]
	}
	check(t, usualTrial, protection, map[string]row[TrialInput]{
		"it fits":                      gives(full, partition(1, 12)),
		"no room for the copy":         gives(noRoomForCopy, partition(1, 11)),
		"an earlier trial's copy goes": gives(full, partition(1, 2, "staged 10485760")),
		"the new initrd is larger":     gives(noRoomForCopy, partition(1, 12, "system /s3 1 /k 14000000 /i")),
		"an unbuilt one may be larger": gives(noRoomForCopy, partition(1, 13), unbuilt),
		"by a quarter":                 gives(full, partition(1, 14), unbuilt),
		"the deployer has read it":     gives(full, partition(1, 12), unbuilt, func(f *TrialInput) { f.Target.Layout = smallBoot(1, 0) }),

		"an older fallback fits":       gives(full, partition(1, 12), rolledBack),
		"no room for the fallback":     gives(noRoomForFallback, partition(1, 12, "system /s1 1 /k 14000000 /i"), rolledBack),
		"no room for a specialisation": gives(noRoomForFallback, partition(1, 12, "specialisation /s3 /lts", "system /lts 1 /k 14000000 /i")),
		"a renamed secret": gives(impossible+"its fallback can't be made the default, because the initrd secret /key is missing",
			partition(1, 99, "secrets /s2 /a", "missing /s2 /key")),

		"the limit drops the last resort": gives(noRoomForLast, partition(1, 12), bootedFirst),
		"room for its copy":               gives(full, partition(1, 22), bootedFirst),
		"it stays in the menu":            gives(full, partition(3, 12, "file 10485760 EFI/nixos/1.efi"), bootedFirst),
		"it has the fallback's kernel":    gives(full, partition(1, 12, "system /s1 1 /nix/store/kernel 10485760 /nix/store/2"), bootedFirst),
		"the free space is unknown":       gives(full, partition(1, 12, "secrets /s1 /a", "missing /s1 /key", "garbage"), bootedFirst),
		"its copy lacks a secret": gives(partial+onlySecond+"the system that it booted last lacks its initrd secret /key",
			partition(1, 99, "secrets /s1 /a", "missing /s1 /key"), bootedFirst),
	})
}

func TestWhichSystemsAreTheFallbacks(t *testing.T) {
	good := func(all ...verdict.Destination) func(*TrialInput) {
		return func(f *TrialInput) { f.History.Good = all }
	}
	first := verdict.Destination{System: "/s1", Generation: 1}
	second := verdict.Destination{System: "/s2", Generation: 2}
	runs := func(s System) func(*TrialInput) { return func(f *TrialInput) { f.Host.Running = s } }
	adds := func(number int, system string) func(*TrialInput) {
		return func(f *TrialInput) {
			f.History.Generations = append(f.History.Generations, host.Generation{Number: number, System: system})
		}
	}
	newIsDefault := func(f *TrialInput) { f.Host.Profile = "/s3" }
	wasFallback := func(f *TrialInput) { f.Reported.WasFallback = true }
	decide := func(f TrialInput) string {
		trial := DecideTrial(f)
		return fmt.Sprint(trial.Systems(), trial.Fallback.Generation, trial.LastResort.Generation)
	}
	check(t, usualTrial, decide, map[string]row[TrialInput]{
		"the booted system runs":                gives[TrialInput]("[/s2] 2 0"),
		"the running system has never booted":   gives("[/s2 /s1] 2 1", bootedFirst),
		"the new system is never a fallback":    gives("[/s2 /s1] 2 1", bootedFirst, newIsDefault, good(verdict.Destination{System: "/s3", Generation: 3}, second)),
		"nor is one without a generation":       gives("[/s2 /s1] 2 1", bootedFirst, runs(plain("/s4")), good(verdict.Destination{System: "/s4"}, second)),
		"a newer one is out of service":         gives("[/s2 /s1] 2 1", bootedFirst, newIsDefault, runs(plain("/s3"))),
		"an older one is out of service":        gives("[/s2] 2 0", good(first)),
		"the search ends there":                 gives("[/s2] 2 0", good(first, verdict.Destination{System: "/s4", Generation: 4})),
		"an older one runs":                     gives("[/s1 /s2] 1 2", good(first), runs(plain("/s1"))),
		"its specialisation runs":               gives("[/s1 /s2] 1 2", good(first), runs(System{"/gui", "/s1"})),
		"an older one is the default":           gives("[/s1 /s2] 1 2", good(first), firstIsDefault),
		"no system is good":                     gives("[/s1] 1 0", bootedFirst, good()),
		"the booted system was on trial itself": gives("[/s1 /s2] 1 2", firstIsDefault, wasFallback),
		"with the new system as its fallback":   gives("[/s2] 2 0", newIsDefault, wasFallback),
		"a specialisation's own kernel booted":  gives("[/lts] 0 0", booted(System{"/lts", "/s2"})),
		"that has a generation of its own":      gives("[/s2] 2 0", booted(System{"/s2", "/s1"})),
		"the default has two generations":       gives("[/s2] 2 0", adds(7, "/s2")),
		"the last resort has two":               gives("[/s2 /s1] 2 7", bootedFirst, adds(7, "/s1")),

		"a fallback beyond the limit":      gives("[/s1] 0 0", partition(1, 99), bootedFirst, firstIsDefault, good(first)),
		"a last resort beyond the limit":   gives("[/s2 /s1] 2 0", partition(1, 99), bootedFirst),
		"both are within it":               gives("[/s2 /s1] 2 1", partition(5, 99), bootedFirst, loaders(host.SystemdBoot, "")),
		"systemd-boot's menu has lost one": gives("[/s2 /s1] 2 0", bootedFirst, loaders(host.SystemdBoot, "")),
		"it still lists it": gives("[/s2 /s1] 2 1", bootedFirst, loaders(host.SystemdBoot, ""), partition(1, 99, "entry systemd_boot 1 0 /s1"),
			func(f *TrialInput) { f.Host.Layout.Installers = nil }),
	})
}

func TestWhatAnUnprotectedRebootLeadsTo(t *testing.T) {
	const wontRecover = "the host won't recover from a failed boot by itself: "
	decide := func(f TrialInput) string {
		trial := DecideTrial(f)
		end := trial.Refusal()
		if end == nil {
			return trial.Note()
		}
		if end.Verdict != verdict.Refused || end.Cause.Kind != cause.Unprotected {
			t.Errorf("the refusal is %+v", end)
		}
		return end.Reason.Whole()
	}
	check(t, usualTrial, decide, map[string]row[TrialInput]{
		"full protection":         gives[TrialInput](""),
		"no trial":                gives("a trial boot is required, but "+wontRecover+"it is a container", container),
		"no timer":                gives("a trial boot is required, but "+wontRecover+needsSteps, rebootSteps),
		"no last resort":          gives("the host may not recover from a failed boot: "+onlySecond+"its systemd can't watch that boot", bootedFirst, cantWatch),
		"a trial is not required": gives(wontRecover+"it is a container", container, func(f *TrialInput) { f.IsRequired = false }),
	})
}

func TestHowLongATrialTakes(t *testing.T) {
	decide := func(f TrialInput) string {
		trial := DecideTrial(f)
		return fmt.Sprint("timer ", trial.Timer, ", wait ", trial.WaitLimit(f.RebootTimeout))
	}
	check(t, usualTrial, decide, map[string]row[TrialInput]{
		"one fallback":  gives[TrialInput]("timer 5m0s, wait 20m0s"),
		"two fallbacks": gives("timer 5m0s, wait 30m0s", bootedFirst),
		"no timer":      gives("timer 0s, wait 10m0s", rebootSteps),
		"no trial":      gives("timer 0s, wait 10m0s", notWanted),
	})
}

func TestWhichFallbackAHostHasReached(t *testing.T) {
	one := Trial{Fallback: Fallback{System: "/s2"}}
	two := Trial{Fallback: Fallback{System: "/s2"}, LastResort: Fallback{System: "/s1"}}
	got := fmt.Sprint([]string{one.Reached("").System, two.Reached("/s1").System, two.Reached("/s2").System, two.Reached("/other").System})
	if want := "[/s2 /s1 /s2 /s2]"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWhatThePlanSaysAboutATrial(t *testing.T) {
	f := usualTrial()
	f.Reported.BootedAt = today.Add(-time.Minute)
	f.Reported.NoEFIVariables = true
	bootedFirst(&f)
	loaders("grub /a", "grub /b")(&f)
	want := &report.PlannedTrial{
		Protection: report.TrialFull, TimerSeconds: 300, Fallback: "/s2", Generation: 2, AgeSeconds: 3600, NewLoader: true, SetsEFIVariable: true,
		LastResort: &report.LastResort{Toplevel: "/s1", Generation: 1, AgeSeconds: 7200},
	}
	if diff := cmp.Diff(want, DecideTrial(f).Describe(today)); diff != "" {
		t.Error(diff)
	}

	noGenerations := func(f *TrialInput) { f.History.Generations = nil }
	bootedAgo := func(d time.Duration) func(*TrialInput) {
		return func(f *TrialInput) { f.Reported.BootedAt = today.Add(-d) }
	}
	decide := func(f TrialInput) string {
		trial := DecideTrial(f)
		planned := trial.Describe(today)
		return fmt.Sprint(trial.Fallback.Name(), ", ", planned.AgeSeconds, " s ", words(map[string]bool{"and another": planned.LastResort != nil}))
	}
	check(t, usualTrial, decide, map[string]row[TrialInput]{
		"its boot dates a system without a generation": gives("the system that it booted last, 60 s ", noGenerations, bootedAgo(time.Minute)),
		"that time is unknown":                         gives("the system that it booted last, 0 s ", noGenerations),
		"the host's clock is ahead":                    gives("the system that it booted last, 0 s ", noGenerations, bootedAgo(-time.Minute)),
		"it has not booted":                            gives("its previous system, 0 s and another", noGenerations, bootedFirst, bootedAgo(time.Minute)),
	})
}
