package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file decides whether a failed or interrupted upgrade may get its boot entry. Without that, the next reboot would downgrade its services.

// EntryObstacle says why the boot entry of a failed deploy would not be safe, as far as the record shows; empty if it would be.
// [Outcome.BrokenUnits] must be checked too.
func (r Outcome) EntryObstacle() string {
	p, a := r.plan, r.assessment()
	onlyInterrupted := happened[Cancelled](r.Record) && r.has(activated) && r.FailedWatch() == nil && !happened[WentBack](r.Record)
	switch {
	case p.Trial.On:
		return "the new system has not passed its trial boot"
	case !p.Takes(job.Finalize) || happened[Finalized](r.Record) || (r.took(job.Finalize) && !onlyInterrupted) || !p.Policy.MayBeUndone:
		return "this deploy makes no boot entry"
	case (r.ownFailure() == nil && !onlyInterrupted) || a.Runs != p.ToRun():
		return "the activation itself has not succeeded"
	case len(lastOrZero[Activated](r.Record).Run.Host.SecretFacts.Undecrypted) > 0:
		return "the network or the login may need a missing secret"
	case happened[RestartsLeft](r.Record):
		return "no test login has followed the restarts"
	case a.EntryObstacle != "" && !onlyInterrupted:
		return a.EntryObstacle
	case r.MayNotBoot(lastOrZero[Inspection](r.Record)):
		return "the new system may not boot"
	}
	return ""
}

// Cancelled says that the operator has interrupted the run by the time that the phases are over.
type Cancelled struct{}

func (Cancelled) assess(*Record) finding { return finding{} }

// MayKeepUpgrade reports whether the activation could do without its test login and get its boot entry, as far as the record
// shows before it. New secrets or an accepted lock-out leave too much doubt.
func (r Outcome) MayKeepUpgrade() bool {
	p := r.plan
	makesEntry := p.Takes(job.Finalize) && p.Policy.MayBeUndone && !p.Trial.On && !r.MayNotBoot(lastOrZero[Inspection](r.Record))
	mayLockOut := r.Secrets().involved() || slices.ContainsFunc(r.Dangers(), danger.Danger.CutsOff)
	return r.Phase() == job.Switch && makesEntry && !mayLockOut
}

// MayLeaveUpgrade reports whether an interrupt has left such an activation running, over a connection that was never lost.
func (r Outcome) MayLeaveUpgrade() bool {
	e, _ := last[Activated](r.Record)
	isLeftRunning := r.End().Cause.Kind == cause.SwitchLeftRunning && e.Return == nil && !e.Run.Seen
	hasGuard := e.Confirm > 0 && e.Old == e.From.Running
	return isLeftRunning && hasGuard && e.Run.Reconnects == 0 && r.MayKeepUpgrade()
}

// UpgradeLeft has the major upgrades that the host was asked to keep. It is empty if the deploy has only moved data.
type UpgradeLeft []upgrade.Upgrade

func (e UpgradeLeft) assess(r *Record) finding {
	activation, _ := last[Activated](r)
	kept := "the moved data"
	if len(e) > 0 {
		kept = "the upgrade of " + upgrade.List(e)
	}
	return ends(verdict.Unknown, activation.Run.explain(*r.End()).Reason, "\nthe host keeps "+kept,
		" and makes its boot entry, unless the switch fails or touches sshd, the firewall or the network; then it rolls back",
		"\nto finish the deploy, run the same command again").because(cause.SwitchLeftRunning)
}

// MayNotBoot reports whether a search has found a danger for the boot that nobody has accepted, or has not finished.
func (r *Record) MayNotBoot(e Inspection) bool {
	return e.Failure != "" || slices.ContainsFunc(e.judged(r), func(d danger.Danger) bool { return d.StopsBoot() && !d.Accepted })
}

// BrokenUnits are those that have ended the deploy, or would have if a step had not. A healthy deploy makes its boot entry
// despite all other failures, such as that of a unit which only waits for the network.
func (r Outcome) BrokenUnits() []string {
	probe := r.plan.Host
	baseline := verdict.BaselineOf(probe, verdict.Notes{Activation: verdict.UnprovenActivation(probe)})
	newlyFailed := r.System().blame().Failures(baseline, r.Last())
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(r.End().Units, newlyFailed))))
}

// EntryWithheld is what the checks on the host have found against the boot entry of a failed upgrade.
type EntryWithheld string

func (EntryWithheld) assess(*Record) finding { return finding{} }

// FailedWatch is what the host remembers about an upgrade that was kept. As after a late failure, rollbacks then skip the system,
// and deploying it again fails until it works, even after a reboot. It is nil if the system has not failed.
func (r Outcome) FailedWatch() *host.WatchRecord {
	if r.ownFailure() == nil || r.End().Verdict == verdict.Unfinalized {
		return nil
	}
	watch := &host.WatchRecord{State: host.WatchFailed, NewSystem: true, Units: r.End().Units}
	if step, ok := r.failure().(Stepped); ok {
		watch.Checks = []string{step.Name}
	}
	return watch
}

// UpgradeKept is the run that makes the boot entry of a failed or interrupted upgrade.
type UpgradeKept struct{ Run }

// failure is empty if the host boots the new system now.
func (e UpgradeKept) failure(r *Record) message.Text {
	if i := slices.IndexFunc(r.entries, is[UpgradeKept]); i >= 0 {
		r = r.until(i)
	}
	if d := e.finalization(r); d.Verdict != verdict.Switched {
		return d.Reason
	}
	return nil
}

func (e UpgradeKept) assess(r *Record) finding {
	f := e.finding()
	if f.detail = e.failure(r).Whole(); f.detail == "" {
		e.describeEntry(r.plan, &f)
		if r.End().Verdict == verdict.Unfinalized {
			f.end = new(verdict.Unknown.Because("interrupted before the deploy had finished"))
		}
	}
	return f
}
