package job

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/lock"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// decideLock comes last, because what a job waits for depends on its phases and its refusal.
func (p *Plan) decideLock() lock.Plan {
	h := p.Host
	leftJobs := len(h.SwitchJobs) > 0 && h.LockHolder == "" && h.Unproven != nil
	in := lock.Input{
		Tenure: p.Tenure,
		Job: lock.Job{
			ChangesHost: p.Goal != GoalVisit && p.Goal.ChangesHosts() && !p.hasNoSecretsToPlace(h),
			CanLock:     p.CanHold(), ForcesUnlock: p.Rollback.ForcesUnlock(), End: p.End,
			StartsSystem: p.MakesRun(), SystemDue: p.SystemDue, HasSteps: p.HasSteps(),
			ActsEarly:          len(p.Before) > 0 || p.Takes(FirstProfiles),
			Switches:           p.Takes(Switch) && p.Needs(verdict.ActActivate),
			RestartsForSecrets: p.Secrets.Due && p.Takes(Restart),
			Patience:           time.Duration(p.Limits.LockAttempts) * p.Limits.LockInterval, SwitchLimit: p.Settings.SwitchLimit(),
		},
		Host: lock.Host{Lock: h.Hold, Guards: h.Guards, IsSwitching: verdict.UnderWay(h), HasOwnSwitch: h.Switching() || leftJobs},
	}
	if i := slices.IndexFunc(h.Runs, func(r host.Run) bool { return r.Name == host.Activating && r.State == "running" }); i >= 0 {
		in.Host.Activation = &h.Runs[i]
	}
	for _, guard := range h.Guards {
		if back := h.WayBack(guard.ID); back != nil && back.System == h.Running {
			in.Host.RotationGuards = append(in.Host.RotationGuards, guard.ID)
		}
	}
	return lock.Decide(in)
}

// HoldID is the deploy under whose lock the one with this id works.
func (p *Plan) HoldID(id string) string {
	if p.Nested {
		return p.Host.Hold.Run
	}
	return id
}

// CanHaveGuard reports whether the host can undo the deploy by itself. That takes root and systemd, and a connection to lose.
func (p *Plan) CanHaveGuard() bool { return p.CanHold() && !p.Here && p.Settings.ConfirmTime() > 0 }

// CanHold is false without root or NixOS, where only profiles are deployed. Each of those keeps its own activations apart.
func (p *Plan) CanHold() bool { return !p.Node.NoSystem || p.Host.NixOS && p.Host.UID == 0 }

// NeedsHold reports whether a phase begins with the hold. On a host that is as wanted, a step takes it only when it acts.
func (p *Plan) NeedsHold(phase Phase) bool {
	return phase.Writes != Nothing && DryActivate.Precedes(phase) && (phase.Step == "" || p.Work != steps.Nothing)
}

// HoldsByActivation reports whether the phase begins by starting an activation, whose script can take the hold.
func (p *Plan) HoldsByActivation(phase Phase) bool {
	return phase == Switch && p.Needs(verdict.ActActivate) && p.Host.ActiveRun(host.Activating, p.ToRun()) == nil
}

// EndsWith reports whether nothing is left to write after the phase, if that makes a good boot entry.
func (p *Plan) EndsWith(phase Phase) bool {
	return phase == Finalize && phase == p.Phases[len(p.Phases)-1] && !p.Nested &&
		!p.HasSteps() && len(p.Host.OpenSteps) == 0 && !p.Secrets.Due
}
