package screen

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file keeps logs out of the formats that pass through other people's services.

// forPublic returns a result without the words of other programs.
func forPublic(r report.Result) report.Result {
	clean := r
	clean.Reason = r.Messages.WithoutQuotes(r.Reason)
	clean.Notes = nil
	for _, note := range r.Notes {
		clean.Notes = append(clean.Notes, WithoutLogs(r.Messages.WithoutQuotes(note)))
	}
	clean.Messages = r.Messages.Important()
	clean.Log = ""
	return clean
}

var (
	// quotedLog matches a line that a reason quotes from a host's log or from a builder's.
	quotedLog = regexp.MustCompile(`(?m)\n?^(?:` + regexp.QuoteMeta(verdict.QuoteMark) + `| *>).*`)
	// quotedSource matches a line of a Nix file in an error message.
	quotedSource = regexp.MustCompile(`(?m)^ *\d+\| .*`)
	// ownWords matches the end of a line in which a program says why it failed, and unitList a mere list of units there.
	ownWords = regexp.MustCompile(`(?m)\b(?:failed|failed to reload|did not pass|code \d+|status \d+): .*`)
	unitList = regexp.MustCompile(`^(?:[\w@\\.-]+\.(?:service|socket|timer|mount|automount|path|swap|target)(?:, |$))+$`)
)

// WithoutLogs removes what programs have printed from a reason. Logs can contain secrets, and more people read a comment than a log.
// In the source lines that Nix quotes, it hides credentials. It goes by the words of earlier releases, whose reports have no
// messages. A new quote needs a message, and no further pattern here.
func WithoutLogs(reason string) string {
	reason = quotedSource.ReplaceAllStringFunc(reason, redact.Credentials)
	return ownWords.ReplaceAllStringFunc(quotedLog.ReplaceAllString(reason, ""), func(end string) string {
		ours, theirs, _ := strings.Cut(end, ": ")
		if unitList.MatchString(theirs) {
			return end
		}
		return ours + " (see the log)"
	})
}

// PlanForPublic returns a node's plan without the words of other programs.
func PlanForPublic(n report.Planned) report.Planned {
	clean := forPublic(report.Result{Reason: n.Reason, Notes: n.Warnings, Messages: n.Messages})
	n.Reason, n.Warnings, n.Messages = WithoutLogs(clean.Reason), clean.Notes, clean.Messages
	n.Steps = slices.Clone(n.Steps)
	for i, step := range n.Steps {
		if step.State == steps.Fails || step.State == steps.Unanswered {
			n.Steps[i].Saw = ""
		}
	}
	return n
}
