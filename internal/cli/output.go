package cli

import (
	"cmp"
	"context"
	"io"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// output passes the records of a run, one at a time, to what shows them and to what keeps
// them for later runs. [output.start] emits the first record, [summarize] the last.
type output struct {
	began    time.Time
	stderr   io.Writer
	redactor *pipeline.Redactor
	display  display
	// answers is set for verbs that change nothing: what they print is all that they are
	// for, so a run whose output is lost has failed.
	answers bool
	// history explains why a host lets nobody in.
	history pipeline.History
	// head describes the run for its report, and call is how suggested commands repeat it.
	head history.Head
	call advice.Call
	// undoes is the run that rollback --run names.
	undoes *history.Run
	// undo goes into the summary.
	undo *report.UndoOffer
	// resolved lets the summary say whether the flake came from Nix's cache.
	resolved flake.Resolutions
	// lacksRun is nil for verbs that deploy nothing; see [output.exitCodeOf].
	lacksRun func() bool

	mu      sync.Mutex
	handler report.Handler
	backlog backlog
	// failed is the handler's first error, such as a closed standard output. It does not stop
	// the run: a deploy must not end half-way because nobody reads its output.
	failed error
	// onFailure, if not nil, is called with that error, for a run that has no other purpose than its output.
	onFailure func()
	// kept writes the run's report; nil when there is none.
	kept *history.Writer
}

func newOutput(p Process, asJSON, noProgress, verbose bool) *output {
	out := &output{began: time.Now(), stderr: p.Stderr, redactor: p.redactor, display: p.display}
	if asJSON {
		out.handler = report.NewJSON(p.Stdout, noProgress)
	} else {
		out.handler = &screen.Text{
			Plans: plan.Form{},
			Out:   p.Stdout, Err: p.Stderr, Verbose: verbose, NoProgress: noProgress, Width: widthOf(p.Stdout),
			OutColours: p.colours(p.Stdout), ErrColours: p.colours(p.Stderr), ErrWidth: widthOf(p.Stderr),
		}
	}
	return out
}

// start opens the record stream. goal is empty for verbs without one.
func (o *output) start(ref, goal string) {
	o.emit(report.Record{Run: &report.Run{Protocol: report.Protocol, Version: Version, Time: o.began, Source: cmp.Or(ref, settings.KeyNodes), Goal: goal}})
}

func (o *output) emit(r report.Record) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.explainLockout(r)
	if r.Summary != nil {
		r.Summary.CachedCommit = o.resolved.AnyStale()
	}
	if r.Result != nil && o.kept != nil {
		o.kept.AddBuildLogs(*r.Result)
		r.Result.Log = o.kept.EndLog(r.Result.Node)
	}
	if r.Output == nil { // exec shows what a command printed as it is
		r = o.redactor.Record(r)
		screen.Shorten(r) // which is a copy by now
	}
	if o.kept != nil {
		if err := o.kept.Handle(r); err != nil {
			o.kept.Close()
			o.kept = nil
			o.backlog.add(0, func() { o.lost(err) })
		}
	}
	o.backlog.add(dispensable(r), func() { o.show(r) })
	if r.Summary != nil {
		o.backlog.drain()
		if n := o.backlog.dropped; n > 0 {
			say(o.stderr, "warning: hosts printed faster than the output was read, so it is missing %s of progress", report.Counted(n, "line"))
		}
	}
}

func (o *output) show(r report.Record) {
	if text, ok := o.handler.(*screen.Text); ok && r.Run != nil {
		o.display.begin(text)
	} else if r.Output != nil || r.Summary != nil {
		o.display.end()
	}
	if err := o.handler.Handle(r); err != nil && o.failed == nil {
		o.failed = err
		if o.onFailure != nil {
			o.onFailure()
		}
	}
}

// lost warns that the run has no report.
func (o *output) lost(err error) {
	o.setLongForm("")
	say(o.stderr, "warning: this run leaves no report: %v", err)
}

// summarize closes the record stream, given the last record of each node, and returns the
// run's exit code.
func summarize[T report.Outcome](ctx context.Context, out *output, nodes []T) int {
	summary := report.Summarize(nodes, ctx.Err() != nil, time.Since(out.began))
	summary.Undo = out.undo
	summary.ExitCode = out.exitCodeOf(summary)
	out.emit(report.Record{Summary: summary})
	return summary.ExitCode
}

// exit ends a verb with the run's exit code.
func (o *output) exit(code int) error {
	switch {
	case o.failed != nil && o.answers:
		say(o.stderr, "writing the output: %v", o.failed)
		if code == verdict.ExitGood {
			code = verdict.ExitFailed
		}
	case o.failed != nil:
		say(o.stderr, "writing the output: %v; the exit code still shows how the run ended", o.failed)
	}
	if code == verdict.ExitGood {
		return nil
	}
	return exitCode(code)
}

// close closes the run's report.
func (o *output) close() {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.kept != nil {
		o.kept.Close()
	}
}

// keep also writes the records to the run's report. If that fails, the run continues. given is the value of --report.
func (o *output) keep(p Process, given string) {
	dir, err := pipeline.ReportDir(p.deployer(), given)
	if err != nil {
		o.lost(err)
		return
	}
	o.kept = history.NewWriter(dir, o.head)
	switch {
	case p.deployer().InCI(): // the report is gone with the runner, so the summary must leave nothing out
	case given == "":
		o.setLongForm("deploy-ssh report")
	default:
		o.setLongForm(shell.Line("deploy-ssh", "report", "--report", given))
	}
}

// keepFailures ends the report of a run that stops at its question or during its builds. It has the nodes that the plan shows as
// failed, skipped or not started, so that --retry-failed finds them. Without any, the run leaves no report.
func (o *output) keepFailures(plan []report.Planned, interrupted bool) {
	o.mu.Lock()
	defer o.mu.Unlock()
	kept := o.kept
	o.kept = nil
	var results []report.Result
	for _, n := range plan {
		if n.Verdict == "" || n.Verdict.Good() {
			continue
		}
		results = append(results, report.Result{
			Time: time.Now(), Node: n.Node, Verdict: n.Verdict, Class: n.Verdict.Row().Class, HostChanged: verdict.No,
			Reason: n.Reason, Meaning: n.Meaning, Next: n.Next, Commands: n.Commands, Toplevel: n.Wanted, Messages: message.In(append(message.Notes{n.Reason}, n.Warnings...)...), Dangers: n.Dangers,
		})
	}
	if kept == nil || len(results) == 0 {
		return
	}
	defer kept.Close()
	records := []report.Record{{Plan: &report.Plan{Nodes: report.NodesOf(results)}}}
	for i := range results {
		records = append(records, o.redactor.Record(report.Record{Result: &results[i]}))
	}
	records = append(records, report.Record{Summary: report.Summarize(results, interrupted, time.Since(o.began))})
	if err := replay(kept, records); err != nil {
		o.lost(err)
		return
	}
	for _, result := range results {
		kept.AddBuildLogs(result)
	}
}

// noteOrigin adds who deploys which revision to the run's report.
func (o *output) noteOrigin(origin history.Origin) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.kept != nil {
		origin.Subject = o.redactor.Text(origin.Subject)
		o.kept.Head().Origin = origin
	}
}

func (o *output) setLongForm(command string) {
	if text, ok := o.handler.(*screen.Text); ok {
		text.LongForm = command
	}
}
