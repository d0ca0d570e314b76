package boot

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// EntryInput decides whether the new system gets a boot entry, and whether that will fit.
type EntryInput struct {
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
func DecideEntry(in EntryInput) Entry {
	layout := in.Target.layoutOn(in.Host)
	e := Entry{When: in.timing(), LacksLoader: in.lacksLoader(layout), target: in.Target}
	if e.When != NoEntry {
		e.Forecast = in.Target.forecastEntry(layout)
	}
	// After a trial boot, the host has shown which loader starts it.
	e.ChangesLoader = e.When == BeforeReboot && in.changesLoader(layout)
	e.expectsFailure = e.Forecast.HasProblem() && !in.NoCheck
	e.isRoomUnknown = !e.Forecast.IsKnown() && in.mayHaveBootPartition()

	isDoubtful := e.LacksLoader || e.Forecast.HasProblem()
	e.RereadsLayout = layout.Complete && (isDoubtful || in.outdatesLayout(layout))

	checksRoom := in.NeedsRoom && !in.NoCheck
	if checksRoom && e.Forecast.LacksRoom() {
		e.Refusal = &verdict.Decision{Verdict: verdict.CopyFailed, Reason: message.Of(e.wontFit()), Cause: in.whyFull(layout, e.Forecast)}
	}
	return e
}

func (in EntryInput) timing() Timing {
	needsInstaller := in.SystemDue || in.ReinstallsLoader
	switch {
	case in.OnTrial:
		return AfterTrial
	case in.GoalBoots && needsInstaller:
		return BeforeReboot
	}
	return NoEntry
}

func (in EntryInput) lacksLoader(layout bootmenu.Layout) bool {
	_, isRead := layout.Installers[in.Target.Toplevel]
	return layout.Complete && in.Target.HasKernel && !isRead
}

func (in EntryInput) changesLoader(layout bootmenu.Layout) bool {
	installer, isRead := layout.Installers[in.Target.Toplevel]
	if !isRead || in.Host.IsContainer {
		return false
	}
	hasAnother := func(system string) bool {
		old, isOldRead := layout.Installers[system]
		return isOldRead && !installer.SameLoader(old)
	}
	return hasAnother(in.Host.Profile) || hasAnother(in.Host.Booted.Toplevel)
}

// mayHaveBootPartition is false for a host that has no boot loader, or keeps its files beside the store.
func (in EntryInput) mayHaveBootPartition() bool {
	partitions := in.Host.Layout.Partitions
	sharesStore := len(partitions) > 0 && partitions[0].WithStore
	hasLoader := len(in.Host.Layout.Installers) > 0 && !in.Host.IsContainer
	return hasLoader && !sharesStore
}

// outdatesLayout reports whether the deploy itself may change what the forecast rests on.
func (in EntryInput) outdatesLayout(layout bootmenu.Layout) bool {
	installer := layout.Installers[in.Target.Toplevel]
	movesLoader := installer.HasLimit && !installer.SamePlace(layout.Installers[in.Host.Profile])
	hasInitrdSecrets := layout.Systems[in.Target.Toplevel].Secrets != ""
	return in.OnTrial || movesLoader || hasInitrdSecrets
}

// mostUnusedKernels keeps the suggested rm command readable.
const mostUnusedKernels = 8

// whyFull finds the mildest remedy that makes room, so that our advice doesn't delete generations in vain.
func (in EntryInput) whyFull(layout bootmenu.Layout, forecast bootmenu.Change) cause.Cause {
	unused := forecast.UnusedKernels()
	unused = unused[:min(len(unused), mostUnusedKernels)]
	if !in.Target.forecastEntry(layout.Without(unused)).LacksRoom() {
		return cause.Cause{Kind: cause.UnusedKernels, Subject: strings.Join(unused, " ")}
	}
	mayFitWithout := func(generations []int) bool {
		gc := layout.DeleteGenerations(in.Host.Profile, generations)
		return !gc.IsKnown() || !in.Target.forecastEntry(gc.After).LacksRoom()
	}
	deletable, all := in.OldGenerations()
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
