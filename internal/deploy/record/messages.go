package record

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// messages returns those of all events that have ended up in a result.
func (r Outcome) messages(result *report.Result) (kept message.List) {
	all := slices.Concat(result.Messages, r.plan.Messages)
	secrets := slices.DeleteFunc(slices.Clone(result.Stale), func(in host.Input) bool { return in.Kind != host.SecretInput })
	for _, note := range (host.Host{Stale: secrets}).StaleNotes() {
		all = append(all, message.Message{Kind: message.OldSecret, Text: note})
	}
	for _, entry := range r.entries {
		if entry.end != nil {
			all = append(all, entry.end.Messages...)
		}
		switch e := entry.event.(type) {
		case Stepped:
			if e.Failure != nil {
				all = append(all, e.Failure.Quoted...)
			}
		case Undone:
			if e.Failure != nil {
				all = append(all, e.Failure.Quoted...)
			}
		case Activated:
			all = append(all, e.Run.Switch.Quotes()...)
			if e.Return != nil {
				all = append(all, e.Return.Switch.Quotes()...)
			}
		case interface{ quotes() message.List }:
			all = append(all, e.quotes()...)
		}
	}
	shown := strings.Join(append([]string{result.Reason}, result.Notes...), "\n")
	for _, m := range all {
		isEmpty := m.Text == "" || (m.Kind == message.Output && m.Quote == "")
		if !isEmpty && strings.Contains(shown, m.String()) && !slices.Contains(kept.Strings(), m.String()) {
			kept = append(kept, m)
		}
	}
	return kept
}

func (run Run) quotes() message.List     { return run.Switch.Quotes() }
func (e Diagnosed) quotes() message.List { return e.Journal }
