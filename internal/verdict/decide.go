package verdict

import (
	"cmp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Decision is a verdict with the sentence that explains it in this case.
type Decision struct {
	Verdict Verdict
	// Reason says what happened; empty for a good verdict that needs no explanation.
	Reason message.Text
	// Notes are facts that don't change the verdict.
	Notes []string
	// Cause, Units and Log are for the advice: why it happened, which units don't work, and the file on the host
	// with the output of the run that failed. Each may be empty.
	Cause cause.Cause
	Units []string
	Log   string
	// Sockets are those of the units that don't listen on their new addresses.
	Sockets []string
}

// Because is a decision whose reason has these parts; see [message.Of].
func (v Verdict) Because(parts ...any) Decision {
	return Decision{Verdict: v, Reason: message.Of(parts...)}
}

// Refuse is the decision to leave a host alone. kind chooses the advice, and is 0 if there is none.
func Refuse(kind cause.Kind, reason ...any) *Decision {
	return &Decision{Verdict: Refused, Reason: message.Of(reason...), Cause: cause.Cause{Kind: kind}}
}

// Check is the result of a rule that can refuse a deploy.
type Check struct {
	// Notes count whether or not it refuses.
	Notes message.Notes
	// Refusal is nil if the deploy may go on.
	Refusal *Decision
}

// DryRun judges the run of `switch-to-configuration dry-activate`, which changes nothing.
func DryRun(s Switch, seen bool) Decision {
	code, exited := s.code()
	switch {
	case s.NotScheduled != "":
		return Unscheduled.Because(s.NotScheduled)
	case !seen || !s.Ended:
		return Unknown.Because("deploy-ssh could not read the result of the dry run, which ran in the unit " + s.Unit)
	case s.LockHeld:
		return Locked.Because(lockReason(s))
	case exited && code == 0:
		return Staged.Because("a dry run: nothing was activated")
	}
	return Refused.Because(s.ending())
}

func named(text string, names []string) string {
	if len(names) == 0 {
		return ""
	}
	return text + strings.Join(names, ", ")
}

// nonEmpty leaves out the sentences that have nothing to say, as [named] returns them.
func nonEmpty(sentences ...string) []string { return lists.Without(sentences, []string{""}) }

func left(lists []string) string { return named("; unfinished work in /run/nixos: ", lists) }

func show(path string) string { return cmp.Or(path, "no system") }
