package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"regexp"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// This file has rollback --run, and its offer after a failed rollout.

// lastRun is the value of a bare --run.
const lastRun = "last"

var reportFile = regexp.MustCompile(`\.jsonl(\.part)?$`)

// checkRun refuses a --run that contradicts the rest of the command line.
func (f *mapFlags) checkRun(args []string) error {
	value, _ := f.set.GetString("run")
	stray := slices.IndexFunc(args, func(word string) bool { return host.IsRunName(word) || reportFile.MatchString(word) })
	switch {
	case !f.given("run"):
	case value == "": // as from a variable that is not set
		return errors.New("--run= is empty; expected the name of a run or a report file")
	case value == lastRun && stray >= 0:
		return fmt.Errorf("--run takes its value after an equals sign: %s", shell.Line("--run="+args[stray]))
	case pipeline.IsHash(value):
		return fmt.Errorf("--run takes a run, but %s is a commit\n  to return to it, write --to %[1]s; to return to the one before it, --to %[1]s~", value)
	case f.given("to"):
		return errors.New("--run can't be used with --to: the run decides each host's generation")
	case f.retry:
		return errors.New("--run doesn't need --retry-failed: it skips the hosts that are done")
	}
	return nil
}

// findRunToUndo reads the report that --run names.
func (f *mapFlags) findRunToUndo(p Process, out *output) error {
	if !f.given("run") {
		return nil
	}
	value, _ := f.set.GetString("run")
	run, err := f.readRun(p, out.history, value)
	switch {
	case err != nil:
		return fmt.Errorf("--run: %w", err)
	case !run.HasReport(): // the hosts may know it
	case run.Verb == string(pipeline.Rollback):
		return fmt.Errorf("--run: the run %s is a rollback; to undo that, deploy again or use --to", run.Name)
	case !report.ChangesHosts(run.Goal) || len(out.history.ChangedBy(run)) == 0:
		return fmt.Errorf("--run: the run %s changed no host, so there is nothing to undo", run.Name)
	case run.Running:
		return fmt.Errorf("--run: the run %s is still deploying; stop it with Ctrl-C first, or it would go on to other hosts", run.Name)
	}
	out.undoes = &run
	for i, flag := range out.call.Flags {
		if flag.Name == "run" && f.undoesLast() && run.HasReport() { // by the time of a retry, the last deploy may be another one
			out.call.Flags[i].Words = []string{"--run=" + run.Name}
		}
	}
	return nil
}

// undoesLast reports whether --run has no value.
func (f *mapFlags) undoesLast() bool {
	value, _ := f.set.GetString("run")
	return value == lastRun
}

func (f *mapFlags) readRun(p Process, ofMap pipeline.History, value string) (history.Run, error) {
	if value == lastRun {
		return ofMap.LastDeploy(), nil
	}
	if !host.IsRunName(value) {
		run, err := history.ReadFile(p.path(value))
		if errors.Is(err, fs.ErrNotExist) {
			return run, fmt.Errorf("%q is neither a file nor the name of a run; deploy-ssh history lists the runs", value)
		}
		if err != nil {
			return run, fmt.Errorf("reading %s: %w", value, err)
		}
		return run, nil
	}
	dir, heads, err := pipeline.Reports(p.deployer(), f.reportDir)
	if err != nil {
		return history.Run{}, err
	}
	head, err := findRun(dir, heads, value)
	if err != nil {
		return history.Run{Name: value}, nil
	}
	runs, err := history.Load(dir, head)
	if len(runs) == 0 {
		return head, cmp.Or(err, fmt.Errorf("another run has just removed the report %s", head.Name))
	}
	return runs[0], nil
}

// exitCodeOf makes a --run that names no run a usage error, although only the hosts could tell.
func (o *output) exitCodeOf(summary *report.Summary) int {
	if o.lacksRun != nil && o.lacksRun() && !summary.Interrupted {
		return verdict.ExitUsage
	}
	return summary.ExitCode
}

// offerUndo returns the command that undoes a failed deploy of several nodes; nil if there is nothing to undo.
// After rollback --run, it offers the rest of a deploy that took several runs.
func offerUndo(out *output, verb pipeline.Verb, goal job.Goal, results []report.Result) *report.UndoOffer {
	if out.undoes != nil && goal.ChangesHosts() && slices.ContainsFunc(results, func(r report.Result) bool { return r.Verdict != verdict.Refused }) {
		name, nodes := out.history.ContinuedBy(*out.undoes)
		rebooted := slices.ContainsFunc(results, func(r report.Result) bool { return r.Rebooted })
		if line := out.call.UndoRun(name, rebooted); len(nodes) > 0 && line != "" {
			return &report.UndoOffer{Nodes: nodes, Line: line, Earlier: true}
		}
	}
	if verb != pipeline.Apply || !goal.ChangesHosts() || len(results) < 2 {
		return nil
	}
	var undo report.UndoOffer
	var losses []danger.Danger
	rebooted := false
	for _, r := range results {
		rebooted = rebooted || r.Rebooted
		returned := r.Verdict.Is(verdict.Undone) && len(r.Profiles) == 0
		canBeUndone := r.Verdict != verdict.Updated && r.Verdict != verdict.NoLogin // a rollback needs a login
		if r.HostChanged != verdict.No && !returned && canBeUndone {
			undo.Nodes = append(undo.Nodes, r.Node)
			losses = append(losses, r.Losses...)
		}
	}
	undo.Downgrades = report.DowngradesOf(results)
	undo.Line = out.call.UndoRun(history.NameAt(out.began), rebooted, losses...)
	if !hasFailed(results) || len(undo.Nodes) == 0 || undo.Line == "" {
		return nil
	}
	return &undo
}

// hasFailed reports whether anything speaks against a deploy. A host that is offline or frozen doesn't, nor do those that wait for a frozen one.
func hasFailed(results []report.Result) bool {
	hasFrozenHost := slices.ContainsFunc(results, advice.IsRefusedByFreeze)
	return slices.ContainsFunc(results, func(r report.Result) bool {
		isHeldByFreeze := advice.IsRefusedByFreeze(r) || (hasFrozenHost && r.Verdict == verdict.NotStarted)
		return !r.Verdict.Good() && r.Verdict != verdict.Skipped && !isHeldByFreeze
	})
}
