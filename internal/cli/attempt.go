package cli

import (
	"errors"
	"io"
	"os"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// attempt is what a deploy must remember to keep its [pipeline.AttemptMarks] true. Like a report, they can't fail the run.
type attempt struct {
	// marks has the time that this run has given each mark.
	marks map[string]time.Time
	// reachedNode says that a node has a result other than unchanged or skipped.
	reachedNode bool
}

// mark makes or renews the marks at these paths.
func (a *attempt) mark(paths []string, at time.Time) {
	a.marks = map[string]time.Time{}
	for _, path := range paths {
		_ = os.MkdirAll(path, 0o700)
		_ = os.Chtimes(path, at, at)
		if mark, err := os.Stat(path); err == nil {
			a.marks[path] = mark.ModTime()
		}
	}
}

func (a *attempt) note(results []report.Result) {
	a.reachedNode = slices.ContainsFunc(results, func(r report.Result) bool { return r.Verdict != verdict.Unchanged && r.Verdict != verdict.Skipped })
}

// unmark removes the marks, except for those that a deploy beside this one has renewed.
func (a *attempt) unmark() {
	for path, made := range a.marks {
		if mark, err := os.Stat(path); err == nil && mark.ModTime().Equal(made) {
			_ = os.Remove(path)
		}
	}
}

// attemptMarks returns the paths of the run's marks. Only a deploy that changes hosts has any.
func (f *mapFlags) attemptMarks(p Process) []string {
	if f.verb != pipeline.Apply || !f.job.Goal.ChangesHosts() {
		return nil
	}
	return pipeline.AttemptMarks(p.deployer(), f.reportDir, f.mapSum(p))
}

// endAttempt removes the marks unless the deploy has failed.
func (f *applyFlags) endAttempt(p Process, err error) {
	switch {
	case f.fingerprint == printFingerprint:
	case err == nil || errors.As(err, new(needsVerb)):
		f.attempt.unmark()
	case !f.attempt.reachedNode: // a colleague may have deployed since the mark was made
		p.Stderr = io.Discard
		_ = f.chooseMap(p) // the run may have stopped before it did
		f.attempt.mark(f.attemptMarks(p), time.Now())
	}
}

// mapSum is the [pipeline.MapSum] of the run's map.
func (f *mapFlags) mapSum(p Process) string {
	there := p.deployer()
	if plan := f.source.Plan; plan != nil {
		there.Dir = plan.Source.Dir
	}
	return pipeline.MapSum(there, f.ref, f.source.NixArgs, f.source.Combined)
}
