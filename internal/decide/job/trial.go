package job

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Trial says whether the reboot of a host is a trial boot: the host boots the new system once, and its boot entry comes last.
type Trial struct {
	On bool
	// Timer is how long the new system waits for our login before it reboots. With 0 the host never reboots by itself.
	Timer time.Duration
	// Fallback is the host's default during the trial, and so what it boots if the trial fails.
	Fallback Fallback
	// LastResort is the system that has booted, if Fallback has not. The host goes on to it only if it sees Fallback fail too.
	// Without one, its system is empty.
	LastResort Fallback
	// NewLoader says that the new system is known to bring another build of the boot loader than the one that has booted the host.
	NewLoader bool
	// Unprotected is why the host won't recover by itself although the operator has asked for that. With On, a power cycle still
	// starts Fallback.
	Unprotected string
	// LacksLastResort says that Unprotected is only about a second fallback, which "required" doesn't ask for.
	LacksLastResort bool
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

// Name is how people know the system.
func (f Fallback) Name() string { return report.FallbackName(f.Generation, f.HasBooted) }

// MayTrial reports whether the probe has to ask what a trial boot needs.
func (j *Job) MayTrial() bool {
	return j.Settings.TrialMode() != nodemap.TrialNever && j.RebootMode != nodemap.RebootNever && !j.Here
}

// bootsAnotherSystem reports whether the host reboots into a system that it has not booted this time.
func (p *Plan) bootsAnotherSystem() bool {
	booted := p.Host.Booted
	return p.Reboot.IsDue() && booted != p.ToBoot() && p.Host.BaseOf(booted) != p.ToBoot()
}

func (p *Plan) trial() Trial {
	if !p.MayTrial() || p.OnDeployer() || !p.bootsAnotherSystem() {
		return Trial{}
	}
	if why := p.trialObstacle(); why != "" {
		return Trial{Unprotected: why}
	}
	t := Trial{On: true, Timer: p.Limits.Reboot / 2, NewLoader: p.wantedLoader().Updates(p.Host.Trial.BootedLoader)}
	t.Fallback, t.LastResort = p.fallbacks()
	set, why := p.foreseeTrial(t.Fallback)
	if why != "" {
		return Trial{Unprotected: why}
	}
	if p.needsNewGeneration(set) {
		t.Fallback.Generation = 0
	}
	lastRun := bootmenu.Run{InstallerOf: p.ToBoot(), Default: t.LastResort.System}
	if p.needsNewGeneration(set.After.SetDefault(lastRun, t.LastResort.Generation)) {
		t.LastResort.Generation = 0
	}
	if why := p.lastResortObstacle(t.Fallback, t.LastResort, set.After); why != "" {
		t.LastResort, t.LacksLastResort = Fallback{}, true
		t.Unprotected = "its only fallback, " + t.Fallback.Name() + ", is not known to boot, and " + why
	}
	// The host can't tell a broken system from a deployer that has died, and then nobody would unlock its disk.
	if len(p.Node.DuringReboot) > 0 {
		t.LacksLastResort = false
		t.Timer, t.Unprotected = 0, "it needs its duringReboot steps to boot, so it must not reboot by itself"
	}
	return t
}

func (p *Plan) trialObstacle() string {
	switch h := p.Host; {
	case p.Settings.ConfirmTime() == 0:
		return "a confirm timeout of 0 allows the new system to refuse our login"
	case p.InstallBootloader:
		return "its boot loader is being reinstalled"
	case h.Container != "":
		return "it is a container"
	case h.Trial.Obstacle.String() != "":
		return h.Trial.Obstacle.String()
	case p.replacesLoader():
		return host.LoaderReplaced.String()
	case h.Trial.Passphrase && len(p.DuringReboot()) == 0:
		return "an encrypted disk may ask for a passphrase, and no duringReboot step answers it"
	case h.Trial.Booted == "":
		return "it doesn't know which system it has booted"
	}
	return ""
}

// wantedLoader is the boot loader of the new system, as the host or else the deployer has read it.
func (p *Plan) wantedLoader() host.BootLoader {
	return cmp.Or(p.Host.Trial.WantedLoader, p.System.Loader)
}

// fallbacks chooses where a host goes if its trial fails. The previous system has the newest keys and data, but if it was only
// switched to, it may share the new one's fault. The booted system is certain to start, but may be months old.
func (p *Plan) fallbacks() (first, lastResort Fallback) {
	booted := p.fallback(p.Host.Trial.Booted)
	// Only its base has a generation and a history, if the host has booted a specialisation with a kernel of its own.
	base := p.fallback(p.Host.BaseOf(booted.System))
	previous := p.fallback(p.previousSystem(base))
	if previous.System == base.System || previous.System == booted.System {
		return booted, Fallback{}
	}
	return previous, booted
}

// lastResortObstacle says why a host can't go on from its first fallback to the last resort; empty if it can, or needn't.
// l is the boot layout once the first one is the default.
func (p *Plan) lastResortObstacle(first, last Fallback, l bootmenu.Layout) string {
	h := p.Host
	main, known := l.Main()
	hasKernel := l.Lists(last.System) || l.SameKernel(first.System, last.System)
	switch {
	case last.System == "":
		return ""
	case h.Trial.ProfileCantWatch && first.System == h.Profile:
		return "its systemd can't watch that boot"
	case hasKernel || !known:
		return ""
	case l.Systems[last.System].MissingSecret != "":
		return "the system that it booted last lacks its initrd secret " + l.Systems[last.System].MissingSecret
	case main.Free < p.trialSize(l, last.System):
		return "its boot partition has no room for the kernel that it booted last"
	}
	return ""
}

// previousSystem is the last system in service other than the new one, unless that is older than the booted one.
func (p *Plan) previousSystem(booted Fallback) string {
	h := p.Host
	if h.Trial.WasFallback && h.Profile != p.ToBoot() { // the booted system has not passed its own trial
		return h.Profile
	}
	for _, d := range verdict.SystemHistory(h).Good {
		isCurrent := d.System == h.BaseOf(h.Running) || d.System == h.Profile
		isNewerThanBooted := d.Generation > booted.Generation
		switch {
		case d.System == p.ToBoot() || d.Generation == 0:
		case isCurrent || isNewerThanBooted:
			return d.System
		default:
			return booted.System
		}
	}
	return booted.System
}

// fallback describes a system by the generation that the profile leads to, or else by its newest one.
func (p *Plan) fallback(system string) Fallback {
	h, f := p.Host, Fallback{System: system, HasBooted: system == p.Host.Trial.Booted}
	if f.HasBooted {
		f.Since = h.Trial.BootedAt
	}
	for _, g := range h.Generations {
		if g.System == system && (system != h.Profile || g.Number == h.Generation) {
			f.Generation, f.Since = g.Number, g.Time
		}
	}
	return f
}

// needsNewGeneration reports whether a fallback's generation is beyond the limit. Without a forecast, the present menu decides.
func (p *Plan) needsNewGeneration(set bootmenu.Change) bool {
	h := p.Host
	if set.Unknown == "" {
		return set.NewGeneration
	}
	return h.Trial.BootedLoader.Kind == host.SystemdBoot && set.Default != h.Profile && !h.BootLayout.Lists(set.Default)
}

// Systems are the fallbacks of a trial boot.
func (t Trial) Systems() []string {
	return slices.DeleteFunc([]string{t.Fallback.System, t.LastResort.System}, func(system string) bool { return system == "" })
}

// Reached is the fallback that a host is on if it has booted this system. For any other system, it is the first one.
func (t Trial) Reached(booted string) Fallback {
	if booted != "" && booted == t.LastResort.System {
		return t.LastResort
	}
	return t.Fallback
}

// RebootLimit is how long to wait for a host that reboots. For each fallback it may have to wait for a timer and boot again.
func (p *Plan) RebootLimit() time.Duration {
	if p.Trial.Timer > 0 {
		return time.Duration(1+len(p.Trial.Systems())) * p.Limits.Reboot
	}
	return p.Limits.Reboot
}

// OnLastResort reports whether the host has gone on to the last resort of an earlier trial boot, and only that trial's entries
// keep it from booting the failed system in its profile.
func (p *Plan) OnLastResort() bool {
	h := p.Host
	return h.Trial.Left && h.BootEntry != "" && h.BootEntry == h.Booted && h.BootEntry != h.Profile
}

// clearsTrial reports whether the deploy removes what the trial boot of an earlier one has left.
func (p *Plan) clearsTrial() bool {
	return p.Host.Trial.Left && !p.OnLastResort() && (p.Goal.Activates() || p.Goal.Boots()) && !p.Nested
}

// unprotectedNote warns that the reboot is not protected as the operator has asked.
func (p *Plan) unprotectedNote() string {
	if p.Trial.Unprotected == "" {
		return ""
	}
	if p.Trial.LacksLastResort {
		return "the host may not recover from a failed boot: " + p.Trial.Unprotected
	}
	return "the host won't recover from a failed boot by itself: " + p.Trial.Unprotected
}

// unprotectedReboot refuses a reboot that the setting "required" forbids.
func (p *Plan) unprotectedReboot() *verdict.Decision {
	if p.Settings.TrialMode() != nodemap.TrialRequired || p.Trial.Unprotected == "" || p.Trial.LacksLastResort {
		return nil
	}
	return refuses("a trial boot is required, but "+p.unprotectedNote(), cause.Unprotected)
}

// describeTrial is for the verb plan; nil if no trial boot could make a difference.
func (p *Plan) describeTrial() *report.PlannedTrial {
	switch t := p.Trial; {
	case t.On:
		return p.plannedTrial()
	case t.Unprotected != "":
		return &report.PlannedTrial{Protection: report.TrialImpossible, Reason: t.Unprotected}
	case p.bootsAnotherSystem() && !p.OnDeployer() && p.Host.Container == "":
		return &report.PlannedTrial{Protection: report.TrialOff}
	}
	return nil
}

func (p *Plan) plannedTrial() *report.PlannedTrial {
	age := func(f Fallback) float64 {
		if f.Since.IsZero() {
			return 0
		}
		return max(0, p.At.Sub(f.Since).Truncate(time.Second).Seconds())
	}
	t := p.Trial
	planned := &report.PlannedTrial{
		Protection: report.TrialFull, Reason: t.Unprotected, TimerSeconds: t.Timer.Seconds(),
		Fallback: t.Fallback.System, Generation: t.Fallback.Generation, AgeSeconds: age(t.Fallback),
		NewLoader: t.NewLoader, SetsEFIVariable: p.Host.Trial.NoEFIVariables,
	}
	if t.Unprotected != "" {
		planned.Protection = report.TrialPartial
	}
	if last := t.LastResort; last.System != "" {
		planned.LastResort = &report.LastResort{Toplevel: last.System, Generation: last.Generation, AgeSeconds: age(last)}
	}
	return planned
}
