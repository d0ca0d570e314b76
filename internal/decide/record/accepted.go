package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const acceptedNote = "accepted: "

// accepts reports whether the operator lets a deploy go on after this decision, and then notes that.
func (f *finding) accepts(r *Record, d verdict.Decision) bool {
	accepted := d.Verdict == verdict.Degraded && r.job.AcceptDegraded
	if accepted {
		f.quote(acceptedNote, d.Reason)
		f.accepted = d.Units
	}
	return accepted
}

// withoutAccepted takes the units whose failure is accepted already out of later notes about failures: each phase finds
// them failed again.
func (r *Record) withoutAccepted(notes message.Notes) message.Notes {
	var known []string
	for _, e := range r.entries {
		known = append(known, e.accepted...)
	}
	if len(known) == 0 {
		return notes
	}
	var f finding
	for _, note := range notes {
		f.quote(note.Edit(func(note string) string {
			if reason, ok := strings.CutPrefix(note, acceptedNote); ok {
				return prefixed(acceptedNote, withoutUnits(reason, known))
			}
			if strings.HasPrefix(note, verdict.StillFailing) {
				return withoutUnits(note, known)
			}
			return note
		}))
	}
	return f.notes
}

// withoutUnits shortens a reason of the form "WHAT: UNIT, UNIT (STATE); WHAT: …". A part goes with its last unit.
func withoutUnits(reason string, units []string) string {
	var parts []string
	for part := range strings.SplitSeq(reason, "; ") {
		if colon := strings.LastIndex(part, ": "); colon >= 0 {
			rest := slices.DeleteFunc(strings.Split(part[colon+2:], ", "), func(item string) bool {
				unit, _, _ := strings.Cut(item, " (")
				return slices.Contains(units, unit)
			})
			part = prefixed(part[:colon+2], strings.Join(rest, ", "))
		}
		if part != "" {
			parts = append(parts, part)
		}
	}
	return strings.Join(parts, "; ")
}
