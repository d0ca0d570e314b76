package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// CleanedUp is a part of the verb gc. Without a failure its end was seen.
type CleanedUp struct {
	Failure *cause.Failure
	// Preview says that the part changes nothing, and Preceded that a deploy has come in between.
	Preview, Preceded bool
	// Deleted says that the part is the check after generations were deleted, so a failure is no refusal.
	Deleted bool
}

func (e CleanedUp) assess(*Record) finding {
	switch why := e.Failure; {
	case e.Preceded:
		return ends(verdict.Locked, "a deploy has begun meanwhile, so no generation was deleted")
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
