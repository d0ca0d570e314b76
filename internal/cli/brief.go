package cli

import (
	"errors"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/history"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const briefTime = "Jan 2 15:04"

// keepMapError lets report --brief say why a run ended before it had any nodes. A mistyped node name doesn't count.
func (o *output) keepMapError(err error) {
	bad, aboutMap := errors.AsType[*flake.MapError](err)
	if o.kept != nil && aboutMap && !bad.OnlySelection {
		_ = o.kept.KeepMapError(screen.BriefEvalError(o.redactor.Text(err.Error()))) // the run prints the error anyway
	}
}

func briefOfMapError(e history.MapError) screen.Brief {
	reason := screen.BriefEvalError(e.Reason) // 0.8.0 stored it with the values that Nix quotes
	return screen.Brief{Outcome: fmt.Sprintf("%s, %s, did not start: %s", e.Verb, e.Time.Local().Format(briefTime), reason)}
}

// briefOf describes a run for report --brief. dir is the value of --report.
func briefOf(run history.Run, dir string) screen.Brief {
	what := run.Verb
	if run.Revision.Valid() {
		what += " of " + report.ShortRevision(run.Revision.Commit)
		if run.Revision.Dirty {
			what += "-dirty"
		}
	}
	return screen.Brief{
		Results: run.EveryResult(),
		Outcome: fmt.Sprintf("%s, %s: %s", what, run.Time.Local().Format(briefTime), outcome(run)),
		Undo:    undoCommand(run, dir),
	}
}

// undoCommand is the command that takes a deploy back; empty if it has left no host on another system.
func undoCommand(run history.Run, dir string) string {
	if run.Verb != string(pipeline.Apply) || !run.IsDeploy() || run.Running {
		return ""
	}
	if run.Summary != nil && run.Summary.Undo != nil {
		return run.Summary.Undo.Line
	}
	staysChanged := func(r report.Result) bool {
		returned := r.Verdict.Is(verdict.Undone) && len(r.Profiles) == 0
		return r.HostChanged != verdict.No && r.Verdict != verdict.Updated && !returned
	}
	// Without a flake reference, the report doesn't say how to find the map.
	if !isRef(run.Source) || !slices.ContainsFunc(run.EveryResult(), staysChanged) {
		return ""
	}
	words := []string{"deploy-ssh", "rollback"}
	if run.Source != nodemap.DefaultFlake {
		words = append(words, run.Source)
	}
	words = append(words, "--run="+run.Name)
	if slices.ContainsFunc(run.Results, func(r report.Result) bool { return r.Rebooted }) {
		words = append(words, "--reboot=needed")
	}
	if dir != "" {
		words = append(words, "--report", dir)
	}
	return shell.Line(words...)
}
