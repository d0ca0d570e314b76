package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Unread names the missing secrets that a rollback could not read or place.
type Unread []string

func (e Unread) assess(r *Record) finding {
	return Note("these secrets stay missing, because they can't be read or placed: " + r.plan.DescribeNeeds(e)).assess(r)
}

// Unsupplied are the units that need one of those.
func (r Secrets) Unsupplied() []string {
	unread, _ := last[Unread](r.Record)
	return r.plan.UnitsNeeding(unread)
}

// Starved are the units that a rollback leaves down without their secrets.
type Starved []string

// Starved returns them once the boot entry is made, and before any step can return the host to its pool.
func (r Secrets) Starved(next job.Phase) Starved {
	if r.End() != nil || !job.LateFinalize.Precedes(next) || happened[Starved](r.Record) {
		return nil
	}
	restart, _ := last[Restarted](r.Record)
	return slices.DeleteFunc(slices.Clone(restart.Starved), r.job.Node.Ignores)
}

func (e Starved) assess(r *Record) (f finding) {
	unread, _ := last[Unread](r)
	reason := "the host lacks " + strings.Join(unread, ", ") + ", and these units are down: " + strings.Join(e, ", ")
	d := verdict.Decision{Verdict: verdict.Degraded, Reason: reason, Units: e, Cause: cause.Cause{Kind: cause.AwaitedSecrets}}
	if !f.accepts(r, d) {
		f.end = &d
	}
	return f
}

// changedAlone names the secrets that a deploy has placed on a host that keeps its system.
func (r Secrets) changedAlone() []string {
	changes := r.Outcome().changes()
	if changes == nil || r.plan.AsWanted == "" || r.plan.Rollback != nil {
		return nil
	}
	return changes.Secrets
}
