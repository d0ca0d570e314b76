package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/explain"
)

// diffFlags are those of plan, and the two states to compare.
type diffFlags struct {
	planFlags
	from, to string
}

// generationNumber is too short for an abbreviated commit.
var generationNumber = regexp.MustCompile(`^[0-9]{1,6}$`)

// aboutADeploy are the flags of plan that mean nothing between two generations or revisions, and onHosts those that mean
// nothing without a host.
var (
	aboutADeploy = append(
		[]string{"out", "dry-activate", "build", "no-build", "store-path", "combined"},
		settingNames(func(s settingFlag) bool { return s.group != copyingFlags })...,
	)
	onHosts = []string{"local", "target-host", "ask-password", "password-file", "password-fd"}
)

func newDiff(p Process) *cobra.Command {
	f := &diffFlags{}
	cmd := planWith(p, &f.planFlags)
	cmd.Use = "diff [FLAKE] [NODE...] [--from A] [--to B] [flags] [-- NIX ARGS]"
	cmd.Short = "Compare two generations or git revisions; otherwise like plan"
	cmd.Long = `Without --from and --to, this is plan: it compares the flake with what the hosts run.

With numbers, it compares two generations on each host, and builds nothing. "deploy-ssh
generations" lists them with their dates.

With anything else, it compares two git revisions of the flake, and contacts no host. It
builds both on this machine, runs none of the map's commands, and only names the secrets,
steps and put files that differ. If it can't read a node's secrets, it shows none of that
node's changed lines, unless you pass --no-secrets. For a tag that is a number, write tags/NAME.

Either way, restarts are predicted for a host that runs the units that it starts at boot.`
	cmd.Example = `  deploy-ssh diff web --to 42              what generation 42 changed
  deploy-ssh diff web --from 38            what has changed since generation 38
  deploy-ssh diff --from origin/main --markdown
  deploy-ssh diff web --from v1.0 --to v1.1`
	asPlan := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if !f.given("from") && !f.given("to") {
			return asPlan(cmd, args)
		}
		f.takeArguments(cmd, args)
		return f.compare(cmd.Context(), p)
	}
	cmd.Flags().StringVar(&f.from, "from", "", "compare from this `GENERATION` or git revision (default: what came before --to)")
	cmd.Flags().StringVar(&f.to, "to", "", "compare to this `GENERATION` or git revision (default: the running system, or the working tree)")
	return cmd
}

// byGeneration reports whether the flags name generations, and refuses those that don't fit.
func (f *diffFlags) byGeneration() (bool, error) {
	numbers := generationNumber.MatchString(cmp.Or(f.from, f.to))
	for _, flag := range [][2]string{{"from", f.from}, {"to", f.to}} {
		switch name, value := flag[0], flag[1]; {
		case !f.given(name):
		case value == "":
			return false, fmt.Errorf("--%s is empty; expected a generation or a git revision", name)
		case generationNumber.MatchString(value) != numbers:
			return false, errors.New("--from and --to must both be generations, or both be git revisions")
		case numbers && numberOf(value) == 0:
			return false, fmt.Errorf("--%s %s: generations begin at 1", name, value)
		}
	}
	unfit, compared := aboutADeploy, "generations"
	if !numbers {
		unfit, compared = slices.Concat(unfit, onHosts), "git revisions"
	}
	if i := slices.IndexFunc(unfit, f.given); i >= 0 {
		return false, fmt.Errorf("--%s can't be used when comparing %s", unfit[i], compared)
	}
	return numbers, nil
}

func numberOf(text string) int {
	n, _ := strconv.Atoi(text) // 0 stands for none
	return n
}

func (f *diffFlags) compare(ctx context.Context, p Process) error {
	byGeneration, err := f.byGeneration()
	if err != nil {
		return usageError{err}
	}
	if err := f.check(); err != nil {
		return err
	}
	f.verb = pipeline.Diff
	if byGeneration {
		f.source.NoSystems = true
		return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
			return f.show(ctx, p, out, run.DiffGenerations(ctx, numberOf(f.from), numberOf(f.to)), f.generationsTitle())
		})
	}
	return f.compareRevisions(ctx, p, cmp.Or(f.from, f.to+"^"))
}

// compareRevisions is like [mapFlags.run], but reads two maps.
func (f *diffFlags) compareRevisions(ctx context.Context, p Process, from string) error {
	out, err := f.begin(p)
	if err != nil {
		return err
	}
	defer out.close()
	var all []report.Planned
	err = f.orAsNode(func() error {
		r, err := f.runRequest(ctx, p, out)
		if err == nil {
			all, err = pipeline.DiffRevisions(ctx, r, from, f.to, explain.Values)
		}
		return err
	})
	if err != nil {
		return f.end(ctx, p, out, err)
	}
	return f.show(ctx, p, out, all, "From "+from+" to "+cmp.Or(f.to, "the working tree"))
}

func (f *diffFlags) generationsTitle() string {
	switch {
	case f.from == "":
		return "With generation " + f.to
	case f.to == "":
		return "Since generation " + f.from
	}
	return "From generation " + f.from + " to " + f.to
}

func (f *diffFlags) show(ctx context.Context, p Process, out *output, all []report.Planned, title string) error {
	f.compared = report.Printable(title)
	f.chooseForm(p, out)
	for i := range all {
		out.emit(report.Record{Planned: &all[i]})
	}
	return out.exit(f.summarize(ctx, out, all).ExitCode)
}
