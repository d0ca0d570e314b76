package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Unread names the missing secrets that a rollback could not read or place.
type Unread []string

func (e Unread) assess(r *Record) finding {
	return Note("these secrets stay missing, because they can't be read or placed: " + r.plan.Secrets.WithUnits(e)).assess(r)
}

// leftMissing are the secrets that a rollback has found missing and not placed.
func (r Secrets) leftMissing() []string {
	if r.job.NoSecrets {
		return r.plan.Secrets.Lost
	}
	return lastOrZero[Unread](r.Record)
}

// Unsupplied are the units that need a secret which stays missing.
func (r Secrets) Unsupplied() []string { return r.plan.Secrets.UnitsNeeding(r.leftMissing()) }

// Starved are the units that a rollback leaves down without their secrets.
type Starved []string

// Starved returns them once the boot entry is made, and before any step can return the host to its pool.
func (r Secrets) Starved(next job.Phase) Starved {
	if r.End() != nil || !job.LateFinalize.Precedes(next) || happened[Starved](r.Record) {
		return nil
	}
	down := slices.Clone(lastOrZero[Restarted](r.Record).Starved)
	if r.job.NoSecrets { // a unit that systemd skips while it waits for its secret gets only a note; see [Needs]
		failing := slices.Concat(down, r.Last().FailedUnits, r.Last().Restarting)
		down = slices.DeleteFunc(r.Unsupplied(), func(unit string) bool { return !slices.Contains(failing, unit) })
	}
	return slices.DeleteFunc(down, r.job.Node.Ignores)
}

func (e Starved) assess(r *Record) (f finding) {
	reason := "the host lacks " + strings.Join(r.Secrets().leftMissing(), ", ") + ", and these units are down: " + strings.Join(e, ", ")
	d := verdict.Decision{Verdict: verdict.Degraded, Reason: message.Of(reason), Units: e, Cause: cause.Cause{Kind: cause.AwaitedSecrets}}
	if !f.accepts(r, d) {
		f.end = &d
	}
	return f
}

// refilledFor reports whether a rollback has placed the map's value of a secret that one of these units needs.
func (r Secrets) refilledFor(units []string) bool {
	users := r.plan.Secrets.UnitsNeeding(lastOrZero[Placed](r.Record).Names)
	return r.plan.Secrets.Refills && slices.ContainsFunc(units, func(unit string) bool { return slices.Contains(users, unit) })
}

// changedAlone names the secrets that a deploy has placed on a host that keeps its system.
func (r Secrets) changedAlone() []string {
	changes := r.Outcome().changes()
	if changes == nil || !r.plan.IsUpToDate || !r.plan.Policy.ReplacesSecrets {
		return nil
	}
	return changes.Secrets
}
