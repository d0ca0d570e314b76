package boot

import (
	"cmp"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/bootmenu"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// TrialInput decides whether a reboot is a trial boot, and where the host goes if that fails.
type TrialInput struct {
	Host   Host
	Target Target
	// Reported is what the host says about trial boots.
	Reported host.Trial
	History  History
	// Reboots is [Reboot.IsDue].
	Reboots bool

	// IsWanted says that trialBoot is on, and IsRequired that it is "required".
	IsWanted, IsRequired bool
	// RebootTimeout is how long a host may take for one boot.
	RebootTimeout time.Duration
	// HasTestLogin is false with a confirm timeout of 0.
	HasTestLogin     bool
	ReinstallsLoader bool
	// HasRebootSteps says that the node has duringReboot steps, and SkipsSteps that this run leaves them out.
	HasRebootSteps, SkipsSteps bool
}

// Trial says whether a reboot is a trial boot: the host boots the new system once, and gets its boot entry only if that goes well.
// The zero value is a deploy in which no trial boot could make a difference.
type Trial struct {
	On bool
	// Timer is how long the new system waits for our login before it reboots. With 0, the host never reboots by itself.
	Timer time.Duration
	// Fallback is the host's default during the trial, and so what it boots if the trial fails.
	Fallback Fallback
	// LastResort is the booted system, if Fallback is another one. The host goes on to it only if it sees Fallback fail too.
	// It is zero if there is none.
	LastResort Fallback
	// NewLoader says that the new system is known to bring another build of the boot loader than the one that has booted the host.
	NewLoader bool
	// Obstacle is why the reboot is less protected than the operator has asked for. With On, a power cycle still starts Fallback.
	Obstacle Obstacle

	// isTurnedOff says that only the setting keeps the reboot from being a trial boot.
	isTurnedOff     bool
	isRequired      bool
	setsEFIVariable bool
}

// DecideTrial decides how a reboot is protected.
func DecideTrial(in TrialInput) Trial {
	bootsAnotherSystem := in.Reboots && !in.Host.Booted.isVariantOf(in.Target.Toplevel)
	if !bootsAnotherSystem || in.Host.IsDeployer {
		return Trial{}
	}
	if !in.IsWanted {
		return Trial{isTurnedOff: !in.Host.IsContainer}
	}
	t := in.protect()
	t.isRequired = in.IsRequired
	return t
}

// protect gives the reboot as much protection as the host allows.
func (in TrialInput) protect() Trial {
	layout := in.Target.layoutOn(in.Host)
	if obstacle := in.obstacle(layout); obstacle.Exists() {
		return Trial{Obstacle: obstacle}
	}
	first, last := in.fallbacks()
	firstAsDefault, obstacle := in.forecast(layout, first)
	if obstacle.Exists() {
		return Trial{Obstacle: obstacle}
	}
	t := Trial{
		On:              true,
		Timer:           in.RebootTimeout / 2,
		Fallback:        in.withinLimit(first, firstAsDefault),
		NewLoader:       in.newLoader().Updates(in.Reported.BootedLoader),
		setsEFIVariable: in.Reported.NoEFIVariables,
	}
	if last.exists() {
		t.LastResort, t.Obstacle = in.lastResort(first, last, firstAsDefault.After)
	}
	// The host can't tell a broken system from a deployer that has died, and then nobody would unlock its disk.
	if in.HasRebootSteps {
		t.Timer = 0
		t.Obstacle = Obstacle{Kind: NeedsRebootSteps}
	}
	return t
}

// obstacle is what rules out a trial boot, whichever its fallback is.
func (in TrialInput) obstacle(layout bootmenu.Layout) Obstacle {
	answersPassphrase := in.HasRebootSteps && !in.SkipsSteps
	switch {
	case !in.HasTestLogin:
		return Obstacle{Kind: NoTestLogin}
	case in.ReinstallsLoader:
		return Obstacle{Kind: LoaderReinstalled}
	case in.Host.IsContainer:
		return Obstacle{Kind: Container}
	case in.Reported.Obstacle != host.NoObstacle:
		return Obstacle{Kind: ReportedByHost, Reported: in.Reported.Obstacle}
	case in.replacesLoader(layout):
		return Obstacle{Kind: LoaderReplaced}
	case in.Reported.Passphrase && !answersPassphrase:
		return Obstacle{Kind: Passphrase}
	case in.Reported.Booted == "":
		return Obstacle{Kind: BootedUnknown}
	}
	return Obstacle{}
}

// newLoader is the boot loader of the new system, as the host or else the deployer has read it.
func (in TrialInput) newLoader() host.BootLoader {
	return cmp.Or(in.Reported.WantedLoader, in.Target.Loader)
}

// replacesLoader reports whether the new system is known to have another kind of boot loader, or to keep it elsewhere.
func (in TrialInput) replacesLoader(layout bootmenu.Layout) bool {
	newKind := in.newLoader().Kind
	bootedKind := in.Reported.BootedLoader.Kind
	knowsKinds := newKind != "" && bootedKind != ""
	if knowsKinds && newKind != bootedKind {
		return true
	}
	installer, isRead := layout.Installers[in.Target.Toplevel]
	present, isPresentRead := layout.Installers[in.Host.Profile]
	return isRead && isPresentRead && !installer.SamePlace(present)
}

// forecast goes through what a trial boot does to the boot partition: it copies the new kernel, has the new installer make the
// fallback the default, and finally makes the new system's entry. It returns the second step, and what rules out the trial.
func (in TrialInput) forecast(layout bootmenu.Layout, fallback Fallback) (bootmenu.Change, Obstacle) {
	staged := layout.Staging(in.copySize(layout, in.Target.Toplevel) + bootmenu.Margin)
	asDefault := in.makeDefault(staged, fallback)
	partition, _ := staged.Main()
	switch {
	case partition.Free < 0:
		return asDefault, Obstacle{Kind: NoRoomForKernel}
	case asDefault.MissingSecret != "":
		return asDefault, Obstacle{Kind: FallbackLacksSecret, Secret: asDefault.MissingSecret}
	case asDefault.HasProblem(), in.Target.forecastEntry(asDefault.After.Staging(0)).HasProblem():
		return asDefault, Obstacle{Kind: NoRoomForFallback}
	}
	return asDefault, Obstacle{}
}

// makeDefault simulates the new system's installer, as it makes a fallback the default.
func (in TrialInput) makeDefault(layout bootmenu.Layout, fallback Fallback) bootmenu.Change {
	return layout.SetDefault(bootmenu.Run{InstallerOf: in.Target.Toplevel, Default: fallback.System}, fallback.Generation)
}

// copySize is the room for a copy of a system's kernel and initrd. Until it is built, they may be a quarter larger than the running ones.
func (in TrialInput) copySize(layout bootmenu.Layout, toplevel string) int64 {
	if s, isKnown := layout.Systems[toplevel]; isKnown {
		return s.Kernel.Size + s.Initrd.Size
	}
	running := layout.Systems[in.Host.Running.Toplevel]
	return (running.Kernel.Size + running.Initrd.Size) * 5 / 4
}

// Refusal refuses a reboot that the setting "required" forbids; nil otherwise. That setting doesn't ask for a last resort.
func (t Trial) Refusal() *verdict.Decision {
	breaksPromise := t.Obstacle.Exists() && !t.Obstacle.costsOnlyLastResort()
	if t.isRequired && breaksPromise {
		return verdict.Refuse(cause.Unprotected, "a trial boot is required, but "+t.Note())
	}
	return nil
}

// Systems are the toplevels of the fallbacks, in the order in which the host tries them.
func (t Trial) Systems() []string {
	systems := []string{}
	for _, fallback := range []Fallback{t.Fallback, t.LastResort} {
		if fallback.exists() {
			systems = append(systems, fallback.System)
		}
	}
	return systems
}

// Reached is the fallback that a host is on if it has booted this system. For any other system, it is the first one.
func (t Trial) Reached(booted string) Fallback {
	if t.LastResort.exists() && booted == t.LastResort.System {
		return t.LastResort
	}
	return t.Fallback
}

// WaitLimit is how long to wait for a host that reboots, given the limit for one boot. For each fallback, the host may have to wait
// for its timer and boot again.
func (t Trial) WaitLimit(oneBoot time.Duration) time.Duration {
	if t.Timer <= 0 {
		return oneBoot
	}
	return time.Duration(1+len(t.Systems())) * oneBoot
}
