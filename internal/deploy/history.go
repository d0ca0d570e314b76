package deploy

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/timeline"
)

// History is what one host has told about its changes.
type History struct {
	report.Asked
	Entries []timeline.Entry
}

// History asks the host what it remembers. Call the returned function when all hosts have answered.
func (w Visit) History(ctx context.Context) func() History {
	conclude := w.Generations(ctx)
	return func() History {
		generations := conclude()
		r := History{Asked: report.Asked{Node: generations.Node, Verdict: generations.Verdict, Reason: generations.Reason}}
		r.Notes = w.Record.Notes().Whole()
		if r.Verdict != "" {
			return r
		}
		h := w.Record.Plan().Host
		r.Entries = timeline.Entries(r.Node, h)
		for _, p := range h.Profiles {
			if p.Unread != "" {
				r.Notes = append(r.Notes, "the profile "+p.Name+" is left out, because it could not be read: "+p.Unread)
			}
		}
		return r
	}
}
