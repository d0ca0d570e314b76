package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Way is the way back from a failure. With the zero value the host stays as it is.
type Way struct {
	// System is the old one, which the host activates with the secrets that it had.
	System string
	// Secrets says that only secrets have changed, and that the old ones come back.
	Secrets bool
	// Profiles go back first, in this order.
	Profiles []job.Target
}

// Stays reports whether nothing goes back.
func (w Way) Stays() bool { return w.System == "" && !w.Secrets && len(w.Profiles) == 0 }

// WayBack is the one rule for when the failure that has just ended the phases sends the host back. That failure must have been
// seen to its end on the host, and come before the boot entry: nothing goes back from a verdict that is unknown.
func (r *Record) WayBack() (way Way) {
	p, end := r.plan, r.End()
	if r.MayBeLockedOut() {
		return Way{Profiles: r.lockOutRollback()}
	}
	if end == nil || !r.Phase().Precedes(job.Finalize) {
		return way
	}
	var bySystem, bySecrets bool
	switch e := r.ender().(type) {
	case Stepped:
		bySystem = e.asksForTheWayBack(r)
		bySecrets = bySystem
	case Activated, Restarted, Reviewed:
		if restart, ok := e.(Restarted); ok && restart.Failure != nil {
			return way
		}
		failed := slices.Contains([]verdict.Verdict{verdict.ActivationFailed, verdict.Partial, verdict.Degraded}, end.Verdict)
		// A unit that dies of its secret ends the deploy ahead of the check that would have asked for the old one.
		bySystem, bySecrets = failed && p.GoesBack() && p.Work != steps.Nothing, failed && (p.GoesBack() || p.HasStepThatGoesBack())
	}
	if bySystem {
		way.Profiles = r.returnable()
	}
	onlySecrets := p.Rollback == nil && r.KeptSecrets() && r.Last().HasOldSecrets() && p.OnlySecretsGoBack(r.Last().OldSecrets)
	switch {
	case onlySecrets:
		way.Secrets = bySecrets
	case bySystem:
		way.System = p.OldSystem()
	}
	return way
}

// MayBeLockedOut reports whether the deploy has ended with a test login that failed or was interrupted.
func (r *Record) MayBeLockedOut() bool {
	_, login := r.ender().(LoggedIn)
	return login && r.End() != nil
}

// lockOutRollback returns the profiles to roll back if the test login of this phase doesn't succeed. The host has no rollback
// timer for them, so the open connection may be the last chance. That also applies after Ctrl-C, which is what people press
// when a login hangs.
func (r *Record) lockOutRollback() []job.Target {
	if r.Phase().Profile == "" || r.plan.Settings.ConfirmTime() == 0 {
		return nil
	}
	return r.returnable()
}

// ender is the event that has ended the deploy.
func (r *Record) ender() Event {
	for _, e := range slices.Backward(r.entries) {
		if e.end != nil {
			return e.event
		}
	}
	return nil
}

// SecretsRejected follows a [Way] with Secrets. The cleanup brings back the old ones.
type SecretsRejected struct{}

func (SecretsRejected) assess(*Record) finding { return finding{} }

// WentBack is the activation of the old system, because the new one has failed.
type WentBack struct {
	Why string
	Run
}

func (e WentBack) returned(r *Record) verdict.Returned {
	before := r.Last()
	if a, ok := last[Activated](r); ok {
		before.FailedUnits = a.baseline(r).FailedUnits
	}
	back := e.Run.returned(r, before, r.plan.OldSystem(), e.Why)
	back.Damage = verdict.DamageOf(e.Host)
	return back
}

// Proves reports whether the host works on its old system. Ask before the event is added.
func (e WentBack) Proves(r *Record) bool {
	back := e.returned(r)
	return verdict.Return(back).Verdict == verdict.RolledBack && back.Proves()
}

func (e WentBack) assess(r *Record) finding {
	f, failure := e.finding(), *r.End()
	switch f.end = new(e.judgeReturn(e.returned(r))); f.end.Verdict {
	case verdict.RolledBack:
		f.end.Verdict, f.end.Units, f.end.Log, f.end.Notes = verdict.WentBack, failure.Units, failure.Log, slices.Clone(failure.Notes)
		if !e.Proves(r) {
			f.end.Notes = append(f.end.Notes, "the old system is not known to work either, so deploying it will activate it again")
		}
	case verdict.NoLogin: // the host stays where it has failed
		failure.Reason, f.end = f.end.Reason, &failure
	}
	return f
}
