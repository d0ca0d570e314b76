package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/stale"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// A switch may start an application with a new password while its database still has the old one. This file decides which
// units get a second start after the restarts, and are judged only then.

// awaitingRestarts are the newly failed units that share a changed secret with a service that is yet to restart, and the units
// that are down with them.
func (r System) awaitingRestarts(before verdict.Baseline, now host.Host) []string {
	sharers := r.plan.Stale.Sharers(stale.Switched{
		Stale: now.Stale, Sharers: now.SecretFacts.Sharers, OldSecrets: now.SecretFacts.Old, Units: now.Units, Failed: now.FailedUnits,
	})
	units := slices.DeleteFunc(r.blame().Failures(before, now), func(unit string) bool { return !slices.Contains(sharers, unit) })
	damage := verdict.DamageOf(now)
	down := slices.Concat(damage.Stopped, damage.Unstarted)
	known := now.Units.ByName()
	for i := 0; i < len(units); i++ {
		for _, dependent := range known[units[i]].WantedBy {
			if slices.Contains(down, dependent) && !slices.Contains(units, dependent) {
				units = append(units, dependent)
			}
		}
	}
	return units
}

// secondStarts are those units of an activation, if nothing else has gone wrong.
func (e *Activated) secondStarts(r *Record, a verdict.Activated) []string {
	isConfirmed := e.Login == nil || *e.Login == Login{}
	if !isConfirmed || r.Phase() != job.Switch || !r.plan.Takes(job.Restart) {
		return nil
	}
	units := r.System().awaitingRestarts(a.Baseline, a.After)
	a.Blame.Ignore = func(unit string) bool { return slices.Contains(units, unit) || r.job.Node.Ignores(unit) }
	if verdict.Activation(a).Verdict != verdict.Switched {
		return nil
	}
	return units
}

func secondStartNote(units []string) string {
	return "failed at first, while a service that it needs still had the old secret: " + strings.Join(units, ", ")
}

// SecondStarts are the units that the last switch, forward or back, has left for the restart that follows it.
func (r System) SecondStarts() []string {
	for i, entry := range slices.Backward(r.entries) {
		switch e := entry.event.(type) {
		case Restarted:
			return nil
		case Activated:
			return entry.secondStarts
		case WentBack:
			return r.awaitingRestarts(e.returned(r.until(i)).Baseline, e.Host)
		}
	}
	return nil
}

// AcceptanceDue reports whether the host is to learn now that an activation went well, and names that. Before the second starts
// have succeeded, the next deploy would take their units for old failures.
func (r System) AcceptanceDue() (id string, due bool) {
	if back, ok := last[WentBack](r.Record); ok {
		return back.ID, r.isRollbackRepaired()
	}
	a := r.activation()
	if a == nil || a.Accepts || r.End() != nil || len(r.SecondStarts()) > 0 {
		return "", false
	}
	return a.ID, true
}

func (r System) isRollbackRepaired() bool {
	return slices.ContainsFunc(r.entries, func(e entry) bool { return e.provesRollback })
}

// rollbackAfter is the finding of a restart during the cleanup. If an automatic rollback has left units for it, this judges
// the rollback again.
func (r System) rollbackAfter(restart verdict.Renewed) finding {
	f := finding{seen: &restart.After}
	i := slices.IndexFunc(r.entries, is[WentBack])
	if i < 0 || r.End().Verdict != verdict.WentBack || len(r.SecondStarts()) == 0 {
		return f
	}
	var repaired []string
	for _, unit := range restart.Restarted {
		if unit.Works(restart.After) {
			repaired = append(repaired, unit.Name)
		}
	}
	back := r.entries[i].event.(WentBack).returned(r.until(i))
	back.Blame.Ignore = func(unit string) bool { return slices.Contains(repaired, unit) || r.job.Node.Ignores(unit) }
	back.Later = &restart.After
	f.end = new(*r.End())
	f.end.Reason = verdict.Return(back).Reason
	f.provesRollback = back.Proves() && len(repaired) == len(restart.Restarted)
	return f
}
