package pipeline

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// This file has rollback --freeze.

// FreezesFirst reports whether the run freezes its hosts before it rolls them back. A dry activation is only a preview.
func (r Request) FreezesFirst() bool { return r.Back.Freezes && r.Job.Goal.ChangesHosts() }

// freezeFirst freezes the selected hosts that aren't frozen yet. A host that can't be frozen is rolled back all the same.
func (p *Pipeline) freezeFirst(ctx context.Context) {
	freezer := p.newFleet()
	freezer.Rollback, freezer.Replicas, freezer.Emit = nil, nil, func(report.Record) {}
	results := freezer.Freeze(ctx, p.Nodes, deploy.FreezeOptions{Reason: p.Back.Reason, Yields: true, Time: p.Past.Started})
	for _, line := range describeFreezes(results, p.Call.Lifting) {
		p.Emit(report.Record{Phase: &report.Phase{Time: time.Now(), Name: report.Probe, OK: true, Detail: line}})
	}
}

// describeFreezes says which hosts are frozen, and warns of the others. lifting makes the command that lifts the freeze of nodes.
func describeFreezes(results []report.Frozen, lifting func(nodes []string, othersAreFrozen bool) string) (lines []string) {
	var frozen, earlier []string
	for _, r := range results {
		for _, note := range r.Notes {
			lines = append(lines, "note: "+r.Node+": "+note)
		}
		switch {
		case r.Before != nil:
			earlier = append(earlier, r.Node)
		case r.Freeze != nil:
			frozen = append(frozen, r.Node)
		}
		switch {
		case r.Freeze == nil:
			lines = append(lines, "warning: "+r.Node+" may not be frozen, so a deploy can undo this rollback: "+r.Reason)
		case r.Verdict != "":
			lines = append(lines, "warning: "+r.Node+": "+r.Reason)
		}
	}
	if len(earlier) > 0 {
		lines = append(lines, "already frozen: "+report.Some(earlier))
	}
	if len(frozen) == 0 {
		return lines
	}
	line := "froze " + report.Some(frozen)
	if command := lifting(frozen, len(earlier) > 0); command != "" {
		line += "; to allow deploys again: " + command
	}
	return append(lines, line)
}
