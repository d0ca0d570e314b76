package cli

import (
	"context"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// buildDryRun is build --dry-run.
func (f *applyFlags) buildDryRun(ctx context.Context, p Process) error {
	for _, name := range []string{"plan", "keep-result", printOutPaths, "markdown"} {
		if f.given(name) {
			return usageError{fmt.Errorf("--dry-run can't be used with --%s", name)}
		}
	}
	f.building.Skip = true
	f.noReport = true
	f.job.Deploy.RemoteEval = new(false) // which would contact another machine
	return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
		out.answers = true
		failed, err := run.DryRun(ctx)
		if err != nil {
			return err
		}
		return out.exit(summarize(ctx, out, failed))
	})
}
