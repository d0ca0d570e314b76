package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// This file leads from the flags to package pipeline.

// errSelectionChanged has a run start again, because the map has shown that some arguments are nodes.
var errSelectionChanged = errors.New("the selection has changed")

// run takes a verb through the pipeline. finish does the verb's own part, and ends with [output.exit].
func (f *mapFlags) run(ctx context.Context, p Process, verb pipeline.Verb, finish func(*pipeline.Pipeline, *output) error) error {
	return f.attempt(ctx, p, verb, func(o pipeline.Options, out *output) error {
		return pipeline.Run(ctx, o, func(run *pipeline.Pipeline) error { return finish(run, out) })
	})
}

// attempt begins the records of a run and calls work with its options. It does so again if the map shows that an argument
// meant something else.
func (f *mapFlags) attempt(ctx context.Context, p Process, verb pipeline.Verb, work func(pipeline.Options, *output) error) error {
	f.Verb = verb
	if err := f.useDefaultFlake(p); err != nil {
		return err
	}
	if err := f.useTargetHostAlone(p); err != nil {
		return err
	}
	f.MapAndNode = func(node string) error { return f.mapAndNode(p, node) }
	out := f.begin(p)
	defer out.close()
	attempt := func() error {
		f.identifyMap(p, out)
		f.callWithoutMap()
		if err := f.findRunToUndo(p, out); err != nil {
			return err
		}
		o, err := f.options(ctx, p, out)
		if err != nil {
			return err
		}
		if o.Accept == nil {
			o.Accept = func(m nodemap.Map) error { return f.checkFolder(p, m) }
		}
		return work(o, out)
	}
	err := f.orAsNode(attempt)
	if errors.Is(err, errSelectionChanged) {
		err = attempt()
	}
	if nothing, ok := errors.AsType[pipeline.NothingToRetry](err); ok {
		out.emit(report.Record{Plan: &report.Plan{Nodes: []string{}, Notes: nothing.Notes}})
		if !f.json {
			return nil
		}
		return out.exit(summarize(ctx, out, []report.Result{}))
	}
	out.keepMapError(err)
	return f.withNextStep(ctx, p, out.history, err)
}

// deploy is [mapFlags.run] for the verbs that change hosts. The hosts don't wait for whoever reads the output.
func (f *mapFlags) deploy(ctx context.Context, p Process, verb pipeline.Verb) error {
	f.ChangesHosts = f.Goal != job.GoalBuild && f.PlanFile == nil
	f.BecomesRoot = f.Goal != job.GoalBuild
	ask, err := f.asking(p, verb)
	if err != nil {
		return err
	}
	defer ask.close()
	f.ShowsPlan = func() bool { return ask.tty != nil }
	p, paths := f.reserveStdout(p)
	return f.run(ctx, p, verb, func(run *pipeline.Pipeline, out *output) error {
		out.lacksRun = run.Rollback.LacksRun
		if ask.tty != nil {
			if err := run.Preview(ctx, func(plan []report.Planned) error { return f.agree(ctx, p, ask.tty, out, plan, run.Rollout) }); err != nil {
				return err
			}
		}
		f.allowQuestions(p, out, run)
		results, err := run.Deploy(ctx, out.backlog.start)
		if err != nil {
			return err
		}
		if f.PlanFile != nil {
			defer sayStale(p, results)
		}
		out.undo = f.offerUndo(out, results)
		code := summarize(ctx, out, results)
		chosen := f.given("parallel") || run.Map.Rollout.Policy().Parallel > 0 || run.Rollout != rollout.Policy{Parallel: run.Rollout.Parallel, Canary: run.Rollout.Canary}
		if hint := parallelHint(run.Nodes, results); hint != "" && verb == pipeline.Apply && f.Goal.ChangesHosts() && !chosen && !f.json {
			say(p.Stderr, "%s", hint)
		}
		return cmp.Or(writeOutPaths(paths, results), out.exit(code))
	})
}

// begin starts the records of a run and, if it switches hosts, its report. The caller must close the output.
func (f *mapFlags) begin(p Process) *output {
	out := newOutput(p, f.json, f.noProgress, f.verbose)
	f.Started = out.began
	if text, ok := out.handler.(*screen.Text); ok {
		text.Markdown = f.resultsAsMarkdown
	}
	goal := string(f.Goal)
	if f.Verb.OnlyReads() {
		out.answers, goal = true, ""
	}
	head := history.Head{Verb: string(f.Verb), Goal: goal, Time: out.began, To: f.Generation, Retry: f.retry}
	if when := f.Overrides.Reboot; when != nil {
		head.Reboot = string(*when)
	}
	if (f.Verb == pipeline.Apply || f.Verb == pipeline.Rollback || f.Verb == pipeline.Secrets) && !f.noReport {
		out.keep(p, f.ReportDir, head)
	}
	f.Retry = ifGiven(f.retry, head)
	out.start(f.Ref, goal)
	return out
}

// identifyMap sets up everything that depends on which map the run uses: its earlier reports, the map's checksum in
// this run's report, and the commands that results suggest.
func (f *mapFlags) identifyMap(p Process, out *output) {
	there := p.deployer()
	switch f.Verb {
	case pipeline.Plan, pipeline.Apply, pipeline.Rollback, pipeline.Secrets, pipeline.Status:
		f.Call = callOf(p, f.set, string(f.Verb), f.Ref, f.NixArgs)
	}
	f.Call.Retries = f.Call.Retries && out.kept != nil && out.kept.Writable()
	if plan := f.PlanFile; plan != nil {
		there.Dir = plan.Source.Dir
		f.Call.Reaches = f.Call.Reaches && !plan.Source.Combined && plan.Source.Impure == f.Impure
		// The reference of a plan from another folder may mean another flake here.
		if here, _ := filepath.Abs(p.path(".")); there.Dir != p.Dir && there.Dir != here {
			f.Call = advice.Call{}
		}
	}
	sum := pipeline.MapSum(there, f.Ref, f.NixArgs, f.Combined)
	out.history = pipeline.Recall(p.deployer(), f.ReportDir, sum)
	if f.Retry != nil {
		f.Retry.Map = sum
	}
	if out.kept != nil {
		out.kept.Head().Map = sum
	}
}

