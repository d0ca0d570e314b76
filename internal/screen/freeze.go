package screen

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// frozenText says what the verb freeze has done on each host.
func frozenText(all []report.Frozen, s report.Summary, on Layout) string {
	var outcomes []Shared
	var answered, failed []report.Result
	for _, f := range all {
		r := report.Result{Node: f.Node, Verdict: f.Verdict, Reason: message.Of(f.Reason), Notes: message.Each(f.Notes...)}
		if f.Verdict != "" {
			failed = append(failed, r)
			continue
		}
		answered = append(answered, r)
		text := freezeOutcome(f)
		outcomes = Share(outcomes, f.Node, text, text)
	}
	var b strings.Builder
	for _, same := range outcomes {
		b.WriteString(Flow("", on.list(same.Nodes)+": "+same.text, "  ", on.Width))
	}
	done := "frozen"
	if all[0].Lift {
		done = "open to deploys"
	}
	s.FailedBy = report.GroupByVerdict(failed)
	return b.String() + on.notes("", answered) + on.Failures(failed) + Flow("", ending(len(all), len(answered), done, s), "", on.Width)
}

func freezeOutcome(f report.Frozen) string {
	switch {
	case f.Freeze == nil && f.Before == nil:
		return "was not frozen"
	case f.Freeze == nil:
		return "lifted the freeze; the host was " + f.Before.String()
	case f.Before == nil:
		return f.Freeze.String()
	case f.Before.Line() == f.Freeze.Line():
		return "already " + f.Freeze.String()
	}
	return f.Freeze.String() + "\nbefore that, it was " + f.Before.String()
}
