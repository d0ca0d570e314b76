package cli

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// addAsk adds the flags of the verbs that can show their plan first.
func (f *mapFlags) addAsk() {
	f.set.BoolVar(&f.ask, "ask", false, "show the plan and ask before changing anything (default: the map's rollout.ask, or "+settings.KeyAsk+")")
	f.set.BoolVarP(&f.yes, "yes", "y", false, "don't ask, even if asking is the default")
}

// asker has the terminal on which a run asks. That is /dev/tty, so that standard input and output may be pipes.
type asker struct {
	// tty is nil if the run doesn't ask.
	tty *os.File
	// ifMapAsks opens the terminal for the map's rollout.ask; nil if a flag or the variable has decided.
	ifMapAsks func() error
}

func (a *asker) close() { _ = a.tty.Close() }

// asking decides whether the run asks: by its flags, or else by the variable, or else by the map. It opens the terminal as
// soon as it knows, so that a run without one fails before it evaluates a system or contacts a host.
func (f *mapFlags) asking(p Process) (*asker, error) {
	a, verb := &asker{}, f.verb
	f.asker = a
	switch variable := p.getenv(settings.KeyAsk); {
	case f.ask && f.yes:
		return nil, usageError{errors.New("--ask and --yes can't be used together")}
	case f.ask && !f.job.Goal.ChangesHosts():
		return nil, usageError{fmt.Errorf("--ask can't be used with --goal %s: there is nothing to confirm, because that goal doesn't change what hosts run or boot", f.job.Goal)}
	case f.ask:
		return a, a.open(verb, "--ask: there is no terminal to ask on, so no host was contacted")
	case f.yes || f.given("ask") || verb == pipeline.Secrets || !f.job.Goal.ChangesHosts():
	case f.source.Plan != nil || p.nested(): // somebody has already agreed: to the plan, or to the outer run
	case variable == "1":
		return a, a.openByDefault(p, verb, settings.KeyAsk+"=1")
	case variable == "":
		a.ifMapAsks = func() error { return a.openByDefault(p, verb, "the map's rollout.ask") }
	}
	return a, nil
}

// openByDefault opens the terminal for a run that asks without --ask. Some CI services give a job a terminal, on which
// the question would wait for ever.
func (a *asker) openByDefault(p Process, verb pipeline.Verb, source string) error {
	const text = "%s requires a confirmation, but %s, so no host was contacted\n  to continue without asking, add --yes"
	if p.deployer().InCI() {
		return fmt.Errorf(text, source, "this is a CI job (CI is set)")
	}
	return a.open(verb, fmt.Sprintf(text, source, "there is no terminal to ask on"))
}

// open opens the terminal, or fails with the given text.
func (a *asker) open(verb pipeline.Verb, failure string) (err error) {
	if a.tty, err = os.OpenFile("/dev/tty", os.O_RDWR, 0); err == nil {
		return nil
	}
	if verb == pipeline.Apply {
		failure += "\n  to review in a script: deploy-ssh plan --out FILE, then apply --plan FILE"
	}
	return errors.New(failure)
}

// nested reports whether a front-end, such as the OpenTofu module, or a step of another deploy has started the program.
func (p Process) nested() bool {
	// A step always has DEPLOY_OLD_SYSTEM, though it may be empty. A user's own script may well set DEPLOY_NODE.
	inStep := slices.ContainsFunc(p.Env, func(v string) bool { return strings.HasPrefix(v, "DEPLOY_OLD_SYSTEM=") })
	return inStep && p.getenv("DEPLOY_NODE") != "" || p.getenv(pipeline.CallerVariable) != ""
}

