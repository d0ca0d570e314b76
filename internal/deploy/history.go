package deploy

import (
	"context"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/timeline"
)

// History is what one host has told about its changes.
type History struct {
	report.Asked
	Entries []timeline.Entry
	Freezes []timeline.FreezeEntry
}

// History asks the host what it remembers. Call the returned function when all hosts have answered.
func (w Visit) History(ctx context.Context) func() History {
	var freezes []host.FreezeEvent
	conclude := w.generations(ctx, func() {
		if w.Record.End() == nil {
			freezes = w.readFreezes(ctx)
		}
	})
	return func() History {
		generations := conclude()
		r := History{Asked: report.Asked{Node: generations.Node, Verdict: generations.Verdict, Reason: generations.Reason}}
		r.Notes = w.Record.Notes().Whole()
		if r.Verdict != "" {
			return r
		}
		h := w.Record.Plan().Host
		r.Entries = timeline.Entries(r.Node, h)
		r.Freezes = timeline.FreezeEntries(r.Node, freezes, h.Freeze)
		if h.Freeze != nil && h.Freeze.Unreadable {
			r.Notes = append(r.Notes, "the host is "+h.Freeze.String())
		}
		for _, p := range h.Profiles {
			if p.Unread != "" {
				r.Notes = append(r.Notes, "the profile "+p.Name+" is left out, because it could not be read: "+p.Unread)
			}
		}
		return r
	}
}

// mostFreezes is enough for the two files of a user without root.
const mostFreezes = 256 << 10

// readFreezes reads the host's history of freezes. If that fails, it leaves a note.
func (w Visit) readFreezes(ctx context.Context) []host.FreezeEvent {
	var answer strings.Builder
	err := w.Session.Run(ctx, remote.Script{Doing: "reading the host's freezes", Text: probe.Freezes, Output: &answer, Most: mostFreezes})
	w.Note("earlier freezes are left out", err)
	return host.ParseFreezeEvents(answer.String())
}
