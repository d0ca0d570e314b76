package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/report/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/plan"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/google/renameio/v2"
)

type planFlags struct {
	mapFlags
	dryActivate, build         bool
	out                        string
	diff, markdown, everything bool
	detailedExitCode           bool
	// compared is set by the verb diff; see [plan.Form].
	compared string
}

func newPlan(p Process) *cobra.Command {
	f := &planFlags{}
	cmd := planWith(p, f)
	cmd.Flags().Var(&f.job.Goal, "goal", "plan for apply --goal: test, boot or switch")
	f.addMaxUnavailable()
	return cmd
}

// planWith makes the verb plan with these flags. The verb diff adds to it.
func planWith(p Process, f *planFlags) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "plan [FLAKE] [NODE...] [flags] [-- NIX ARGS]",
		Short: "Show what apply would change on each host; change nothing",
		Long: `Evaluates the map and builds its systems, as apply does, then compares them with what
each host runs. It shows which packages, files, users and secrets change, which units
would stop, start, restart or reload, which steps would run, which changes need a
reboot, and how much apply would send. Anything that could not be compared is listed
as such. It copies nothing to a host and changes nothing there. With --build, hosts that
build their own systems do so first; otherwise those may not exist to be compared.

It ends with the dangers that it finds: changes that would lock you out, stop the next
boot, or hide data. A danger that you have not accepted makes the plan fail.

A change that several hosts share is shown once, and a terminal gets a short form; -v
shows everything. Diffs appear on a terminal, and elsewhere only with --diff. Secrets
and files that are not world-readable on the host never get a diff.

The map's checks and other commands run, here and on the hosts; --untrusted runs none.

--out writes the plan to a file. apply --plan deploys exactly the systems of that
file, with the same --goal, and only to hosts that have not changed since.

The exit code is 0 if apply would deploy every node, and 1 if it would fail on one:
its host does not answer or would refuse the system, or a requirement is not met.
With --detailed-exitcode, 0 means that all hosts are up to date, and 6 that there are
changes to deploy.`,
		Example: "  deploy-ssh plan\n  deploy-ssh plan web\n  deploy-ssh plan --markdown --detailed-exitcode\n  deploy-ssh plan --out fleet.plan\n  deploy-ssh apply --plan fleet.plan",
		Args:    refAndNodes,
		RunE: func(cmd *cobra.Command, args []string) error {
			f.takeArguments(cmd, args)
			return f.plan(cmd.Context(), p)
		},
	}
	flags := cmd.Flags()
	f.job.Goal = job.GoalSwitch
	f.mapFlags.add(flags, "print each node's plan as a JSON line")
	f.addStorePath()
	f.addReplace()
	f.addSettings(forPlan)
	f.addBuild()
	flags.BoolVar(&f.build, "build", false, "let hosts that build their own systems do so first, as apply push does; activate nothing")
	flags.BoolVar(&f.building.Skip, "no-build", false, "build nothing; the plan shows only the path of a system that is not built")
	flags.BoolVar(&f.dryActivate, "dry-activate", false, "instead of predicting what happens to units, run the dry activation on hosts that already have the new system (this briefly takes the host's switch lock)")
	f.addNoSecrets("don't compare the secrets on the hosts, for apply --no-secrets")
	f.addLogin()
	flags.StringVar(&f.out, "out", "", "write the plan to `FILE`, for apply --plan")
	flags.BoolVar(&f.diff, "diff", false, "show all diffs, also in a pipe, a log, JSON or Markdown; files can hold tokens. --diff=false shows none on a terminal")
	flags.BoolVar(&f.markdown, "markdown", false, "print the plan as Markdown, for a pull request's comment")
	flags.BoolVar(&f.detailedExitCode, "detailed-exitcode", false, "exit with 6 instead of 0 if there are changes to deploy")
	verboseVar(flags, &f.everything, "leave nothing out: all packages, files and diffs, and the sizes of each node")
	return cmd
}

func (f *planFlags) check() error {
	if f.building.Skip && f.out != "" {
		return usageError{errors.New("--out with --no-build: apply --plan needs systems that are built")}
	}
	if f.build && f.building.Skip {
		return usageError{errors.New("--build with --no-build: choose one")}
	}
	if f.build && f.out != "" {
		return usageError{errors.New("--build with --out: a saved plan needs systems that this machine or a build host has built, or --remote-eval")}
	}
	if f.markdown && f.json {
		return usageError{errors.New("--markdown with --json: choose one")}
	}
	if !f.job.Goal.ChangesHosts() {
		return usageError{fmt.Errorf("--goal %s changes no host, so it has no plan; use test, boot or switch", f.job.Goal)}
	}
	return cmp.Or(f.checkReboot(), f.checkGenerations(f.job.Goal))
}

