package boot

import (
	"fmt"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file turns the package's values into sentences and records. It decides nothing.

// String says why the host can't switch; empty if it can.
func (o SwitchObstacle) String() string {
	switch {
	case o.NoCurrentSystem:
		return "the host has no /run/current-system, without which it can't switch; a reboot makes that link again"
	case o.Interface != nil:
		return fmt.Sprintf("the init interface changes (%s -> %s), which needs a reboot", o.Interface.From, o.Interface.To)
	case len(o.Inhibitors) > 0:
		changes := lists.Map(o.Inhibitors, func(d Difference) string { return fmt.Sprintf("%s: %s -> %s", d.Name, d.From, d.To) })
		return "critical components change (" + strings.Join(changes, ", ") + "), which needs a reboot"
	}
	return ""
}

// Reason says why the host reboots; empty if it doesn't.
func (r Reboot) Reason() string {
	switch r.Cause {
	case Forced:
		return "--force was given"
	case CannotSwitch:
		return r.obstacle.String()
	case NewParts:
		return "new " + strings.Join(r.unbooted, ", ")
	case NotBootedYet:
		return "the host has not booted this system yet"
	}
	return ""
}

func (r Reboot) onlyFromBootMenu() string {
	return fmt.Sprintf("the specialisation %q can only be started from the boot menu: in a switch from its base system, %s", r.specialisation, r.obstacleFromBase)
}

// Advice recommends a reboot for these parts of the running system; empty if there are none, or if a reboot follows.
func (r Reboot) Advice(unbooted []string) string {
	if len(unbooted) == 0 || r.IsDue() {
		return ""
	}
	advice := "reboot advised: the new " + strings.Join(unbooted, ", ") + " will not run until then"
	switch r.later {
	case byFlag:
		return advice + " (--reboot=needed)"
	case byOpenTofu:
		return advice + "; add --reboot=needed to the module's flags, and run tofu apply -replace='ADDRESS' with the address that begins this line"
	}
	return advice
}

// String names the obstacle, in a sentence about the host; empty if there is none.
func (o Obstacle) String() string {
	switch o.Kind {
	case NoTestLogin:
		return "a confirm timeout of 0 allows the new system to refuse our login"
	case LoaderReinstalled:
		return "its boot loader is being reinstalled"
	case Container:
		return "it is a container"
	case ReportedByHost:
		return o.Reported.String()
	case LoaderReplaced:
		return host.LoaderReplaced.String()
	case Passphrase:
		return "an encrypted disk may ask for a passphrase, and no duringReboot step answers it"
	case BootedUnknown:
		return "it doesn't know which system it has booted"
	case NoRoomForKernel:
		return "its boot partition has no room for another kernel and initrd"
	case FallbackLacksSecret:
		return "its fallback can't be made the default, because the initrd secret " + o.Secret + " is missing"
	case NoRoomForFallback:
		return "its boot partition has no room to install the fallback beside the new system"
	case NeedsRebootSteps:
		return "it needs its duringReboot steps to boot, so it must not reboot by itself"
	case FallbackCannotWatch:
		return "its systemd can't watch that boot"
	case LastResortLacksSecret:
		return "the system that it booted last lacks its initrd secret " + o.Secret
	case NoRoomForLastResort:
		return "its boot partition has no room for the kernel that it booted last"
	}
	return ""
}

// Name is how people know the system.
func (f Fallback) Name() string { return report.FallbackName(f.Generation, f.HasBooted) }

func (t Trial) whyUnprotected() string {
	if t.Obstacle.costsOnlyLastResort() {
		return "its only fallback, " + t.Fallback.Name() + ", is not known to boot, and " + t.Obstacle.String()
	}
	return t.Obstacle.String()
}

// Note warns that the reboot is less protected than the operator has asked for; empty if it isn't.
func (t Trial) Note() string {
	switch {
	case !t.Obstacle.Exists():
		return ""
	case t.Obstacle.costsOnlyLastResort():
		return "the host may not recover from a failed boot: " + t.whyUnprotected()
	}
	return "the host won't recover from a failed boot by itself: " + t.whyUnprotected()
}

// Describe is the record for the verb plan; nil if no trial boot could make a difference.
func (t Trial) Describe(now time.Time) *report.PlannedTrial {
	switch {
	case t.On:
		return t.describeFallbacks(now)
	case t.Obstacle.Exists():
		return &report.PlannedTrial{Protection: report.TrialImpossible, Reason: t.whyUnprotected()}
	case t.isTurnedOff:
		return &report.PlannedTrial{Protection: report.TrialOff}
	}
	return nil
}

func (t Trial) describeFallbacks(now time.Time) *report.PlannedTrial {
	planned := &report.PlannedTrial{
		Protection:      report.TrialFull,
		Reason:          t.whyUnprotected(),
		TimerSeconds:    t.Timer.Seconds(),
		Fallback:        t.Fallback.System,
		Generation:      t.Fallback.Generation,
		AgeSeconds:      t.Fallback.ageInSeconds(now),
		NewLoader:       t.NewLoader,
		SetsEFIVariable: t.setsEFIVariable,
	}
	if t.Obstacle.Exists() {
		planned.Protection = report.TrialPartial
	}
	if last := t.LastResort; last.exists() {
		planned.LastResort = &report.LastResort{Toplevel: last.System, Generation: last.Generation, AgeSeconds: last.ageInSeconds(now)}
	}
	return planned
}

func (f Fallback) ageInSeconds(now time.Time) float64 {
	if f.Since.IsZero() {
		return 0
	}
	return max(0, now.Sub(f.Since).Truncate(time.Second).Seconds())
}

// LoaderChanges warns that nobody can read what the host boots, because NixOS leaves the old loader and its menu in place.
const LoaderChanges = "the boot loader changes, but the firmware may keep starting the old one, and with it an old system; check the boot order before you reboot"

// Note says what is unusual about the boot entry of a deploy that goes ahead; empty if nothing is.
func (e Entry) Note() string {
	switch {
	case e.expectsFailure:
		return "the boot entry can't be made until there is room: " + e.Forecast.Problem()
	case e.ChangesLoader:
		return LoaderChanges
	case e.Forecast.NewGeneration:
		return fmt.Sprintf("the system becomes generation %d, because its old generation is beyond the boot loader's configurationLimit", e.Forecast.After.Current)
	}
	return ""
}

func (e Entry) wontFit() string { return e.Forecast.Problem() + " (--no-check skips this estimate)" }

// RoomWarning tells the verb plan that a separate boot partition could not be checked; empty if it could.
func (e Entry) RoomWarning() string {
	if !e.isRoomUnknown {
		return ""
	}
	return "can't tell whether the boot partition has room: " + e.Forecast.Unknown
}
