package pipeline

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

// newFleet is the one place that makes a fleet. It has what the stages have found so far.
func (p *Pipeline) newFleet() *fleet.Fleet {
	o := p.Job
	o.Deploy, o.Source, o.Planned, o.Rollback = p.Overrides, p.source, p.planned, p.Rollback
	o.NoSecrets, o.SecretsUnknown, o.Ciphertexts = p.SkipsSecrets(), !p.canDeclareSecrets(), p.vault.Ciphertexts()
	o.UnderOpenTofu = p.UnderOpenTofu()
	f := &fleet.Fleet{
		Options:    o,
		Rules:      session.Rules{RequirePins: p.Login.RequirePins, RootNeed: p.rootNeed},
		Tools:      deploy.Tools{Copier: p.copier(), Local: p.Local(), Vault: p.vault, AtHand: p.atHand, Redactor: p.Redactor, Checkout: p.checkout, Call: p.Call},
		Identities: p.Identities, Offline: p.offline, Outdated: p.outdated, Rollout: p.Rollout, Replicas: p.replicas, Emit: p.Emit,
		FailedLate: p.Past.History.lateFailures(), Lockout: p.Past.History.Lockout,
	}
	f.Tools.CheckGet = p.checkGet
	f.Tools.Nodes = names(slices.Concat(p.Nodes, p.Map.Nodes))
	if p.InCI() {
		f.MayHaveForgotten = p.Past.History.neverReached
	}
	if p.Verb.Has(RollsOut) {
		// A command that follows a switch runs for longer, but reports something now and then.
		f.Limits.Silence = p.Login.SSH.CommandTimeout + 10*time.Second
	}
	// With a combined system all nodes mean one machine. A plan has told the machines apart already.
	if p.Verb.Has(checksOwners) && !p.Source.Combined && p.Source.Plan == nil {
		f.Owners = p.owners()
	}
	if p.Verb.Has(deploys) && p.Source.Plan == nil {
		f.BuildThere = new(p.hostBuild())
	}
	if p.Verb.Has(deploys) && p.source != nil {
		f.RunRecord = p.runRecord()
	}
	return f
}

// rootNeed says whether this run needs the elevation of a node. A host that builds for itself gets only derivations and their
// sources, which need no signature.
func (p *Pipeline) rootNeed(n nodemap.Node, login string) nodemap.RootNeed {
	if p.Job.NoSteps {
		n.Before, n.After = nil, nil
	}
	builtElsewhere := !n.BuildsOnHost(p.Overrides) || p.Source.Plan != nil || p.Verb.Has(rollsBack)
	return n.RootNeed(login, !p.Verb.Has(buildsNothing) && builtElsewhere && !isHere(n))
}

// copier keeps patches in /var/tmp, because /tmp is often in memory.
func (p *Pipeline) copier() closure.Engine {
	e := closure.New(p.Copy.Compression)
	e.Packer = delta.NewPacker("", cmp.Or(p.Getenv("TMPDIR"), "/var/tmp"))
	e.Runner, e.Options, e.Timeout, e.Via = p.caller().Local(), p.buildOptions, p.Copy.Timeout, p.Copy.Via
	e.NoCheck = p.Job.NoCheck && p.Verb.Has(deploys)
	return e
}

func (p *Pipeline) assemble(ctx context.Context) error {
	p.fleet = p.newFleet()
	p.fleet.RecordsOfOthers = func() []tocommit.Records { return p.recordsOfOthers(ctx) }
	return nil
}

