package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Way is the way back from a failure. With the zero value the host stays as it is.
type Way struct {
	// System is the old one, which the host activates with the secrets that it had.
	System string
	// Secrets says that only secrets have changed, and that the old ones come back.
	Secrets bool
	// Reboot says that the host leaves its trial boot, and so starts its default entry.
	Reboot bool
	// Profiles go back first, in this order.
	Profiles []job.Target
}

// Stays reports whether nothing goes back.
func (w Way) Stays() bool { return w.System == "" && !w.Secrets && !w.Reboot && len(w.Profiles) == 0 }

// WayBack is the one rule for when the failure that has just ended the phases sends the host back. That failure must have been
// seen to its end on the host, and come before the boot entry: nothing goes back from a verdict that is unknown.
func (r Outcome) WayBack() Way { return r.wayBack(r.MayHaveMigrated() != "") }

// wayBack is that rule for a deploy with or without an upgrade.
func (r Outcome) wayBack(upgraded bool) (way Way) {
	p, end := r.plan, r.End()
	auto := p.GoesBack() && !(upgraded && p.Settings.KeepsUpgrades())
	if r.rebootsBack(auto, upgraded) {
		return Way{Reboot: true, Profiles: r.Profiles().returnable()}
	}
	if _, login := r.ender().(LoggedIn); login && end != nil {
		return r.lockOutRollback()
	}
	if end == nil || !r.Phase().Precedes(job.Finalize) {
		return way
	}
	var bySystem, bySecrets bool
	switch e := r.ender().(type) {
	case Stepped:
		bySystem = e.asksForTheWayBack(r.Record, upgraded)
		bySecrets = bySystem
	case Activated, Restarted, Reviewed:
		if restart, ok := e.(Restarted); ok && restart.Failure != nil {
			return way
		}
		failed := end.Verdict.Is(verdict.Damaged)
		// A unit that dies of its secret ends the deploy ahead of the check that would have asked for the old one.
		bySystem, bySecrets = failed && auto && p.Work != steps.Nothing, failed && (auto || p.HasStepThatGoesBack())
	}
	return r.rollback(bySystem, bySecrets)
}

// rollback returns what to roll back if the failure calls for that with a new system, or with new secrets alone.
func (r Outcome) rollback(bySystem, bySecrets bool) (way Way) {
	p := r.plan
	if bySystem {
		way.Profiles = r.Profiles().returnable()
	}
	onlySecrets := p.Policy.KeepsOldSecrets && r.Secrets().OldKept() && r.Last().HasOldSecrets() && p.Secrets.RollBackAlone(r.Last().OldSecrets)
	switch {
	case onlySecrets:
		way.Secrets = bySecrets
	case bySystem:
		way.System = p.OldSystem()
	}
	return way
}

// lockOutRollback returns what to roll back if the test login after a profile or after new secrets doesn't succeed. The host has no
// rollback timer for these, so the open connection may be the last chance. That also applies after Ctrl-C, which is what people
// press when a login hangs.
func (r Outcome) lockOutRollback() Way {
	switch p := r.plan; {
	case p.Settings.ConfirmTime() == 0:
	case r.Phase().Profile != "":
		return Way{Profiles: r.Profiles().returnable()}
	case r.Phase() == job.Restart && p.Policy.KeepsOldSecrets:
		return r.rollback(p.Work != steps.Nothing, true)
	}
	return Way{}
}

// RolledBackALockOut reports whether the deploy has rolled back because a test login did not succeed.
func (r Outcome) RolledBackALockOut() bool {
	end := r.End()
	return end != nil && end.Verdict == verdict.WentBack && slices.ContainsFunc(r.entries, func(e entry) bool { return is[LoggedIn](e) && e.end != nil })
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
	// ID names the run.
	ID  string
	Why message.Text
	Run
}

func (e WentBack) returned(r *Record) verdict.Returned {
	before := verdict.Since(r.Last())
	if a, ok := last[Activated](r); ok {
		before.Failed = a.baseline(r).Failed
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
		f.doubtsRollback = !e.Proves(r)
	case verdict.NoLogin: // the host stays where it has failed
		failure.Reason, f.end = f.end.Reason, &failure
	}
	return f
}
