package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"golang.org/x/term"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// planPrompt shows what a run would do, and asks before the first change.
type planPrompt struct {
	process       Process
	tty           *os.File
	out           *output
	verb          pipeline.Verb
	json, verbose bool
}

// agree shows the plan and asks. It returns nil for a yes, [pipeline.ErrBuildFirst] for that answer, and otherwise ends the run.
func (d planPrompt) agree(ctx context.Context, plan []report.Planned, run *pipeline.Pipeline) error {
	tty, out := d.tty, d.out
	resume, began := d.process.display.pause(), time.Now()
	summary := report.Summarize(plan, ctx.Err() != nil, time.Since(out.began))
	d.showPlan(plan, summary)
	summary.ExitCode = out.exitCodeOf(summary)
	var changing []string
	for _, n := range plan {
		if n.Verdict == "" || n.Verdict == verdict.Updated || len(n.Actions) > 0 {
			changing = append(changing, n.Node)
		}
	}
	text := question(d.verb, changing)
	if run.FreezesFirst() {
		text = questionWithFreeze(nodemap.Names(run.Nodes), changing)
	}
	hasWork := len(changing) > 0 || run.FreezesFirst()
	if hasWork && ctx.Err() == nil {
		if pace := describeRollout(run.Rollout, run.Budget(), plan, changing); pace != "" {
			fmt.Fprint(tty, screen.Flow("", pace, "  ", widthOf(tty)))
		}
		choices := "y/N"
		unbuilt := report.AwaitingBuild(plan)
		if len(unbuilt) > 0 {
			choices += "/b"
			fmt.Fprint(tty, screen.Flow("", "Answer b to build on "+screen.NodeSpans(unbuilt)+" first, and see the whole plan.", "", widthOf(tty)))
		}
		answer := askChoice(ctx, tty, text, choices)
		if answer == "y" || (answer == "b" && len(unbuilt) > 0) {
			out.began = out.began.Add(time.Since(began)) // the time that a person takes is not the run's
			resume()
			if answer == "b" {
				return pipeline.ErrBuildFirst
			}
			return nil
		}
		summary.ExitCode, summary.Failed = verdict.ExitFailed, notAsWanted(plan, changing)
	}
	// A host that has rolled back by itself must note this rollback, or no later one would go further. And only the run
	// gives a health check its time. The plan binds the run.
	needsRun := slices.ContainsFunc(plan, func(n report.Planned) bool { return n.KeepsRestored || n.MayBeUnwell })
	if needsRun && !hasWork && ctx.Err() == nil {
		resume()
		return nil
	}
	out.keepFailures(plan, ctx.Err() != nil)
	return d.end(ctx, summary, hasWork)
}

// end ends a run that has not got a yes, or had nothing to ask about.
func (d planPrompt) end(ctx context.Context, summary *report.Summary, asked bool) error {
	p, out := d.process, d.out
	switch {
	case ctx.Err() != nil:
		summary.ExitCode, summary.Interrupted = verdict.ExitInterrupted, true
		say(p.Stderr, "interrupted; no host was changed")
	case asked:
		say(p.Stderr, "cancelled; no host was changed")
	case summary.ExitCode == verdict.ExitGood:
		say(p.Stderr, "nothing to do")
	default:
		say(p.Stderr, "no host was changed")
	}
	if d.json {
		out.emit(report.Record{Summary: summary})
	}
	return cmp.Or(out.exit(summary.ExitCode), error(exitCode(verdict.ExitGood)))
}

// notAsWanted names the nodes that would change or fail, in list order.
func notAsWanted(plan []report.Planned, changing []string) (nodes []string) {
	for _, n := range plan {
		if slices.Contains(changing, n.Node) || n.Verdict != verdict.Skipped && !n.Verdict.Good() {
			nodes = append(nodes, n.Node)
		}
	}
	return nodes
}

// showPlan shows it where the question stands, and with --json prints its records, too. The run's report doesn't get them: it
// is about what happened.
func (d planPrompt) showPlan(planned []report.Planned, summary *report.Summary) {
	tty, out := d.tty, d.out
	outputs := []*output{d.onTerminal()}
	_, rows, _ := term.GetSize(int(tty.Fd())) // 0 if it is unknown
	outputs[0].handler.(*screen.Text).Plans = plan.Form{All: d.verbose, Prompt: true, Rows: rows, Rollback: d.verb == pipeline.Rollback}
	if d.json {
		outputs = append(outputs, &output{handler: out.handler, redactor: out.redactor})
	}
	for _, o := range outputs {
		o.history = out.history
		for _, n := range planned {
			o.emit(report.Record{Planned: &n})
		}
	}
	fmt.Fprintln(tty)
	outputs[0].emit(report.Record{Summary: summary})
}

// onTerminal returns an output that prints text where the question is asked.
func (d planPrompt) onTerminal() *output {
	p := d.process
	p.Stdout, p.display = d.tty, display{}
	return newOutput(p, false, true, false)
}

func describeNodes(nodes []string) string {
	if len(nodes) == 1 {
		return nodes[0]
	}
	return "these " + report.Counted(len(nodes), "node")
}

// questionWithFreeze is for rollback --freeze, which also freezes the hosts that stay as they are.
func questionWithFreeze(selected, changing []string) string {
	switch len(changing) {
	case 0:
		return "Freeze " + describeNodes(selected) + "?"
	case len(selected):
		return "Freeze and roll back " + describeNodes(selected) + "?"
	}
	return "Freeze " + describeNodes(selected) + ", and roll back " + report.Some(changing) + "?"
}

func question(verb pipeline.Verb, nodes []string) string {
	what := describeNodes(nodes)
	switch verb {
	case pipeline.Rollback:
		return "Roll back " + what + "?"
	case pipeline.GC:
		return "Clean up " + what + "?"
	}
	return "Deploy " + what + "?"
}

// agreeToGC shows the preview and asks. After a yes it returns the preview of each node; any other answer ends the run.
func (d planPrompt) agreeToGC(ctx context.Context, preview []report.Collected) (map[string]report.Collected, error) {
	out := d.out
	resume, began := d.process.display.pause(), time.Now()
	summary := report.Summarize(preview, ctx.Err() != nil, time.Since(out.began))
	shown := d.onTerminal()
	agreed := map[string]report.Collected{}
	var changing []string
	for _, c := range preview {
		shown.emit(report.Record{Collected: &c})
		if d.json {
			out.emit(report.Record{Collected: &c})
		}
		agreed[c.Node] = c
		if c.Freed.Any() {
			changing = append(changing, c.Node)
		}
	}
	shown.emit(report.Record{Summary: summary})
	if len(changing) > 0 && ctx.Err() == nil {
		if askYes(ctx, d.tty, question(pipeline.GC, changing)) {
			out.began = out.began.Add(time.Since(began))
			resume()
			return agreed, nil
		}
		summary.ExitCode = verdict.ExitFailed
	}
	return nil, d.end(ctx, summary, len(changing) > 0)
}
