package history

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// restoreParts tells the reason and the notes of a stored record which of their words are quoted.
func restoreParts(record report.Record) {
	if r := record.Result; r != nil {
		r.Reason, r.Notes = texts(r.Parts, r.Reason, r.Notes, r.Messages)
		r.Parts = nil
	}
	if late := record.LateFailure; late != nil {
		late.Reason, _ = texts(late.Parts, late.Reason, nil, late.Messages)
		late.Parts = nil
	}
	if note := record.WatchNote; note != nil {
		note.Text, _ = texts(note.Parts, note.Text, nil, nil)
		note.Parts = nil
	}
}

func texts(parts *report.Parts, reason message.Text, notes message.Notes, known message.List) (message.Text, message.Notes) {
	if parts != nil {
		return parts.Restore(reason, notes)
	}
	for i, note := range notes {
		notes[i] = OfEarlierRelease(note.Whole(), known)
	}
	return OfEarlierRelease(reason.Whole(), known), notes
}

// The patterns below go by the words of releases up to 0.10.0, whose reports have no parts. New text never needs another one.
var (
	quotedLog = regexp.MustCompile(`(?m)\n?^  \| .*`)
	// programsWords matches the end of a line in which a program says why it failed, and unitList a mere list of units there.
	programsWords = regexp.MustCompile(`(?m)\b(?:failed|failed to reload|did not pass|code \d+|status \d+): .*`)
	unitList      = regexp.MustCompile(`^(?:[\w@\\.-]+\.(?:service|socket|timer|mount|automount|path|swap|target)(?:, |$))+$`)
)

// OfEarlierRelease finds the public words of a text that was stored without parts. known are the messages of its result,
// which only 0.10.0 has stored.
func OfEarlierRelease(whole string, known message.List) message.Text {
	public := whole
	// One quote can be the beginning of another.
	for _, m := range slices.SortedFunc(slices.Values(known), func(a, b message.Message) int { return cmp.Compare(len(b.Quote), len(a.Quote)) }) {
		public = strings.ReplaceAll(public, m.Whole(), m.Public())
	}
	public = programsWords.ReplaceAllStringFunc(quotedLog.ReplaceAllString(public, ""), func(end string) string {
		ours, theirs, _ := strings.Cut(end, ": ")
		if unitList.MatchString(theirs) {
			return end
		}
		return message.Quoting(ours, theirs).Public()
	})
	return message.Of(message.Message{Kind: message.Unsplit, Text: public, Quote: message.Quote(whole)})
}
