package deploy

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/upgrades"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
)

// This file compares the services of the new system with those of the host, before the activation.

// findDueBackups compares the systems before the requirements are checked, if the new one can be read by then.
func (w *Worker) findDueBackups(ctx context.Context) {
	plan := w.Record.Plan()
	if !plan.HasBackups() || plan.Node.NoSystem || w.Record.End() != nil {
		return
	}
	isReadable := plan.Host.Valid || inStore(plan.ToRun()) || w.supply.buildHost() != nil
	isCompared := !plan.Upgrades.NeedsComparison && plan.Comparison.Services != nil
	if isReadable && !isCompared {
		w.Record.Add(w.compareServices(ctx, plan, thoroughly(plan.Host.Valid)))
	}
}

// announceUpgrades warns of downgrades, in the time that the search for dangers has left.
func (w *Worker) announceUpgrades(ctx context.Context, left time.Duration) {
	plan := w.Record.Plan()
	// A healthy deploy makes no round trip for this, because the search for dangers has read its systems.
	how := reading{limit: max(left, 2*time.Second), asksHost: !plan.Policy.Supplies || plan.Upgrades.FollowsFailure, copied: true}
	if w.tools.Nodes != nil && plan.Upgrades.NeedsComparison {
		if found := w.compareServices(ctx, plan, how); found.Moves != nil && (how.asksHost || found.Failure == nil) {
			w.Record.Add(found)
		}
	}
	for _, line := range w.Record.Plan().Upgrades.Warnings().Whole() {
		if ctx.Err() == nil && !slices.Contains(w.warned, line) {
			w.warned = append(w.warned, line)
			w.Log.Say(report.Progress{Phase: w.Next().Name, Text: line, Warning: true})
		}
	}
}

// planUpgrades adds the upgrades to a plan, and what they mean for a failure.
func (w Planner) planUpgrades(ctx context.Context, p *report.Planned) {
	plan := w.Record.Plan()
	if w.tools.Nodes != nil && (p.Built || plan.Host.Valid) && plan.Upgrades.NeedsComparison {
		w.Record.Add(w.compareServices(ctx, plan, thoroughly(plan.Host.Valid)))
	}
	w.Record.Plan().DescribeUpgrades(p)
	if p.GoesBack != "" && plan.Settings.KeepsUpgrades() && plan.GoesBack() && w.Record.MayHaveMigrated() != "" {
		p.GoesBack, p.KeepsUpgrade = "", true
		p.OnlyDowngrades = w.Record.Plan().Upgrades.OnlyDowngrades()
	}
}

// compareServices finds the upgrades of a plan.
func (w *Worker) compareServices(ctx context.Context, plan *job.Plan, how reading) record.Compared {
	moves := plan.Upgrades.Moves
	services, err := w.readServices(ctx, plan.Upgrades.SystemsToCompare(), moves, how)
	if err != nil {
		return record.Compared{Moves: moves, Failure: err}
	}
	return record.Compared(plan.Upgrades.Compare(services))
}

// readServices reads some systems, and asks the host about the folders on which it depends whether a move is an upgrade.
func (w *Worker) readServices(ctx context.Context, toplevels []string, moves []upgrades.Move, how reading) (found upgrades.Services, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, how.limit, errors.New("no answer within "+how.limit.String()))
	defer cancel()
	read := func() (err error) {
		if found.Systems, err = w.readSystems(ctx, how, toplevels...); err != nil {
			return err
		}
		for _, toplevel := range toplevels {
			if err := found.Systems[toplevel].CheckUnits(); err != nil {
				return err
			}
		}
		folders := found.Folders(moves)
		if len(folders) == 0 || !how.asksHost {
			return nil
		}
		facts, err := w.hostStore(toplevels[0], how).Facts(ctx, "root", danger.Questions{Folders: folders})
		found.HasFiles = facts.HasFiles
		return err
	}
	once := func() (err error) {
		if caught := bug.Catch(func() { err = read() }); caught != nil {
			return fmt.Errorf("deploy-ssh has a bug; please report it: %v", caught.Value)
		}
		return err
	}
	if how.reconnects {
		err = w.Session.Retry(ctx, once)
	} else {
		err = once()
	}
	return found, err
}
