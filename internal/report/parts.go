package report

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Parts has the reason and each note in pieces, with quotes apart from deploy-ssh's own words. A text that has only such
// words has no pieces.
type Parts struct {
	Reason message.List   `json:"reason,omitempty"`
	Notes  []message.List `json:"notes,omitempty"`
}

// partsOf returns nil without a text, and for those of an earlier release, whose parts nobody knows.
func partsOf(reason message.Text, notes message.Notes) *Parts {
	all := message.List(slices.Concat(append(message.Notes{reason}, notes...)...))
	if len(all) == 0 || len(all.Of(message.Unsplit)) > 0 {
		return nil
	}
	parts := &Parts{}
	if !isPlain(reason) {
		parts.Reason = message.List(reason)
	}
	if slices.ContainsFunc(notes, func(note message.Text) bool { return !isPlain(note) }) {
		parts.Notes = lists.Map(notes, func(note message.Text) message.List { return message.List(note) })
	}
	return parts
}

func isPlain(t message.Text) bool {
	return !slices.ContainsFunc(t, func(m message.Message) bool { return m.Kind != "" })
}

// WithParts returns the record as it is written to JSON, where each text is one string.
func (r Record) WithParts() Record {
	if r.Result != nil {
		r.Result = new(*r.Result)
		r.Result.Parts = partsOf(r.Result.Reason, r.Result.Notes)
	}
	if r.LateFailure != nil {
		r.LateFailure = new(*r.LateFailure)
		r.LateFailure.Parts = partsOf(r.LateFailure.Reason, nil)
	}
	if r.WatchNote != nil {
		r.WatchNote = new(*r.WatchNote)
		r.WatchNote.Parts = partsOf(r.WatchNote.Text, nil)
	}
	return r
}

// Restore gives the reason and the notes of a record that was read from JSON their parts again.
func (p *Parts) Restore(reason message.Text, notes message.Notes) (message.Text, message.Notes) {
	reason, notes = message.Of(reason.Whole()), message.Each(notes.Whole()...)
	if p.Reason != nil {
		reason = message.Text(p.Reason)
	}
	if p.Notes != nil {
		notes = lists.Map(p.Notes, func(note message.List) message.Text { return message.Text(note) })
	}
	return reason, notes
}
