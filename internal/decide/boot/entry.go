package boot

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// EntryFacts decide whether the new system gets a boot entry, and whether that will fit.
type EntryFacts struct {
	Host   Host
	Target Target
	// GoalBoots says that the goal is boot or switch.
	GoalBoots bool
	// SystemDue says that the host's system is not up to date.
	SystemDue        bool
	ReinstallsLoader bool
	// OnTrial is [Trial.On].
	OnTrial bool
	// NeedsRoom says that this kind of job is refused if the entry won't fit. A rollback goes ahead, because it ends an outage.
	NeedsRoom bool
	NoCheck   bool
	// OldGenerations returns those that gc could delete, and all but the current one. It is called only if the entry won't fit.
	OldGenerations func() (deletable, all []int)
}

// Timing says when a deploy makes the boot entry.
type Timing int

const (
	// NoEntry says that the deploy makes none.
	NoEntry Timing = iota
	// BeforeReboot is the usual time, also for a host that doesn't reboot.
	BeforeReboot
	// AfterTrial makes the entry once the new system has passed its trial boot.
	AfterTrial
)

// Entry is the plan for the new system's boot entry. With the zero value, the deploy makes none.
type Entry struct {
	When Timing
	// Forecast is what the installer will do. It is zero with [NoEntry].
	Forecast bootmenu.Change
	// ChangesLoader says that the entry is known to be for another loader than that of the default or the booted system.
	ChangesLoader bool
	// LacksLoader says that the forecast needs the deployer to read the new system, which the host doesn't have yet.
	LacksLoader bool
	// RereadsLayout says that the boot partition has to be read again right before each run of the installer. An ordinary deploy
	// saves that round trip.
	RereadsLayout bool
	// Refusal, if not nil, stops a deploy whose entry won't fit.
	Refusal *verdict.Decision

	target Target
	// expectsFailure says that the installer is not expected to succeed, and isRoomUnknown that we can't tell on a host where it matters.
	expectsFailure, isRoomUnknown bool
}

// DecideEntry plans the new system's boot entry.
func DecideEntry(f EntryFacts) Entry {
	layout := f.Target.layoutOn(f.Host)
	e := Entry{When: f.timing(), LacksLoader: f.lacksLoader(layout), target: f.Target}
	if e.When != NoEntry {
		e.Forecast = f.Target.forecastEntry(layout)
	}
	// After a trial boot, the host has shown which loader starts it.
	e.ChangesLoader = e.When == BeforeReboot && f.changesLoader(layout)
	e.expectsFailure = e.Forecast.HasProblem() && !f.NoCheck
	e.isRoomUnknown = !e.Forecast.IsKnown() && f.mayHaveBootPartition()

	isDoubtful := e.LacksLoader || e.Forecast.HasProblem()
	e.RereadsLayout = layout.Complete && (isDoubtful || f.outdatesLayout(layout))

	checksRoom := f.NeedsRoom && !f.NoCheck
	if checksRoom && e.Forecast.LacksRoom() {
		e.Refusal = &verdict.Decision{Verdict: verdict.CopyFailed, Reason: message.Of(e.wontFit()), Cause: f.whyFull(layout, e.Forecast)}
	}
	return e
}

func (f EntryFacts) timing() Timing {
	needsInstaller := f.SystemDue || f.ReinstallsLoader
	switch {
	case f.OnTrial:
		return AfterTrial
	case f.GoalBoots && needsInstaller:
		return BeforeReboot
	}
	return NoEntry
}

func (f EntryFacts) lacksLoader(layout bootmenu.Layout) bool {
	_, isRead := layout.Installers[f.Target.Toplevel]
	return layout.Complete && f.Target.HasKernel && !isRead
}

func (f EntryFacts) changesLoader(layout bootmenu.Layout) bool {
	installer, isRead := layout.Installers[f.Target.Toplevel]
	if !isRead || f.Host.IsContainer {
		return false
	}
	hasAnother := func(system string) bool {
		old, isOldRead := layout.Installers[system]
		return isOldRead && !installer.SameLoader(old)
	}
	return hasAnother(f.Host.Profile) || hasAnother(f.Host.Booted.Toplevel)
}

// mayHaveBootPartition is false for a host that has no boot loader, or keeps its files beside the store.
func (f EntryFacts) mayHaveBootPartition() bool {
	partitions := f.Host.Layout.Partitions
	sharesStore := len(partitions) > 0 && partitions[0].WithStore
	hasLoader := len(f.Host.Layout.Installers) > 0 && !f.Host.IsContainer
	return hasLoader && !sharesStore
}

// outdatesLayout reports whether the deploy itself may change what the forecast rests on.
func (f EntryFacts) outdatesLayout(layout bootmenu.Layout) bool {
	installer := layout.Installers[f.Target.Toplevel]
	movesLoader := installer.HasLimit && !installer.SamePlace(layout.Installers[f.Host.Profile])
	hasInitrdSecrets := layout.Systems[f.Target.Toplevel].Secrets != ""
	return f.OnTrial || movesLoader || hasInitrdSecrets
}

// mostUnusedKernels keeps the suggested rm command readable.
const mostUnusedKernels = 8

// whyFull finds the mildest remedy that makes room, so that our advice doesn't delete generations in vain.
func (f EntryFacts) whyFull(layout bootmenu.Layout, forecast bootmenu.Change) cause.Cause {
	unused := forecast.UnusedKernels()
	unused = unused[:min(len(unused), mostUnusedKernels)]
	if !f.Target.forecastEntry(layout.Without(unused)).LacksRoom() {
		return cause.Cause{Kind: cause.UnusedKernels, Subject: strings.Join(unused, " ")}
	}
	mayFitWithout := func(generations []int) bool {
		gc := layout.DeleteGenerations(f.Host.Profile, generations)
		return !gc.IsKnown() || !f.Target.forecastEntry(gc.After).LacksRoom()
	}
	deletable, all := f.OldGenerations()
	switch {
	case mayFitWithout(deletable):
		return cause.Cause{Kind: cause.BootFull}
	case mayFitWithout(all):
		return cause.Cause{Kind: cause.ProtectedKernels}
	}
	return cause.Cause{Kind: cause.BootTooSmall}
}

// FailedForRoom reports whether a full partition explains a failure of the installer. The layout was read after that failure.
func (e Entry) FailedForRoom(layout bootmenu.Layout) bool {
	if room, isKnown := e.target.forecastEntry(layout).Tightest(); isKnown {
		return room.Needs+bootmenu.Margin > room.Free
	}
	partition, isKnown := layout.Main()
	return isKnown && partition.Free < bootmenu.Margin
}
