package deploy

import (
	"context"
	"path"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Diff compares two generations of the host. Call the returned function when all hosts have answered.
func (w Visit) Diff(ctx context.Context, from, to int) func() report.Planned {
	node := w.job.Node
	blank := report.Planned{Node: node.Name, Actions: []verdict.Action{}, NeedsReboot: []string{}, Warnings: message.Notes{}}
	blank.User, blank.Host = w.Session.Login()
	p := blank
	w.entry.system = probe.ObserveAll("")
	at, seconds := w.visit(ctx, func() {
		if w.Record.End() == nil {
			w.compareGenerations(ctx, &p, from, to)
		}
	})
	return func() report.Planned {
		if p.Now != nil {
			var notes []string
			w.claimLate(&notes)
			p.Warnings = p.Warnings.Add(notes...)
		}
		v, reason := w.outcome()
		if v != "" && !v.Good() {
			p = blank
		}
		p.Time, p.Seconds, p.Verdict, p.Reason = at, seconds, v, reason
		return p
	}
}

func (w Visit) compareGenerations(ctx context.Context, p *report.Planned, from, to int) {
	before, after, end := w.Record.Plan().TwoGenerations(from, to)
	if end != nil && !end.Verdict.Good() {
		w.Record.Add(record.Foregone{Decision: end})
		return
	}
	p.Now, p.Wanted, p.NextGeneration = &report.PlannedHost{}, after.System, after.Number
	p.Now.Running, p.Now.Profile, p.Now.Generation = before.System, before.System, before.Number
	if !w.Record.Add(record.Foregone{Decision: end}) {
		return
	}
	err := w.Session.Retry(ctx, func() error {
		store := storefiles.There{Host: w.Session, Dir: path.Dir(after.System)}
		both, err := store.Systems(ctx, before.System, after.System)
		if err != nil {
			return err
		}
		return CompareSystems(ctx, p, store, both[0], both[1], danger.Modules{})
	})
	p.Dangers = nil // their advice is for a deploy that is still to come
	w.Record.Add(record.Failed{Failure: w.Fail(ctx, err)})
}
