package screen

import (
	"cmp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// output shows a line of a command on the same stream. If the line goes on in the next record,
// the rest appears on a line of its own.
func (t *Text) output(o report.Output) {
	text := cmp.Or(string(o.Bytes), o.Text)
	to := t.Out
	if o.Stream == report.Stderr {
		to = t.Err
	}
	t.write(to, o.Node+" | "+report.Printable(strings.TrimRight(text, "\r"))+"\n")
}

func (t *Text) exec(e report.Exec) {
	t.commands = append(t.commands, e)
	if t.Journal {
		t.journalEnded(e)
		return
	}
	t.CI.Unfold(e.Time)
	if !e.Good() && e.Verdict != verdict.Skipped {
		t.CI.Annotate(e.Node, e.Ending())
	}
	for _, note := range e.Notes {
		t.say(e.Node, "note: %s", note)
	}
	if t.ErrWidth > 0 {
		e.Reason = nil // it comes at the end, where the output of other nodes can't push it away
	}
	if !e.Good() || t.Verbose {
		t.say(e.Node, "%s (%s)", e.Ending().Whole(), duration(e.Seconds))
	}
}

// journalEnded says at once why a host's journal has ended early, because the others may go on for hours.
func (t *Text) journalEnded(e report.Exec) {
	why, _, _ := strings.Cut(e.Reason.Whole(), message.HostStopsCommand)
	switch {
	case e.Good(), why == "interrupted", e.Verdict == verdict.NotStarted:
	case e.NoEntries:
		t.say(e.Node, "no entries")
	case e.Status != nil:
		t.say(e.Node, "journalctl ended with exit status %d", *e.Status)
	case e.Verdict == verdict.Unknown:
		t.say(e.Node, "lost, so its journal ends here: %s", why)
	default:
		t.say(e.Node, "%s", e.Ending().Whole())
	}
}

// execEnding shows the last lines about commands. It goes to standard error, because standard
// output is for what the commands print.
func (t *Text) execEnding(s report.Summary) {
	if t.Journal && (s.Interrupted || len(s.Failed) == 0) {
		return
	}
	good := 0
	var all, failed []report.Result
	for _, e := range t.commands {
		if e.Verdict != "" {
			all = append(all, report.Result{Node: e.Node, Verdict: e.Verdict})
		}
		if e.Good() || e.NoEntries {
			good++
		} else if e.Verdict != "" && t.ErrWidth > 0 && !t.Journal {
			failed = append(failed, report.Result{Node: e.Node, Verdict: e.Verdict, Reason: e.Reason})
		}
	}
	s.FailedBy = report.GroupByVerdict(all)
	what := "exited with 0"
	if t.Journal {
		what = "read"
	}
	on := Layout{Width: t.ErrWidth, Colours: t.ErrColours, isTerminal: t.ErrWidth > 0}
	t.write(t.Err, on.Failures(failed)+Flow("deploy-ssh: ", ending(len(t.commands), good, what, s), "  ", on.Width))
}
