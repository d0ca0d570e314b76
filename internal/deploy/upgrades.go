package deploy

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"

	"github.com/sourcegraph/conc"
	"github.com/sourcegraph/conc/panics"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// checkUpgrades finds out whether autoRollback = "unless-upgraded" may roll this deploy back.
func (w *Worker) checkUpgrades(ctx context.Context) {
	plan := w.Record.Plan()
	if plan.GoesBack() && plan.Settings.KeepsUpgrades() && !w.Record.KnowsUpgrades() {
		w.Record.Add(w.compareServices(ctx, plan, true))
	}
}

// announceDowngrades starts to compare the systems of a rollback, which has no time to lose. Call the returned function
// to wait for that and say the result.
func (w *Worker) announceDowngrades(ctx context.Context) (finish func()) {
	plan := w.Record.Plan()
	if plan.Rollback == nil || w.tools.Nodes == nil || w.Record.KnowsUpgrades() {
		return func() {}
	}
	var found record.Compared
	var comparing conc.WaitGroup
	comparing.Go(func() { found = w.compareServices(ctx, plan, true) })
	return func() {
		comparing.Wait()
		w.Record.Add(found)
		if line := downgradeLine(plan, found); line != "" && ctx.Err() == nil {
			w.Log.Say(report.Progress{Phase: w.Next().Name, Text: line, Warning: true})
		}
	}
}

func downgradeLine(plan *job.Plan, found record.Compared) string {
	changed := slices.DeleteFunc(slices.Clone(found.Upgrades), func(u upgrade.Upgrade) bool { return u.Before == "" })
	switch {
	case found.Failure != "":
		return "could not check what this downgrades: " + found.Failure
	case len(changed) > 0 && plan.Destination.Generation > plan.Host.Generation:
		return "this upgrades " + upgrade.List(changed)
	case len(changed) > 0:
		return "this downgrades " + upgrade.List(changed) + "; data is not rolled back"
	}
	return ""
}

// planUpgrades adds the upgrades to a plan, and what they mean for a failure.
func (w Planner) planUpgrades(ctx context.Context, p *report.Planned) {
	plan := w.Record.Plan()
	if w.tools.Nodes != nil && (p.Built || plan.Host.Valid) {
		found := w.compareServices(ctx, plan, plan.Host.Valid)
		w.Record.Add(found)
		switch {
		case plan.Rollback != nil:
			if line := downgradeLine(plan, found); line != "" {
				p.Warnings = append(p.Warnings, line)
			}
		case found.Failure != "":
			p.Warnings = append(p.Warnings, "could not check for upgrades: "+found.Failure)
		default:
			p.Upgrades = found.Upgrades
		}
	}
	if p.GoesBack != "" && w.Record.WhyNoRollback() != "" {
		p.GoesBack, p.KeepsUpgrade = "", true
	}
}

// compareServices finds the upgrades of a plan. copied says that the host has the new system.
func (w *Worker) compareServices(ctx context.Context, plan *job.Plan, copied bool) record.Compared {
	limit, try := dangerLimit, w.Session.Retry
	if plan.Rollback != nil { // only one goroutine may reconnect
		limit = rollbackDangerLimit
		try = func(_ context.Context, once func() error) error { return once() }
	}
	ctx, cancel := context.WithTimeoutCause(ctx, limit, errors.New("no answer within "+limit.String()))
	defer cancel()
	found := record.Compared{Moves: plan.UpgradeMoves()}
	err := try(ctx, func() (err error) {
		if caught := panics.Try(func() { found.Upgrades, err = w.upgradesOf(ctx, plan, copied) }); caught != nil {
			return fmt.Errorf("deploy-ssh has a bug; please report it: %v", caught.Value)
		}
		return err
	})
	if err != nil {
		found.Failure = err.Error()
	}
	return found
}

// beside runs scripts on a connection that other work may be using.
type beside struct{ storefiles.Runner }

func (b beside) Run(ctx context.Context, s remote.Script) error {
	s.Beside = true
	return b.Runner.Run(ctx, s)
}

func (w *Worker) upgradesOf(ctx context.Context, plan *job.Plan, copied bool) ([]upgrade.Upgrade, error) {
	onHost := storefiles.There{Host: beside{w.Session}, Dir: path.Dir(plan.ToRun()), NoDigests: true}
	here := upgrade.Place{Store: storefiles.Here{Dir: onHost.Dir, NoDigests: true, Nix: w.tools.Local}}
	builder, target := upgrade.Place{}, upgrade.Place{Store: onHost}
	for _, move := range plan.UpgradeMoves() {
		for _, toplevel := range []string{move.To, move.From} {
			switch b := w.supply.buildHost(); {
			case inStore(toplevel):
				here.Toplevels = append(here.Toplevels, toplevel)
			case b != nil && !copied && toplevel == plan.ToRun():
				builder = upgrade.Place{Store: storefiles.There{Host: b.Reader(), Dir: onHost.Dir, NoDigests: true}, Toplevels: []string{toplevel}}
			default:
				target.Toplevels = append(target.Toplevels, toplevel)
			}
		}
	}
	systems, err := upgrade.Read(ctx, here, builder, target)
	if err != nil {
		return nil, err
	}
	var candidates []upgrade.Candidate
	for _, move := range plan.UpgradeMoves() {
		candidates = append(candidates, upgrade.Find(systems[move.From], systems[move.To])...)
	}
	var questions danger.Questions
	for _, c := range candidates {
		questions.Folders = append(questions.Folders, c.Folders...)
	}
	var facts danger.Host
	if len(questions.Folders) > 0 {
		if facts, err = onHost.Facts(ctx, "root", questions); err != nil {
			return nil, err
		}
	}
	return upgrade.Confirm(candidates, facts.HasFiles), nil
}
