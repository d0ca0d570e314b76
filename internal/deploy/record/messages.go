package record

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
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
		case Checked:
			all = append(all, steps.Quotes(r.plan.Foreseen())...)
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
func (e Quoted) quotes() message.List    { return message.List{message.Message(e)} }

func (e Down) quotes() (all message.List) {
	for _, t := range e.Steps {
		all = append(all, stepOutput(t))
	}
	return all
}

func stepOutput(t steps.Taken) message.Message {
	return message.Quoting(fmt.Sprintf("the step %q", t.Name), t.Saw)
}

// Quoted is a note with another program's words.
type Quoted message.Message

func (e Quoted) assess(*Record) finding { return finding{notes: e.quotes().Strings()} }
