package screen

import (
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// amend shows a late failure or a note of the watch at once, and keeps it for the summary.
func (t *Text) amend(r report.Record) {
	report.Amend(t.results, r)
	if note := r.WatchNote; note != nil {
		t.say(note.Node, "note: %s", note.Text.Whole())
		return
	}
	late := r.LateFailure
	t.shownOf(late.Node).ended = false
	t.finished(late.Time, late.Node, late.Verdict, late.Reason.Whole())
	t.annotate(late.Node, late.Verdict, late.Reason)
}
