package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file is the one place that turns flags into a [pipeline.Request].

// request returns what the flags ask for. That is enough to load the map; a run needs [mapFlags.runRequest].
func (f *mapFlags) request(ctx context.Context, p Process, out *output) (r pipeline.Request, err error) {
	if err := cmp.Or(f.passwords.check(p), f.checkLocal(), f.checkSudo()); err != nil {
		return r, err
	}
	r = pipeline.Request{
		Deployer: p.deployer(), Verb: f.verb, Login: f.loginPart(), Build: f.building, Copy: f.copyPart(p),
		Job: f.jobPart(), Pace: f.pacePart(), Back: f.back, Ask: f.prompts(p), Out: f.outputPart(ctx, p, out),
		Past: pipeline.Past{History: out.history, ReportDir: f.reportDir, Started: out.began},
	}
	out.resolved = f.source.Resolved
	if r.Source, err = f.sourcePart(); err != nil {
		return r, err
	}
	r.Select, err = f.selection(ctx, p)
	return r, err
}

// runRequest adds what only a run has: the selections that depend on earlier runs, and the checks of ambiguous arguments.
func (f *mapFlags) runRequest(ctx context.Context, p Process, out *output) (pipeline.Request, error) {
	f.identifyMap(p, out)
	if err := f.findRunToUndo(p, out); err != nil {
		return pipeline.Request{}, err
	}
	r, err := f.request(ctx, p, out)
	r.Select.ForChange = f.forChange()
	r.Select.Retry = ifGiven(f.retry, out.head)
	r.Select.Undo, r.Select.UndoesLast = out.undoes, f.undoesLast()
	r.Ask.MapAndNode = f.mapAndNode
	r.Ask.Accept = f.accept
	if f.accept == nil {
		r.Ask.Accept = func(m nodemap.Map) error { return f.checkFolder(p, m) }
	}
	r.Ask.First = f.asker.ifMapAsks
	r.Ask.ShowsPlan = f.asker.asks
	return r, err
}

// forChange reports whether somebody must have chosen the nodes. apply --plan has no selection of its own, so its plan counts instead.
func (f *mapFlags) forChange() bool {
	return f.planPrepares || f.verb.Has(pipeline.ChangesHosts) && f.job.Goal != job.GoalBuild && f.source.Plan == nil
}

func (f *mapFlags) sourcePart() (s pipeline.Source, err error) {
	s = f.source
	s.Ref, s.OnlyNode = f.ref, f.onlyNode
	s.NoSystems = s.NoSystems || f.onlyNode != ""
	s.NixOptions = f.nix.options()
	for _, item := range f.nixOptionItems {
		name, value, ok := cut(item)
		if !ok {
			return s, usageError{fmt.Errorf("--option %q: expected a name and a value", item)}
		}
		s.NixOptions = append(s.NixOptions, [2]string{name, value})
	}
	s.EvalArgs, err = f.nix.args()
	return s, err
}

func (f *mapFlags) checkSudo() error {
	if f.sudo && f.login.Elevate != nil && f.login.Elevate.String() != nodemap.Sudo {
		return usageError{errors.New("--sudo conflicts with --elevate; use one of them")}
	}
	return nil
}

func (f *mapFlags) loginPart() pipeline.Login {
	l := f.login
	l.Passwords.File, l.Passwords.FileFrom = f.passwords.file, f.passwords.from
	if f.passwords.ask {
		l.Passwords.Ask = askPassword
	}
	l.ElevateFlag = "--elevate"
	l.SudoByDefault = f.passwords.ask && f.given("ask-sudo-password")
	if f.sudo {
		l.Elevate, l.ElevateFlag = nodemap.Elevation{{Program: nodemap.Sudo}}, "--sudo"
	}
	return l
}

func (f *mapFlags) copyPart(p Process) pipeline.Copy {
	c := f.copy.Copy
	if via := f.copy.via.via; f.copy.via.to != "" {
		via.Store, via.NixConfig = p.getenv("NIX_REMOTE"), p.getenv("NIX_CONFIG")
		c.Via = via.Ready()
	}
	return c
}

func (f *mapFlags) jobPart() job.Options {
	o := f.job
	o.ActivateFirst = f.given("goal")
	if o.Goal == job.GoalBuild { // it contacts no node, so none builds its own system
		o.Deploy.BuildOnTarget = new(false)
	}
	if f.onlyNode != "" {
		o.NoSteps = true
		// The host's secrets must not count as undeclared. Only a rollback without a reboot never compares them with the node's.
		o.NoSecrets = o.NoSecrets || f.verb != pipeline.Rollback || f.given("reboot")
	}
	return o
}

func (f *mapFlags) pacePart() pipeline.Pace {
	return pipeline.Pace{Policy: f.pace, MaxUnavailable: f.maxUnavailable, Given: lists.Filter(flagsIn(rolloutFlags), f.given)}
}

func (f *mapFlags) prompts(p Process) pipeline.Prompts {
	harmless := f.verb.Has(pipeline.OnlyReads) || (f.verb == pipeline.Apply && !f.job.Goal.ChangesHosts())
	machine := machinePrompt{process: p, onlyNotes: harmless || f.asker.yes, hasYesFlag: f.asker.hasFlags(), deploys: f.verb == pipeline.Apply}
	ask := pipeline.Prompts{ConfirmMachine: machine.confirm}
	if p.interactive() {
		ask.Password = askPassword
	}
	return ask
}

func (f *mapFlags) outputPart(ctx context.Context, p Process, out *output) pipeline.Output {
	t := &tracer{p: p}
	o := pipeline.Output{Emit: out.emit, Pause: p.display.pause, Banner: t.banner, Redactor: p.redactor, Call: out.call}
	o.Say = func(format string, args ...any) { say(p.Stderr, format, args...) }
	if out.kept != nil {
		o.Origin = out.noteOrigin
		o.Stopped = func(nodes []report.Planned) { out.keepFailures(nodes, ctx.Err() != nil) }
	}
	if traces(f.set) {
		o.Trace = t.trace
	}
	if f.describesUses {
		o.DescribeUses = describeUses
	}
	return o
}

// ifGiven is a flag's value; nil if the user did not write the flag.
func ifGiven[T any](given bool, value T) *T {
	if !given {
		return nil
	}
	return &value
}
