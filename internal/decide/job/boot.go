package job

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has what a plan concludes from the forecasts of package bootmenu.

// bootLayout is the host's, once it has the wanted system and the files of an earlier trial boot are gone.
func (p *Plan) bootLayout() bootmenu.Layout {
	return p.Host.BootLayout.With(p.System.BootLayout).Staging(0)
}

// entryOn plans the wanted system's boot entry on a layout.
func (p *Plan) entryOn(l bootmenu.Layout) bootmenu.Change {
	return l.SetDefault(bootmenu.Run{InstallerOf: p.ToBoot(), Default: p.ToBoot(), SecretsMayAppear: true}, p.Destination.Generation)
}

// BootEntry is the forecast for the wanted system's boot entry. It is zero if the deploy makes none.
func (p *Plan) BootEntry() bootmenu.Change {
	if !p.Takes(Finalize) && !p.Takes(LateFinalize) {
		return bootmenu.Change{}
	}
	return p.entryOn(p.bootLayout())
}

// LacksLoader reports whether the forecast needs a reading of the wanted system, which the host doesn't have yet.
func (p *Plan) LacksLoader() bool {
	_, read := p.bootLayout().Installers[p.ToBoot()]
	return p.Host.BootLayout.Complete && p.System.Boot.Kernel != "" && !read
}

// RereadsBootLayout reports whether the boot partition has to be read again right before each run of the installer. An
// ordinary deploy saves that round trip.
func (p *Plan) RereadsBootLayout() bool {
	if !p.Host.BootLayout.Complete {
		return false
	}
	l := p.bootLayout()
	installer := l.Installers[p.ToBoot()]
	moves := installer.HasLimit && !installer.SamePlace(l.Installers[p.Host.Profile])
	hasSecrets := l.Systems[p.ToBoot()].Secrets != ""
	return p.Trial.On || moves || hasSecrets || p.LacksLoader() || p.BootEntry().Problem() != ""
}

// mostUnusedKernels keeps the suggested rm readable.
const mostUnusedKernels = 8

// lacksBootRoom stops a deploy whose boot entry won't fit. A rollback still activates its target, because that ends the outage.
func (p *Plan) lacksBootRoom() *verdict.Decision {
	entry := p.BootEntry()
	if !entry.LacksRoom() || p.NoCheck || !p.Policy.NeedsBootRoom {
		return nil
	}
	why := cause.Cause{Kind: p.whyBootIsFull()}
	unused := entry.UnusedKernels()
	unused = unused[:min(len(unused), mostUnusedKernels)]
	if !p.entryOn(p.bootLayout().Without(unused)).LacksRoom() {
		why = cause.Cause{Kind: cause.UnusedKernels, Subject: strings.Join(unused, " ")}
	}
	return &verdict.Decision{Verdict: verdict.CopyFailed, Reason: message.Of(entry.Problem() + " (--no-check skips this estimate)"), Cause: why}
}

// whyBootIsFull tells a boot partition on which gc may make room from one on which it would delete generations in vain.
func (p *Plan) whyBootIsFull() cause.Kind {
	h := p.Host
	if len(h.Generations) == 0 { // an ordinary deploy reads no history, so we assume that a rollback goes by the numbers
		h.Changes = nil
		for _, g := range h.BootLayout.Generations {
			if g.Profile == "system" {
				h.Generations = append(h.Generations, host.Generation{Number: g.Number, System: g.System})
			}
		}
	}
	mayFitWithout := func(generations []int) bool {
		gc := p.bootLayout().DeleteGenerations(h.Profile, generations)
		return gc.Unknown != "" || !p.entryOn(gc.After).LacksRoom()
	}
	switch {
	case mayFitWithout(surplus(verdict.Retention{Newest: 1}, h)):
		return cause.BootFull
	case mayFitWithout(oldGenerations(h)):
		return cause.ProtectedKernels
	}
	return cause.BootTooSmall
}

