package screen

import (
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// amend shows a late failure or a note of the watch at once, and keeps it for the summary.
func (t *Text) amend(r report.Record) error {
	report.Amend(t.results, r)
	if note := r.WatchNote; note != nil {
		return t.say(note.Node, "note: %s", note.Text.Whole())
	}
	late := r.LateFailure
	t.shownOf(late.Node).ended = false
	defer t.annotate(late.Node, late.Verdict, late.Reason)
	return t.finished(late.Time, late.Node, late.Verdict, late.Reason.Whole())
}
