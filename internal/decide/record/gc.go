package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// CleanedUp is a part of the verb gc. Without a failure its end was seen.
type CleanedUp struct {
	Failure *cause.Failure
	// Preview says that the part changes nothing.
	Preview bool
	// Deleted says that the part is the check after generations were deleted, so a failure is no refusal.
	Deleted bool
}

func (e CleanedUp) assess(*Record) finding {
	switch why := e.Failure; {
	case why == nil:
		return finding{}
	case why.Interrupted && e.Preview:
		return ends(verdict.NotStarted, "interrupted")
	case why.Interrupted:
		return ends(verdict.Unknown, "interrupted; some of it may have been deleted")
	case why.Lost || why.Connection || e.Deleted:
		return ends(verdict.Unknown, why.Text)
	}
	return ends(verdict.Refused, e.Failure.Text)
}

// Deleted is the run in which gc deletes generations and writes the boot menu again.
type Deleted struct{ Run }

func (e Deleted) assess(r *Record) finding {
	if r.plan.Preceded || e.Switch.Superseded {
		return ends(verdict.Locked, "a deploy has begun meanwhile, so no generation was deleted")
	}
	d := verdict.Deletion(r.plan.Host, e.Switch, e.Host, e.Seen)
	if d == nil {
		return finding{}
	}
	return finding{end: new(e.explain(*d))}
}