func (f *planFlags) plan(ctx context.Context, p Process) error {
	if err := f.check(); err != nil {
		return err
	}
	f.verb = pipeline.Plan
	f.job.Limits = job.DefaultLimits()
	f.planPrepares = f.dryActivate || f.build || f.out != "" // apply --plan has no selection of its own
	f.building.ForPlanFile = f.out != ""
	file, err := f.createFile(p)
	if err != nil {
		return err
	}
	if file != nil {
		defer func() { _ = file.Cleanup() }()
	}
	return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
		f.chooseForm(p, out)
		if f.build {
			if err := run.BuildBeforePlan(ctx); err != nil {
				return err
			}
		}
		all, err := run.Plan(ctx, f.dryActivate, file != nil)
		if err != nil {
			return err
		}
		summary := f.summarize(ctx, out, all)
		code := summary.ExitCode
		if file == nil || ctx.Err() != nil {
			return out.exit(code)
		}
		if err := writePlan(file, run, all, out.began); err != nil {
			say(p.Stderr, "writing the plan to %s: %v", f.out, err)
			return exitCode(verdict.ExitFailed)
		}
		next := "to apply it"
		if len(summary.Failed) > 0 {
			next = "it has nodes that would fail, so fix them and plan again. To apply it as it is"
		}
		call := callAsGiven(p, f.set, "plan", "", out.call.NixArgs)
		line := call.ApplyPlan(f.out)
		if len(call.NixArgs) < len(f.source.NixArgs) { // they may be secret
			line += " -- …"
		}
		say(p.Stderr, "wrote the plan to %s; %s, run: %s", f.out, next, line)
		return out.exit(code)
	})
}

// chooseForm tells the output how to show the plan. Some CI services give a job a terminal, and keep all that it shows.
func (f *planFlags) chooseForm(p Process, out *output) {
	form := plan.Form{All: f.everything, Markdown: f.markdown, Compared: f.compared}
	if !f.source.Untrusted && !f.build {
		form.BuildCommand = out.call.PlanWithBuild
	}
	if f.diff {
		form.Diffs = plan.AllDiffs
	} else if f.given("diff") || p.getenv("CI") != "" {
		form.Diffs = plan.NoDiffs
	}
	out.mu.Lock()
	defer out.mu.Unlock()
	switch h := out.handler.(type) {
	case *screen.Text:
		h.Plans = form
	case *report.JSON:
		h.Diffs = f.diff
	}
}

// createFile makes sure, before deploy-ssh contacts a host, that it can write the plan.
func (f *planFlags) createFile(p Process) (*renameio.PendingFile, error) {
	if f.out == "" {
		return nil, nil
	}
	if redact.InURL(f.ref) {
		return nil, usageError{fmt.Errorf("--out %s: the flake reference contains a password or token, which a plan file must not contain; give it to Nix with access-tokens or a netrc file", f.out)}
	}
	file, err := createFile(p.path(f.out))
	if err != nil {
		return nil, usageError{fmt.Errorf("--out %s: %w", f.out, err)}
	}
	return file, nil
}

func writePlan(file *renameio.PendingFile, run *pipeline.Pipeline, all []report.Planned, began time.Time) error {
	plan, err := run.ToFile(all)
	if err != nil {
		return err
	}
	plan.Program, plan.Created = Version, began.UTC().Round(time.Second)
	text, err := planfile.Encode(plan)
	if err != nil {
		return err
	}
	if _, err := file.Write(text); err != nil {
		return err
	}
	return file.CloseAtomicallyReplace()
}

// summarize emits and returns the summary of a plan or a diff, with the exit code of --detailed-exitcode.
func (f *planFlags) summarize(ctx context.Context, out *output, all []report.Planned) *report.Summary {
	summary := report.Summarize(all, ctx.Err() != nil, time.Since(out.began))
	if f.detailedExitCode && summary.ExitCode == verdict.ExitGood && slices.ContainsFunc(all, report.Planned.Changes) {
		summary.ExitCode = verdict.ExitChanges
	}
	out.emit(report.Record{Summary: summary})
	return summary
}
