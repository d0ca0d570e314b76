package job

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Tenure is what a deploy knows about its right to the host, beside the probe.
type Tenure struct {
	// Orphaned says that the probe shows the hold of a process of this user and machine that had ended before the probe began.
	Orphaned bool
	// Nested says that the lock belongs to the deploy-ssh that has started this one, in a step. This run then works under
	// that lock, and leaves it in place.
	Nested bool
	// Preceded says that another deploy has taken the host since the probe, and Holds that this one has.
	Preceded, Holds bool
	// PassedFreeze says that a host without a lock was not frozen right before the deploy's first change.
	PassedFreeze bool
}

// activationWait is how long a deploy with steps waits for an activation, unless its own limit is shorter. Steps
// don't run beside one, because a dump must not be that of a half-migrated database.
const activationWait = 10 * time.Minute

// Awaited says what the deploy waits for before it decides anew, and for how long at most; empty for nothing.
func (p *Plan) Awaited() (what string, limit time.Duration) {
	h, budget := p.Host, time.Duration(p.Limits.LockAttempts)*p.Limits.LockInterval
	activation := slices.IndexFunc(h.Runs, func(r host.Run) bool { return r.Name == host.Activating && r.State == "running" })
	switch {
	case p.Holds || p.Goal == GoalVisit || !p.Goal.ChangesHosts() || p.hasNoSecretsToPlace(p.Host):
	case p.Preceded:
		return "another deploy", budget
	case p.End != nil && (p.End.Verdict == verdict.Unusable || p.End.Verdict == verdict.Stale): // no wait mends that
	case p.End != nil && p.End.Cause.Kind == cause.Frozen: // the guard of a dead deploy must be left alone, too
	case h.Hold != nil && h.Hold.IsGuard() && !p.TakesOver():
		return h.Hold.String(), max(budget, guardWait)
	case h.Hold != nil && !p.TakesOver() && !p.Nested:
		return h.Hold.String(), budget
	// That of a killed deploy, or of a program that takes no hold. Which steps are due depends on what the host runs
	// afterwards, and a dump must not be made meanwhile.
	case activation >= 0 && p.HasSteps() && p.End == nil && !p.StopsSwitch():
		r := h.Runs[activation]
		return "run " + r.ID + ", which activates " + r.System, min(activationWait, cmp.Or(p.Settings.SwitchLimit(), activationWait))
	case len(p.AbandonedGuards()) > 0:
		return "the guard of an earlier deploy", max(budget, guardWait)
	}
	return "", 0
}

// TakesOver reports whether the deploy takes the host from one that holds it.
func (p *Plan) TakesOver() bool {
	return p.Host.Hold != nil && !p.Nested && (p.Orphaned || p.Rollback.ForcesUnlock())
}

// BesideAnother reports whether another deploy, or an activation that it has left behind, was still at work on the host when this
// run last probed it, and this run has not replaced that deploy.
func (p *Plan) BesideAnother() bool {
	locked := p.Host.Hold != nil && !p.TakesOver()
	return p.Nested || (!p.Holds && (locked || verdict.UnderWay(p.Host)))
}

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
