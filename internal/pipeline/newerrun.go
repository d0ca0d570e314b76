package pipeline

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has a bare rollback --run look for a newer run on the hosts that its own run left alone. They take no part in the
// rollback, so they can refuse it, but one that is down doesn't fail it.

// bystanderWait is how long those hosts may delay the rollback.
const bystanderWait = 30 * time.Second

// bystanders are the nodes that the run and its retries found up to date, or never started.
func (p *Pipeline) bystanders() (nodes []string) {
	for attempt := range p.History.runs {
		if attempt.ID() != p.Undo.Name {
			continue
		}
		for _, r := range attempt.EveryResult() {
			if (r.Verdict == verdict.Unchanged || r.Verdict == verdict.NotStarted) && p.rollback.Undo[r.Node].Parts == nil {
				nodes = append(nodes, r.Node)
			}
		}
	}
	return nodes
}

// askBystanders reads those of them that the operator has selected. It asks for no password.
func (p *Pipeline) askBystanders(ctx context.Context) (asked []string, deploys map[string][]host.Change, err error) {
	bystanders := p.bystanders()
	if len(bystanders) == 0 || p.TargetHost != nil || p.ThisMachine || p.Combined {
		return nil, nil, nil
	}
	o := p.Options
	o.Verb, o.Profiles = Facts, true
	o.ChangesHosts, o.BecomesRoot = false, false
	o.Undo, o.AskFirst, o.Origin = nil, nil, nil
	o.Emit = func(report.Record) {}
	o.Say = func(string, ...any) {}
	err = Run(ctx, o, func(reader *Pipeline) error {
		ctx, cancel := context.WithTimeout(ctx, bystanderWait)
		defer cancel()
		nodes := slices.DeleteFunc(slices.Clone(reader.Nodes), func(n nodemap.Node) bool { return !slices.Contains(bystanders, n.Name) })
		asked, deploys = names(nodes), reader.fleet.PresentDeploys(ctx, nodes)
		return nil
	})
	return asked, deploys, err
}

// refuseIfOvertaken fails if a bystander has been deployed since this machine's last run.
func (p *Pipeline) refuseIfOvertaken(ctx context.Context) error {
	asked, deploys, err := p.askBystanders(ctx)
	if err != nil {
		p.notes = append(p.notes, "note: could not look for a newer run on the other hosts: "+err.Error())
	}
	var newest host.Change
	var newestOn string
	var unread []string
	for _, node := range asked {
		present, answered := deploys[node]
		if !answered {
			unread = append(unread, node)
		}
		for _, c := range present {
			if c.Began().After(newest.Began()) && !c.IsOf(p.Undo.Name) {
				newest, newestOn = c, node
			}
		}
	}
	if len(unread) > 0 {
		p.notes = append(p.notes, "note: could not look for a newer run on "+report.Some(unread))
	}
	if !newest.Began().After(p.Undo.Time) {
		return nil
	}
	theirs := p.Call.UndoRun(newest.RunName(), false)
	if newest.Run == nil { // an earlier release gives its run another name on each host
		theirs = "leave out --run, and name its nodes"
	}
	return fmt.Errorf("--run: this machine's last run is not the last deploy: a run of %s has changed %s\n  to undo that one: %s\n  to undo yours:    %s",
		report.When(newest.Began()), newestOn, theirs, p.Call.UndoRun(p.Undo.Name, false))
}