// BootIsFull reports whether a layout that was read after a failure of the installer explains it.
func (p *Plan) BootIsFull(l bootmenu.Layout) bool {
	if room, known := p.entryOn(l).Tightest(); known {
		return room.Needs+bootmenu.Margin > room.Free
	}
	main, known := l.Main()
	return known && main.Free < bootmenu.Margin
}

// bootNote says what is unusual about the boot entry of a deploy that goes ahead.
func (p *Plan) bootNote() string {
	switch entry := p.BootEntry(); {
	case entry.Problem() != "" && !p.NoCheck:
		return "the boot entry can't be made until there is room: " + entry.Problem()
	case p.ChangesLoader():
		return LoaderChanges
	case entry.NewGeneration:
		return fmt.Sprintf("the system becomes generation %d, because its old generation is beyond the boot loader's configurationLimit", entry.After.Current)
	}
	return ""
}

// LoaderChanges warns that nobody can read what the host boots, because NixOS leaves the old loader and its menu in place.
const LoaderChanges = "the boot loader changes, but the firmware may keep starting the old one, and with it an old system; check the boot order before you reboot"

// ChangesLoader reports whether the new boot entry is known to be for another loader than that of the default or the booted system.
func (p *Plan) ChangesLoader() bool {
	installers := p.bootLayout().Installers
	wanted, isRead := installers[p.ToBoot()]
	hasAnother := func(system string) bool {
		old, isRead := installers[system]
		return isRead && !wanted.SameLoader(old)
	}
	makesEntry := p.Takes(Finalize) && p.Host.Container == ""
	return makesEntry && isRead && (hasAnother(p.Host.Profile) || hasAnother(p.Host.Booted))
}

// UnknownBootRoom is the warning of the verb plan that a separate boot partition could not be checked; empty if it could.
func (p *Plan) UnknownBootRoom() string {
	why, partitions := p.BootEntry().Unknown, p.Host.BootLayout.Partitions
	sharesStore := len(partitions) > 0 && partitions[0].WithStore
	if why == "" || sharesStore || len(p.Host.BootLayout.Installers) == 0 || p.Host.Container != "" {
		return ""
	}
	return "can't tell whether the boot partition has room: " + why
}

// trialSize is the room for a trial boot's copy of a system. Until it is built, its kernel may be a quarter larger than the running one.
func (p *Plan) trialSize(l bootmenu.Layout, toplevel string) int64 {
	if s, known := l.Systems[toplevel]; known {
		return s.Kernel.Size + s.Initrd.Size
	}
	running := l.Systems[p.Host.Running]
	return (running.Kernel.Size + running.Initrd.Size) * 5 / 4
}

// foreseeTrial goes through what a trial boot does to the boot partition: it copies the new kernel, has the new installer make
// the fallback the default, and at the end makes the new system's entry. It returns the second step, and what rules out the trial.
func (p *Plan) foreseeTrial(fallback Fallback) (set bootmenu.Change, obstacle string) {
	l := p.bootLayout()
	staged := l.Staging(p.trialSize(l, p.ToBoot()) + bootmenu.Margin)
	set = staged.SetDefault(bootmenu.Run{InstallerOf: p.ToBoot(), Default: fallback.System}, fallback.Generation)
	main, _ := staged.Main()
	switch {
	case main.Free < 0:
		return set, "its boot partition has no room for another kernel and initrd"
	case set.MissingSecret != "":
		return set, "its fallback can't be made the default, because the initrd secret " + set.MissingSecret + " is missing"
	case set.Problem() != "" || p.entryOn(set.After.Staging(0)).Problem() != "":
		return set, "its boot partition has no room to install the fallback beside the new system"
	}
	return set, ""
}

// replacesLoader reports whether the new system is known to have another kind of boot loader, or to keep it elsewhere.
func (p *Plan) replacesLoader() bool {
	installers := p.bootLayout().Installers
	wanted, read := installers[p.ToBoot()]
	present, readPresent := installers[p.Host.Profile]
	kind, booted := p.wantedLoader().Kind, p.Host.Trial.BootedLoader.Kind
	startedByAnother := kind != "" && booted != "" && kind != booted
	return startedByAnother || (read && readPresent && !wanted.SamePlace(present))
}
