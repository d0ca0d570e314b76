package cli

import (
	"context"
	"io"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// printMetrics is status --prometheus. It succeeds however the hosts are, because the metrics say that.
func (f *mapFlags) printMetrics(ctx context.Context, p Process) error {
	quiet := p
	quiet.Stdout = io.Discard
	return f.run(ctx, quiet, func(run *pipeline.Pipeline, out *output) error {
		all := run.Status(ctx)
		if code := summarize(ctx, out, all); code == verdict.ExitInterrupted {
			return out.exit(code) // the hosts that weren't read would seem to be down
		}
		for i, st := range all {
			st.FailedUnits = st.BrokenUnits
			all[i] = *out.redactor.Record(report.Record{Status: &st}).Status
			if st.Verdict != "" && st.Verdict != verdict.Skipped {
				say(p.Stderr, "%s: %s: %s", st.Node, st.Verdict, all[i].Reason)
			}
		}
		_, out.failed = io.WriteString(p.Stdout, screen.Metrics(all, time.Now())+screen.CacheMetric(f.source.Resolved.AnyStale()))
		return out.exit(verdict.ExitGood)
	})
}
