package cli

import (
	"io"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/history"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/lastchange"
)

// This file keeps "apply || rollback" from undoing an earlier deploy.

// markAttempt records that a deploy of the map was under way at this time. Like the report, it can't fail the deploy.
func (f *mapFlags) markAttempt(p Process, at time.Time) {
	dir, err := pipeline.ReportDir(p.deployer(), f.reportDir)
	if err == nil && f.verb == pipeline.Apply && f.job.Goal.ChangesHosts() {
		f.attempt = history.AttemptOf(dir, f.mapSum(p))
		_ = f.attempt.Write(lastchange.Attempt{ID: history.NameAt(at), Time: at})
	}
}

// endAttempt forgets a deploy that has succeeded. Any other one is dated to its end, unless its results show a rollback what
// it did, because a colleague may have deployed while it ran.
func (f *applyFlags) endAttempt(p Process, err error) {
	showsOutcome := func(r report.Result) bool { return r.Verdict != verdict.Unchanged && r.Verdict != verdict.Skipped }
	switch {
	case f.fingerprint == printFingerprint:
	case err == nil:
		_ = f.attempt.Remove()
	case !slices.ContainsFunc(f.results, showsOutcome):
		p.Stderr = io.Discard
		_ = f.chooseMap(p) // the run may have stopped before that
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
