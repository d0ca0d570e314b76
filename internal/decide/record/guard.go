package record

import (
	"cmp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the events of the guard, apart from the rollback of a switch.

// Guarded is the record of a guard that has acted on steps, profiles or restarts. The phase that finds that out fails.
type Guarded struct {
	Rescue host.Rescue
	// Host is the reading after the guard's end.
	Host host.Host
}

func (e Guarded) assess(r *Record) (f finding) {
	story := e.Rescue.Story("; ")
	if end := r.End(); end != nil && end.Verdict.Good() {
		return ends(verdict.AfterFailed, story).because(cause.StepsUndone)
	}
	if e.Host.Running != r.Last().Running { // it has switched back; its other undos are followed by a reading of their own
		f.seen = &e.Host
	}
	f.quote(story)
	return f
}

// UndoneBy returns the events for the steps whose undo a guard has run.
func (r Steps) UndoneBy(rescue host.Rescue) (all []Undone) {
	for _, step := range slices.Backward(slices.Concat(r.job.Node.Before, r.job.Node.After)) {
		undo := rescue.UndoOf(host.UndoOfStep, steps.Line(step.Name))
		if undo == nil {
			continue
		}
		e := Undone{Step: step}
		if undo.Failed {
			e.Failure = &cause.Failure{Text: message.Of("its undo failed; see /run/deploy-ssh/" + rescue.Run + "/undo.log on the host")}
		}
		all = append(all, e)
	}
	return all
}

// MoreFollow reports whether the deploy goes on from a step that has succeeded to another one.
func (r Steps) MoreFollow() bool { return r.Phase().Step != "" && r.End() == nil && r.Untaken() != "" }

// GuardHasUndone reports whether the guard has activated a profile's old generation, or tried to.
func (r Profiles) GuardHasUndone(name string) bool {
	return lastOrZero[Guarded](r.Record).Rescue.UndoOf(host.UndoOfProfile, name) != nil
}

// GuardMayRestore reports whether the host has old secrets that its guard could bring back. A rollback keeps none.
func (r Secrets) GuardMayRestore() bool { return r.OldKept() && r.plan.Policy.KeepsOldSecrets }

// AreSettled reports whether a test login has succeeded since the deploy placed its secrets.
func (r Secrets) AreSettled() bool {
	return slices.ContainsFunc(r.entries[r.at(secretsWritten)+1:], func(e entry) bool {
		login, isLogin := e.event.(LoggedIn)
		return e.marks&activated != 0 || (isLogin && login.Failure == nil)
	})
}

// GuardedLogin is a test login after steps or a profile.
type GuardedLogin struct {
	// BeforeUndo is why they were undone; nil if they were not.
	BeforeUndo *cause.Failure
	// Failure is that of the last login.
	Failure *cause.Failure
	// Unsettled is why the guard has not heard of a login that succeeded.
	Unsettled *cause.Failure
}

// Event is what the login means, after something that people know by this name.
func (l GuardedLogin) Event(after string) Event {
	switch {
	case l.Unsettled != nil:
		return Unsettled{After: after, Failure: l.Unsettled}
	case l.BeforeUndo != nil && l.Failure == nil:
		return LoginRegained{After: after, Failure: l.BeforeUndo}
	}
	return LoggedIn{After: after, Failure: cmp.Or(l.BeforeUndo, l.Failure)}
}

// LoginRegained says that a test login has succeeded after an undo. Failure is that of the login before it.
type LoginRegained struct {
	After   string
	Failure *cause.Failure
}

func (e LoginRegained) assess(r *Record) finding {
	why := message.Of("after "+e.After+": ", loginFailure(e.Failure, false), "\nlogins work again since the undo")
	if end := r.End(); end != nil { // a step has failed, and may ask for a rollback
		return finding{detail: end.Reason.Whole(), notes: message.Notes{why}}
	}
	return ends(verdict.AfterFailed, why).because(cause.StepsUndone)
}

// Unsettled says why the deploy could not settle its guard, which may yet act unless it has done so.
type Unsettled struct {
	After   string
	Failure *cause.Failure
}

func (e Unsettled) assess(r *Record) finding {
	why := message.Of("after "+e.After+": ", e.Failure.Text)
	switch {
	case r.Phase() == job.Switch && e.Failure.Interrupted:
		return Interrupted{}.assess(r)
	case r.Phase() == job.Switch && happened[Guarded](r):
		return ends(verdict.BeforeFailed, why)
	}
	return ends(verdict.Unknown, why)
}