// load reads the map for a verb that logs in nowhere. Standard output is for its answer alone. The caller must close what it returns.
func (f *mapFlags) load(ctx context.Context, p Process) (*pipeline.Pipeline, error) {
	if err := f.useDefaultFlake(p); err != nil {
		return nil, err
	}
	quiet := p
	quiet.Stdout = io.Discard
	var m *pipeline.Pipeline
	err := f.orAsNode(func() error {
		o, err := f.options(ctx, p, newOutput(quiet, false, f.noProgress, false))
		if err == nil {
			m, err = pipeline.Load(ctx, o)
		}
		return err
	})
	return m, err
}

// checked loads and checks the nodes that args name, or all nodes, and calls show.
func (f *mapFlags) checked(cmd *cobra.Command, p Process, args []string, show func(*pipeline.Pipeline) error) error {
	f.takeArguments(cmd, args)
	m, err := f.load(cmd.Context(), p)
	if err != nil {
		return err
	}
	defer m.Close()
	if err := m.Check(cmd.Context()); err != nil {
		return err
	}
	return show(m)
}

// takeArguments notes the map and the nodes that the arguments name.
func (f *mapFlags) takeArguments(cmd *cobra.Command, args []string) arguments {
	a := argumentsOf(cmd, args)
	f.Ref, f.NixArgs, f.namesFlake = a.ref, a.nix, a.named
	_, f.afterDash = atDash(cmd, args)
	f.selectNodes(a.words...)
	return a
}

// selectNodes treats nodes that were given as arguments like values of --on, so that there is only one kind of selection.
func (f *mapFlags) selectNodes(words ...string) {
	for _, word := range words {
		_ = f.set.Set("on", word) // the flag accepts any string
	}
}

// options returns what the flags ask of the pipeline.
func (f *mapFlags) options(ctx context.Context, p Process, out *output) (o pipeline.Options, err error) {
	if err := cmp.Or(f.passwords.check(p), f.checkLocal()); err != nil {
		return o, err
	}
	if f.sudo && f.Elevate != nil && f.Elevate.String() != nodemap.Sudo {
		return o, usageError{errors.New("--sudo conflicts with --elevate; use one of them")}
	}
	if f.Resolved == nil {
		f.Resolved = flake.Resolutions{}
	}
	out.resolved = f.Resolved
	o = f.plain(p)
	o.NixOptions = f.nix.options()
	for _, item := range f.nixOptionItems {
		name, value, ok := cut(item)
		if !ok {
			return o, usageError{fmt.Errorf("--option %q: expected a name and a value", item)}
		}
		o.NixOptions = append(o.NixOptions, [2]string{name, value})
	}
	if err := f.selection(ctx, p, &o); err != nil {
		return o, err
	}
	t := &tracer{p: p}
	o.History, o.Emit, o.Pause, o.Banner, o.Redactor = out.history, out.emit, p.display.pause, t.banner, p.redactor
	o.Say = func(format string, args ...any) { say(p.Stderr, format, args...) }
	if out.kept != nil {
		o.Origin = out.noteOrigin
		o.Stopped = func(nodes []report.Planned) { out.keepFailures(nodes, ctx.Err() != nil) }
	}
	if traces(f.set) {
		o.Trace = t.trace
	}
	o.EvalArgs, err = f.nix.args()
	return o, err
}

// plain returns the options that follow from the flags without a chance of a mistake.
func (f *mapFlags) plain(p Process) pipeline.Options {
	o := f.Options
	o.Deployer, o.ActivateFirst = p.deployer(), f.given("goal")
	o.TargetHost, o.SkipOffline = ifGiven(f.given("target-host"), f.targetHost), ifGiven(f.given("skip-offline"), f.skipOffline)
	if o.Passwords.File, o.Passwords.FileFrom = f.passwords.file, f.passwords.from; f.passwords.ask {
		o.Passwords.Ask = askPassword
	}
	o.ConfirmMachine = func(ctx context.Context, node, doubt string) error { return f.confirmMachine(ctx, p, node, doubt) }
	o.Interactive = p.interactive()
	if o.Interactive {
		o.AskPassword = askPassword
	}
	o.ElevateFlag = "--elevate"
	if f.sudo {
		o.Elevate, o.ElevateFlag = nodemap.Elevation{{Program: nodemap.Sudo}}, "--sudo"
	}
	if via := f.copy.via.via; f.copy.via.to != "" {
		via.Store, via.NixConfig = p.getenv("NIX_REMOTE"), p.getenv("NIX_CONFIG")
		o.ViaCache = via.Ready()
	}
	f.set.VisitAll(func(flag *pflag.Flag) {
		if flag.Changed {
			o.RolloutGiven = append(o.RolloutGiven, flag.Name)
		}
	})
	if f.Goal == job.GoalBuild { // it contacts no node, so none builds its own system
		o.Overrides.BuildOnTarget = new(false)
	}
	return o
}

// ifGiven is a flag's value; nil if the operator did not write the flag.
func ifGiven[T any](given bool, value T) *T {
	if !given {
		return nil
	}
	return &value
}
