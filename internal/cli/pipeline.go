package cli

import (
	"cmp"
	"context"
	"errors"
	"io"
	"path/filepath"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file takes a verb through package pipeline.

// run takes a verb through the pipeline. finish does the verb's own part, and ends with [output.exit].
func (f *mapFlags) run(ctx context.Context, p Process, finish func(*pipeline.Pipeline, *output) error) error {
	out, err := f.begin(p)
	if err != nil {
		return err
	}
	defer out.close()
	err = f.orAsNode(func() error {
		r, err := f.runRequest(ctx, p, out)
		if err != nil {
			return err
		}
		return pipeline.Run(ctx, r, func(run *pipeline.Pipeline) error { return finish(run, out) })
	})
	return f.end(ctx, p, out, err)
}

// end handles the errors with which a run can stop before it reaches a host.
func (f *mapFlags) end(ctx context.Context, p Process, out *output, err error) error {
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
func (f *mapFlags) deploy(ctx context.Context, p Process) error {
	if err := f.asker.decide(p, f.verb, f.job.Goal, f.source.Plan != nil); err != nil {
		return err
	}
	defer f.asker.close()
	p, paths := f.reserveStdout(p)
	return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
		out.lacksRun = run.Rollback.LacksRun
		if f.asker.asks() {
			prompt := f.planPrompt(p, out)
			if err := run.Preview(ctx, func(plan []report.Planned) error { return prompt.agree(ctx, plan, run) }); err != nil {
				return err
			}
		}
		if !f.json && !f.asker.declinesQuestions(p) {
			allowQuestions(p, out, run)
		}
		results, err := run.Deploy(ctx, out.backlog.start)
		if err != nil {
			return err
		}
		f.attempt.note(results)
		if f.source.Plan != nil {
			defer sayStale(p, results)
		}
		out.undo = offerUndo(out, f.verb, f.job.Goal, results)
		code := summarize(ctx, out, results)
		if node := run.Target.Node; node != "" && results[0].Verdict == verdict.WrongHost {
			say(p.Stderr, "hint: if the host is the node %s all the same, %s", node, withEachNode(ctx, p, []string{node}))
		}
		if run.IsAboutOwnName() && (results[0].Verdict == verdict.Unreachable || results[0].Verdict == verdict.LoginRefused) {
			say(p.Stderr, "hint: to update this machine without SSH, %s", out.call.Locally())
		}
		chosen := f.given("parallel") || run.Map.Rollout.Policy().Parallel > 0 || run.Rollout != rollout.Policy{Parallel: run.Rollout.Parallel, Canary: run.Rollout.Canary}
		if hint := parallelHint(run.Nodes, results); hint != "" && f.verb == pipeline.Apply && f.job.Goal.ChangesHosts() && !chosen && !f.json {
			say(p.Stderr, "%s", hint)
		}
		return cmp.Or(writeOutPaths(paths, results), out.exit(code))
	})
}

func (f *mapFlags) planPrompt(p Process, out *output) planPrompt {
	return planPrompt{process: p, tty: f.asker.tty, out: out, verb: f.verb, json: f.json, verbose: f.verbose}
}

// begin chooses the map, and starts the records of a run and, if it switches hosts, its report. The caller must close the output.
func (f *mapFlags) begin(p Process) (*output, error) {
	if err := f.chooseMap(p); err != nil {
		return nil, err
	}
	out := newOutput(p, f.json, f.noProgress, f.verbose)
	if text, ok := out.handler.(*screen.Text); ok {
		text.Markdown = f.resultsAsMarkdown
	}
	goal := string(f.job.Goal)
	if f.verb.Has(pipeline.OnlyReads) {
		out.answers, goal = true, ""
	}
	out.head = history.Head{Verb: string(f.verb), Goal: goal, Time: out.began, To: f.back.Generation, Retry: f.retry}
	if when := f.job.Deploy.Reboot; when != nil {
		out.head.Reboot = string(*when)
	}
	if f.verb.Has(pipeline.RollsOut) && !f.noReport {
		out.keep(p, f.reportDir)
	}
	out.start(f.ref, goal)
	return out, nil
}

// identifyMap sets up everything that depends on which map the run uses: its earlier reports, the map's checksum in
// this run's report, and the commands that results suggest.
func (f *mapFlags) identifyMap(p Process, out *output) {
	if f.verb.Has(pipeline.OffersCommands) {
		out.call = callOf(p, f.set, string(f.verb), f.ref, f.source.NixArgs)
	}
	out.call.Retries = out.call.Retries && out.kept != nil && out.kept.Writable()
	if plan := f.source.Plan; plan != nil {
		out.call.Reaches = out.call.Reaches && !plan.Source.Combined && plan.Source.Impure == f.source.Impure
		// The reference of a plan from another folder may mean another flake here.
		if here, _ := filepath.Abs(p.path(".")); plan.Source.Dir != p.Dir && plan.Source.Dir != here {
			out.call = advice.Call{}
		}
	}
	sum := f.mapSum(p)
	f.attempt.mark(f.attemptMarks(p), out.began)
	out.history = pipeline.Recall(p.deployer(), f.reportDir, sum)
	out.head.Map = sum
	out.call = f.withoutMap(out.call)
	if out.kept != nil {
		out.kept.Head().Map = sum
	}
}

// load reads the map for a verb that logs in nowhere. Standard output is for its answer alone. The caller must close what it returns.
func (f *mapFlags) load(ctx context.Context, p Process) (*pipeline.Pipeline, error) {
	if err := f.chooseMap(p); err != nil {
		return nil, err
	}
	quiet := p
	quiet.Stdout = io.Discard
	var m *pipeline.Pipeline
	err := f.orAsNode(func() error {
		r, err := f.request(ctx, p, newOutput(quiet, false, f.noProgress, false))
		if err == nil {
			m, err = pipeline.Load(ctx, r)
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
	f.ref, f.source.NixArgs, f.namesFlake = a.ref, a.nix, a.named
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
