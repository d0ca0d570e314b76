package cli

import (
	"context"
	"errors"
	"time"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

func newGC(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.GC, job: job.Options{Limits: job.DefaultLimits()}}
	var o deploy.GCOptions
	cmd := &cobra.Command{
		Use:   "gc [FLAKE] NODE... [flags] [-- NIX ARGS]",
		Short: "Delete old generations and collect garbage on hosts",
		Long: `Collects the garbage in each host's Nix store, and says how much that freed. With
deploy.keepGenerations, deploy.keepDays or their flags, it also deletes old system
generations and their boot entries. Without those, it says how much they would free.

It always keeps what the host runs, boots and has booted, what was pushed to it, and what
rollback or a trial boot would return to. It never changes the default boot entry, and
leaves a host alone during a deploy. It builds nothing, and on a full disk it uses the
space that Nix has reserved for that.`,
		Example: `  deploy-ssh gc web
  deploy-ssh gc --all --keep-generations 5 --dry-run
  deploy-ssh gc @eu --keep-days 30 -p 8`,
		Args: refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.takeArguments(cmd, args)
			f.accept = f.requireSelection
			return f.gc(cmd.Context(), p, o)
		},
	}
	flags := cmd.Flags()
	f.add(flags, "print what was freed on each host as a JSON line")
	f.addLogin()
	f.asker.add(flags)
	traceVar(flags, traceMeaning)
	f.addSettings(forGC)
	flags.BoolVar(&o.Preview, "dry-run", false, "show what would be deleted, and delete nothing")
	parallelVar(flags, &o.Parallel, "clean up")
	limitVar(flags, &o.Limit, "timeout", time.Hour, time.Second, "time limit for collecting the garbage of a host")
	limitVar(flags, &f.job.Limits.Finalize, "boot-timeout", f.job.Limits.Finalize, time.Second, "time limit for updating the boot loader")
	return cmd
}

func (f *mapFlags) gc(ctx context.Context, p Process, o deploy.GCOptions) error {
	if o.Preview && f.asker.ask {
		return usageError{errors.New("--ask can't be used with --dry-run: there is nothing to confirm")}
	}
	f.asker.yes = f.asker.yes || o.Preview
	if err := f.asker.decide(p, f.verb, f.job.Goal, false); err != nil {
		return err
	}
	defer f.asker.close()
	return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) (err error) {
		if f.asker.asks() {
			if o.Agreed, err = f.planPrompt(p, out).agreeToGC(ctx, run.PreviewGC(ctx, o)); err != nil {
				return err
			}
		}
		return out.exit(summarize(ctx, out, run.GC(ctx, o)))
	})
}
