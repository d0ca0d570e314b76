package boot

import (
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// History is what the fallbacks of a trial boot are chosen from.
type History struct {
	// Generations are those of the system profile, the oldest first. Current is the number of the one that it leads to.
	Generations []host.Generation
	Current     int
	// Good are the systems that have been in service and have not failed, the most recent first.
	Good []verdict.Destination
	// BootedBase is the base of [host.Trial.Booted]. They differ for a specialisation with a kernel of its own.
	BootedBase string
}

// Fallback is a system to which a host can return from a trial boot.
type Fallback struct {
	System string
	// Generation is 0 if the system has none that can be booted.
	Generation int
	// Since is when its generation was made or, without one, when the host booted it. It is zero if that is unknown.
	Since time.Time
	// HasBooted says that it is the system that the host has booted.
	HasBooted bool
}

func (f Fallback) exists() bool { return f.System != "" }

// fallbacks chooses where a host goes if its trial fails. The previous system has the newest keys and data, but if it was only
// switched to, it may share the new one's fault. The booted system is certain to start, but may be months old.
func (in TrialInput) fallbacks() (first, lastResort Fallback) {
	booted := in.fallback(in.Reported.Booted)
	base := in.fallback(in.History.BootedBase) // a specialisation has no generation of its own
	previous := in.previousSystem(base)
	if previous == base.System || previous == booted.System {
		return booted, Fallback{}
	}
	return in.fallback(previous), booted
}

// previousSystem is the last good system other than the new one, unless that is out of service and older than the booted one.
func (in TrialInput) previousSystem(booted Fallback) string {
	// If this boot was itself a trial that nobody has finished, its fallback is still the better one.
	if in.Reported.WasFallback && in.Host.Profile != in.Target.Toplevel {
		return in.Host.Profile
	}
	for _, good := range in.History.Good {
		if good.System == in.Target.Toplevel || good.Generation == 0 {
			continue
		}
		isCurrent := good.System == in.Host.Running.Base || good.System == in.Host.Profile
		isNewerThanBooted := good.Generation > booted.Generation
		if isCurrent || isNewerThanBooted {
			return good.System
		}
		break
	}
	return booted.System
}

// fallback describes a system by the generation that the profile leads to, or else by its newest one.
func (in TrialInput) fallback(system string) Fallback {
	fallback := Fallback{System: system, HasBooted: system == in.Reported.Booted}
	if fallback.HasBooted {
		fallback.Since = in.Reported.BootedAt
	}
	for _, g := range in.History.Generations {
		isOtherThanProfiles := system == in.Host.Profile && g.Number != in.History.Current
		if g.System == system && !isOtherThanProfiles {
			fallback.Generation = g.Number
			fallback.Since = g.Time
		}
	}
	return fallback
}

// withinLimit takes its generation from a fallback if that is beyond the boot loader's configurationLimit, so that it gets a new one.
// Without a forecast, the present menu decides. Only systemd-boot leaves out a default that is beyond the limit.
func (in TrialInput) withinLimit(fallback Fallback, asDefault bootmenu.Change) Fallback {
	isBeyond := asDefault.NewGeneration
	if !asDefault.IsKnown() {
		isInMenu := fallback.System == in.Host.Profile || in.Host.Layout.Lists(fallback.System)
		isBeyond = in.Reported.BootedLoader.Kind == host.SystemdBoot && !isInMenu
	}
	if isBeyond {
		fallback.Generation = 0
	}
	return fallback
}

// lastResort returns the second fallback, or else why the host can't go on to it. The layout has the first one as its default.
func (in TrialInput) lastResort(first, last Fallback, layout bootmenu.Layout) (Fallback, Obstacle) {
	partition, isKnown := layout.Main()
	hasKernel := layout.Lists(last.System) || layout.SameKernel(first.System, last.System)
	needsCopy := isKnown && !hasKernel
	missingSecret := layout.Systems[last.System].MissingSecret
	switch {
	case in.Reported.ProfileCantWatch && first.System == in.Host.Profile:
		return Fallback{}, Obstacle{Kind: FallbackCannotWatch}
	case needsCopy && missingSecret != "":
		return Fallback{}, Obstacle{Kind: LastResortLacksSecret, Secret: missingSecret}
	case needsCopy && partition.Free < in.copySize(layout, last.System):
		return Fallback{}, Obstacle{Kind: NoRoomForLastResort}
	}
	return in.withinLimit(last, in.makeDefault(layout, last)), Obstacle{}
}
