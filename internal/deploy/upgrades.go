package deploy

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/storefiles"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file compares the services of the new system with those of the host, before the activation.

// findDueBackups compares the systems before the requirements are checked, if the new one can be read by then.
func (w *Worker) findDueBackups(ctx context.Context) {
	plan := w.Record.Plan()
	if !plan.HasBackups() || plan.Node.NoSystem || w.Record.End() != nil {
		return
	}
	isReadable := plan.Host.Valid || inStore(plan.ToRun()) || w.supply.buildHost() != nil
	isCompared := plan.KnowsUpgrades() && plan.Comparison.Services != nil
	if isReadable && !isCompared {
		w.Record.Add(w.compareServices(ctx, plan, thoroughly(plan.Host.Valid)))
	}
}

// announceUpgrades compares the systems of a host that has the new one. Unless a decision depends on the answer, that happens beside
// other work. Call the returned function to wait for it, and to warn of downgrades.
func (w *Worker) announceUpgrades(ctx context.Context) (finish func()) {
	plan := w.Record.Plan()
	var found record.Compared
	var comparing conc.WaitGroup
	// A healthy deploy makes no round trip for this, so it learns of a downgrade only if this machine has both systems.
	how := reading{limit: rollbackDangerLimit, asksHost: plan.Rollback != nil || plan.FollowsFailure(), copied: true}
	switch {
	case plan.KnowsUpgrades() && plan.Comparison.Failure == "":
	case plan.DependsOnUpgrades():
		w.Record.Add(w.compareServices(ctx, plan, thoroughly(true)))
	case w.tools.Nodes != nil && !plan.KnowsUpgrades():
		comparing.Go(func() { found = w.compareServices(ctx, plan, how) })
	}
	return func() {
		comparing.Wait()
		if found.Moves != nil && (how.asksHost || found.Failure == "") {
			w.Record.Add(found)
		}
		for _, line := range w.Record.Plan().UpgradeWarnings().Whole() {
			if ctx.Err() == nil && !slices.Contains(w.services.said, line) {
				w.services.said = append(w.services.said, line)
				w.Log.Say(report.Progress{Phase: w.Next().Name, Text: line, Warning: true})
			}
		}
	}
}

// findUnstarted asks the host which of some services have not run since an activation began. Without an answer, all may have.
func (w *Worker) findUnstarted(ctx context.Context, id string, services []string) {
	if len(services) == 0 {
		return
	}
	var answer strings.Builder
	program := probe.Scripts.Program("unstarted.sh", shell.Vars{"id": id, "names": strings.Join(services, " ")})
	script := remote.Script{Doing: "asking which upgraded services have run", Text: program.String(), Output: &answer, Timeout: historyLimit}
	if !w.Session.Alive() || w.Session.Run(context.WithoutCancel(ctx), script) != nil {
		answer.Reset()
	}
	w.Record.Add(record.Unstarted(strings.Fields(answer.String())))
}

// planUpgrades adds the upgrades to a plan, and what they mean for a failure.
func (w Planner) planUpgrades(ctx context.Context, p *report.Planned) {
	plan := w.Record.Plan()
	if w.tools.Nodes != nil && (p.Built || plan.Host.Valid) && !plan.KnowsUpgrades() {
		w.Record.Add(w.compareServices(ctx, plan, thoroughly(plan.Host.Valid)))
	}
	w.Record.Plan().DescribeUpgrades(p)
	if p.GoesBack != "" && plan.Settings.KeepsUpgrades() && plan.GoesBack() && w.Record.MayHaveMigrated() != "" {
		p.GoesBack, p.KeepsUpgrade = "", true
		p.OnlyDowngrades = w.Record.Plan().OnlyDowngrades()
	}
}