// agree shows the plan and asks. It returns nil for a yes, [pipeline.ErrBuildFirst] for that answer, and otherwise ends the run.
func (f *mapFlags) agree(ctx context.Context, p Process, tty *os.File, out *output, plan []report.Planned, run *pipeline.Pipeline) error {
	resume, began := p.display.pause(), time.Now()
	summary := report.Summarize(plan, ctx.Err() != nil, time.Since(out.began))
	f.showPlan(p, tty, out, plan, summary)
	summary.ExitCode = out.exitCodeOf(summary)
	var changing []string
	for _, n := range plan {
		if n.Verdict == "" || n.Verdict == verdict.Updated || len(n.Actions) > 0 {
			changing = append(changing, n.Node)
		}
	}
	if len(changing) > 0 && ctx.Err() == nil {
		if pace := describeRollout(run.Rollout, run.Budget(), plan, changing); pace != "" {
			fmt.Fprint(tty, screen.Flow("", pace, "  ", widthOf(tty)))
		}
		choices := "y/N"
		unbuilt := report.AwaitingBuild(plan)
		if len(unbuilt) > 0 {
			choices += "/b"
			fmt.Fprint(tty, screen.Flow("", "Answer b to build on "+screen.NodeSpans(unbuilt)+" first, and see the whole plan.", "", widthOf(tty)))
		}
		answer := askChoice(ctx, tty, question(f.verb, changing), choices)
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
	if needsRun && len(changing) == 0 && ctx.Err() == nil {
		resume()
		return nil
	}
	out.keepFailures(plan, ctx.Err() != nil)
	return f.endAtQuestion(ctx, p, out, summary, len(changing) > 0)
}

// endAtQuestion ends a run that has not got a yes, or had nothing to ask about.
func (f *mapFlags) endAtQuestion(ctx context.Context, p Process, out *output, summary *report.Summary, asked bool) error {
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
	if f.json {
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
func (f *mapFlags) showPlan(p Process, tty *os.File, out *output, planned []report.Planned, summary *report.Summary) {
	p.Stdout, p.display = tty, display{}
	outputs := []*output{newOutput(p, false, true, false)}
	_, rows, _ := term.GetSize(int(tty.Fd())) // 0 if it is unknown
	outputs[0].handler.(*screen.Text).Plans = plan.Form{All: f.verbose, Prompt: true, Rows: rows, Rollback: f.verb == pipeline.Rollback}
	if f.json {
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

func question(verb pipeline.Verb, nodes []string) string {
	what := nodes[0]
	if len(nodes) > 1 {
		what = "these " + report.Counted(len(nodes), "node")
	}
	switch verb {
	case pipeline.Rollback:
		return "Roll back " + what + "?"
	case pipeline.GC:
		return "Clean up " + what + "?"
	}
	return "Deploy " + what + "?"
}

// askYes reports whether the answer is yes. The end of input and an interrupt are a no.
func askYes(ctx context.Context, tty *os.File, question string) bool {
	return askChoice(ctx, tty, question, "y/N") == "y"
}

// askChoice returns "y" for yes and "b" for build. Any other answer, the end of input and an interrupt give an empty string.
func askChoice(ctx context.Context, tty *os.File, question, choices string) string {
	discardInput(tty)
	fmt.Fprintf(tty, "\n%s [%s] ", question, choices)
	answer := make(chan string, 1)
	// Nothing ends a read of a terminal, so after a signal this stays behind until the program ends.
	go func() {
		line, _ := bufio.NewReader(tty).ReadString('\n')
		answer <- line
	}()
	var line string
	select {
	case line = <-answer:
	case <-ctx.Done():
	}
	word, entered := strings.CutSuffix(strings.ToLower(line), "\n")
	if !entered {
		fmt.Fprintln(tty)
	}
	if !entered || ctx.Err() != nil {
		return ""
	}
	return map[string]string{"y": "y", "yes": "y", "b": "b", "build": "b"}[strings.TrimSpace(word)]
}

// discardInput drops what was typed during the build: it can't be an answer to this plan.
func discardInput(tty *os.File) {
	fd := int(tty.Fd())
	before, err := term.MakeRaw(fd) // which makes half a line readable, too
	if err != nil {
		return
	}
	defer func() { _ = term.Restore(fd, before) }()
	if unix.SetNonblock(fd, true) != nil {
		return
	}
	defer func() { _ = unix.SetNonblock(fd, false) }()
	for buffer := make([]byte, 4096); ; {
		if n, _ := unix.Read(fd, buffer); n <= 0 {
			return
		}
	}
}
