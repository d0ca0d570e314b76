package job

import (
	"time"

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
	// Fallback is the system that the host boots if the trial fails, and Generation is its number, or 0 without one.
	Fallback   string
	Generation int
	// SetsDefault says that Fallback must become the default first, because the present default is not known to boot.
	SetsDefault bool
	// Unprotected is why the host won't recover by itself although the operator has asked for that. With On, a power cycle still
	// starts Fallback.
	Unprotected string
}

// MayTrial reports whether the probe has to ask what a trial boot needs.
func (j *Job) MayTrial() bool {
	return j.Settings.TrialMode() != nodemap.TrialNever && j.RebootMode != nodemap.RebootNever && !j.Here
}

// bootsAnotherSystem reports whether the host reboots into a system that it has not booted this time.
func (p *Plan) bootsAnotherSystem() bool {
	booted := p.Host.Booted
	return p.Reboot != "" && booted != p.ToBoot() && p.Host.BaseOf(booted) != p.ToBoot()
}

func (p *Plan) trial() Trial {
	if !p.MayTrial() || !p.bootsAnotherSystem() {
		return Trial{}
	}
	if why := p.trialObstacle(); why != "" {
		return Trial{Unprotected: why}
	}
	h := p.Host
	t := Trial{On: true, Timer: p.Limits.Reboot / 2, Fallback: h.Profile, Generation: h.Generation}
	if !p.defaultIsSafe() {
		t.Fallback, t.Generation, t.SetsDefault = h.Trial.Booted, h.Trial.BootedGeneration, true
	}
	// The host can't tell a broken system from a deployer that has died, and then nobody would unlock its disk.
	if len(p.Node.DuringReboot) > 0 {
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
	case h.Trial.Passphrase && len(p.DuringReboot()) == 0:
		return "an encrypted disk may ask for a passphrase, and no duringReboot step answers it"
	case h.Trial.Booted == "":
		return "it doesn't know which system it has booted"
	}
	return ""
}

// defaultIsSafe reports whether the host's default entry is a good place to fall back to: the host has booted it, or runs it and
// has booted its kernel. After a plain switch the default has the new kernel already. After a trial boot that has not succeeded,
// the booted system is the worse one.
func (p *Plan) defaultIsSafe() bool {
	h := p.Host
	if boots, _ := h.Boots(h.Profile); !boots || h.Profile == p.ToBoot() {
		return false
	}
	runs := h.BaseOf(h.Running) == h.Profile
	return h.Profile == h.Trial.Booted || h.Trial.WasFallback || (runs && h.Trial.SameKernel)
}

// FallbackName is how people know the system that the host boots if the trial fails.
func (t Trial) FallbackName() string { return report.FallbackName(t.Generation) }

// RebootLimit is how long to wait for a host that reboots. After a trial it may have to wait for its timer and boot again.
func (p *Plan) RebootLimit() time.Duration {
	if p.Trial.Timer > 0 {
		return 2 * p.Limits.Reboot
	}
	return p.Limits.Reboot
}

// clearsTrial reports whether the deploy removes what the trial boot of an earlier one has left.
func (p *Plan) clearsTrial() bool {
	return p.Host.Trial.Left && (p.Goal.Activates() || p.Goal.Boots()) && !p.Nested
}

// unprotectedNote warns that the reboot is not protected as the operator has asked.
func (p *Plan) unprotectedNote() string {
	if p.Trial.Unprotected == "" {
		return ""
	}
	return "the host won't recover from a failed boot by itself: " + p.Trial.Unprotected
}

// unprotectedReboot refuses a reboot that the setting "required" forbids.
func (p *Plan) unprotectedReboot() *verdict.Decision {
	if p.Settings.TrialMode() != nodemap.TrialRequired || p.Trial.Unprotected == "" {
		return nil
	}
	return refuses("a trial boot is required, but "+p.unprotectedNote(), cause.Unprotected)
}

// describeTrial is for the verb plan; nil if no trial boot could make a difference.
func (p *Plan) describeTrial() *report.PlannedTrial {
	switch t := p.Trial; {
	case t.On && t.Unprotected == "":
		return &report.PlannedTrial{Protection: report.TrialFull, Fallback: t.Fallback, Generation: t.Generation, TimerSeconds: t.Timer.Seconds()}
	case t.On:
		return &report.PlannedTrial{Protection: report.TrialPartial, Reason: t.Unprotected, Fallback: t.Fallback, Generation: t.Generation}
	case t.Unprotected != "":
		return &report.PlannedTrial{Protection: report.TrialImpossible, Reason: t.Unprotected}
	case p.bootsAnotherSystem() && !p.Here && p.Host.Container == "":
		return &report.PlannedTrial{Protection: report.TrialOff}
	}
	return nil
}