// Deploy ends an apply, a rollback or a placing of secrets. The first hosts get their closures while other systems still
// build. It calls begin when all builds have ended, before the first node's turn.
func (p *Pipeline) Deploy(ctx context.Context, begin func()) ([]report.Result, error) {
	p.fleet.OfferShell = p.OfferShell
	// A declined question freezes nothing, so a rollback that may still ask one freezes its hosts after that.
	mayAsk := p.ConfirmRollback != nil && p.fleet.Planned == nil && p.Rollback.MayGuess()
	if p.FreezesFirst() && !mayAsk {
		p.freezeFirst(ctx)
	}
	run := p.fleet.Start(ctx, p.Nodes)
	if p.builds.wait != nil {
		run.Approach()
		endWatch := run.WatchRefusals(p.stopBuilds)
		watchBuilds(p.builds.running, p.Deployer, p.builtHere(), run.Supply)
		endWatch()
	}
	if err := p.awaitBuilds(ctx); err != nil {
		run.Abandon()
		return nil, err
	}
	begin()
	run.ShowTargets(ctx)
	if mayAsk && p.Rollback.IsGuess() {
		if err := p.ConfirmRollback(ctx); err != nil {
			run.Abandon()
			return nil, err
		}
	}
	if p.FreezesFirst() && mayAsk {
		p.freezeFirst(ctx)
	}
	run.ExemptRepairs(ctx, p.Pace.Policy)
	if p.Rollback != nil && p.Origin != nil {
		p.Origin(p.origin(ctx)) // with what the hosts have shown
	}
	p.hasBegunTurns = true
	return run.Deploy(ctx, p.builds.failed), nil
}

// Plan says what an apply would do with each node. forFile makes the answer fit for [Pipeline.ToFile].
func (p *Pipeline) Plan(ctx context.Context, dryActivate, forFile bool) ([]report.Planned, error) {
	options := deploy.PlanOptions{Goal: p.Job.Goal, DryActivate: dryActivate, NotBuilt: p.Build.Skip}
	if forFile {
		options.Fits = planfile.Fits
	}
	planning := p.fleet.StartPlan(ctx, p.Nodes, options)
	if p.builds.wait != nil {
		planning.Approach()
		endWatch := planning.WatchRefusals(p.stopBuilds)
		<-p.builds.running.Done()
		endWatch()
	}
	if err := p.awaitBuilds(ctx); err != nil {
		planning.Abandon()
		return nil, err
	}
	if forFile { // after the builds, which can add links, and before the hosts are compared, so that a later edit makes the plan stale
		p.sealedFiles = p.filesToPut(ctx)
	}
	return planning.Finish(ctx, p.builds.failed), nil
}

// Status asks each host what it runs and boots.
func (p *Pipeline) Status(ctx context.Context) []report.Status { return p.fleet.Status(ctx, p.Nodes) }

// Generations asks each host for the generations of its profiles.
func (p *Pipeline) Generations(ctx context.Context) []report.Profiles {
	return p.fleet.Generations(ctx, p.Nodes)
}

// FleetHistory asks the hosts for their changes.
func (p *Pipeline) FleetHistory(ctx context.Context) report.FleetHistory {
	return p.fleet.History(ctx, p.Nodes)
}

// Freeze freezes each host, or lifts its freeze.
func (p *Pipeline) Freeze(ctx context.Context, o deploy.FreezeOptions) []report.Frozen {
	return p.fleet.Freeze(ctx, p.Nodes, o)
}

// Exec runs a command on each host.
func (p *Pipeline) Exec(ctx context.Context, c deploy.Command) []report.Exec {
	return p.fleet.Exec(ctx, p.Nodes, c)
}

// Facts reads facts from each host; without any, all that need no argument.
func (p *Pipeline) Facts(ctx context.Context, wanted []facts.Wanted) ([]report.Facts, error) {
	for _, w := range wanted {
		check := func(n nodemap.Node) error { return w.Check(n.Facts) }
		// Where only some nodes know a fact, the others say so.
		if len(p.Nodes) > 0 && !slices.ContainsFunc(p.Nodes, func(n nodemap.Node) bool { return check(n) == nil }) {
			return nil, UsageError{check(p.Nodes[0])}
		}
	}
	return p.fleet.Facts(ctx, p.Nodes, func(n nodemap.Node) []facts.Wanted {
		if len(wanted) == 0 {
			return facts.WithoutArgs(n)
		}
		return wanted
	}), nil
}