// compareServices finds the upgrades of a plan.
func (w *Worker) compareServices(ctx context.Context, plan *job.Plan, how reading) record.Compared {
	moves := plan.UpgradeMoves()
	services, err := w.readServices(ctx, plan.SystemsToCompare(), moves, how)
	if err != nil {
		return record.Compared{Moves: moves, Failure: err.Error()}
	}
	return record.Compared(plan.Compare(services))
}

// reading says how services are read.
type reading struct {
	limit time.Duration
	// asksHost allows round trips. reconnects allows a new connection too, which only one goroutine may make.
	asksHost, reconnects bool
	// copied says that the host has the new system.
	copied bool
}

func thoroughly(copied bool) reading {
	return reading{limit: dangerLimit, asksHost: true, reconnects: true, copied: copied}
}

// knownServices has the systems that a deploy has read, so that it can still compare them after losing its host.
type knownServices struct {
	systems map[string]upgrade.System
	// said are the warnings that the operator has seen.
	said []string
}

// readServices reads some systems, and asks the host about the folders on which it depends whether a move is an upgrade.
func (w *Worker) readServices(ctx context.Context, toplevels []string, moves []job.Move, how reading) (found job.Services, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, how.limit, errors.New("no answer within "+how.limit.String()))
	defer cancel()
	onHost := storefiles.There{Host: beside{w.Session}, Dir: path.Dir(toplevels[0]), NoDigests: true}
	read := func() error {
		if err := w.readSystems(ctx, onHost, toplevels, how); err != nil {
			return err
		}
		found = job.Services{Systems: w.services.systems}
		folders := found.Folders(moves)
		if len(folders) == 0 || !how.asksHost {
			return nil
		}
		facts, err := onHost.Facts(ctx, "root", danger.Questions{Folders: folders})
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

// readSystems adds those that the worker doesn't know yet, each from the nearest store.
func (w *Worker) readSystems(ctx context.Context, onHost storefiles.There, toplevels []string, how reading) error {
	unread := slices.DeleteFunc(slices.Clone(toplevels), func(toplevel string) bool { return w.services.systems[toplevel] != nil })
	local, err := w.validHere(ctx, unread)
	if err != nil {
		return err
	}
	here := upgrade.Place{Store: storefiles.Here{Dir: onHost.Dir, NoDigests: true, Nix: w.tools.Copier.Runner}}
	builder, target := upgrade.Place{}, upgrade.Place{Store: onHost}
	for _, toplevel := range unread {
		switch b := w.supply.buildHost(); {
		case slices.Contains(local, toplevel):
			here.Toplevels = append(here.Toplevels, toplevel)
		case !how.asksHost:
			return errors.New("only the host has " + toplevel)
		case b != nil && !how.copied && toplevel == w.Record.Plan().ToRun():
			builder = upgrade.Place{Store: storefiles.There{Host: b.Reader(), Dir: onHost.Dir, NoDigests: true}, Toplevels: []string{toplevel}}
		default:
			target.Toplevels = append(target.Toplevels, toplevel)
		}
	}
	systems, err := upgrade.Read(ctx, here, builder, target)
	if err != nil {
		return err
	}
	maps.Copy(systems, w.services.systems)
	w.services.systems = systems
	return nil
}

// validHere returns the systems whose closures the deployer's Nix can list. A folder in the store isn't enough: a virtual machine
// in a NixOS test sees the whole store of the machine that runs it, but its Nix knows only a part of that.
func (w *Worker) validHere(ctx context.Context, toplevels []string) ([]string, error) {
	present := slices.DeleteFunc(slices.Clone(toplevels), func(toplevel string) bool { return !inStore(toplevel) })
	invalid, err := closure.Invalid(ctx, w.tools.Copier.Runner, present)
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(present, func(toplevel string) bool { return slices.Contains(invalid, toplevel) }), nil
}

// beside runs scripts on a connection that other work may be using.
type beside struct{ storefiles.Runner }

func (b beside) Run(ctx context.Context, s remote.Script) error {
	s.Beside = true
	return b.Runner.Run(ctx, s)
}
