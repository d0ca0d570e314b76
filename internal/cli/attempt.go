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

// markAttempt makes or renews the [pipeline.AttemptMarks] of a deploy. Like a report, it can't fail the run.
func (f *mapFlags) markAttempt(p Process, at time.Time) {
	if f.verb != pipeline.Apply || !f.job.Goal.ChangesHosts() {
		return
	}
	f.ownMarks = map[string]time.Time{}
	for _, path := range pipeline.AttemptMarks(p.deployer(), f.reportDir, f.mapSum(p)) {
		_ = os.MkdirAll(path, 0o700)
		_ = os.Chtimes(path, at, at)
		if mark, err := os.Stat(path); err == nil {
			f.ownMarks[path] = mark.ModTime()
		}
	}
}

// endAttempt removes the marks unless the deploy has failed.
func (f *applyFlags) endAttempt(p Process, err error) {
	reachedNode := slices.ContainsFunc(f.results, func(r report.Result) bool { return r.Verdict != verdict.Unchanged && r.Verdict != verdict.Skipped })
	switch {
	case f.fingerprint == printFingerprint:
	case err == nil || errors.As(err, new(needsVerb)):
		for path, made := range f.ownMarks {
			// A deploy beside this one may have renewed the mark.
			if mark, err := os.Stat(path); err == nil && mark.ModTime().Equal(made) {
				_ = os.Remove(path)
			}
		}
	case !reachedNode: // a colleague may have deployed since the mark was made
		p.Stderr = io.Discard
		_ = f.chooseMap(p) // the run may have stopped before it did
		f.markAttempt(p, time.Now())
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
