package cli

import (
	"cmp"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// decidedByPlan are the flags of apply that make no sense with --plan.
var decidedByPlan = append(
	[]string{"flake", "on", "all", "exclude", "store-path", "retry-failed", "combined", "print-build-logs", "build-timeout", "replace"},
	settingNames(func(s settingFlag) bool { return s.fixedByPlan })...,
)

// refOrPlan is [refAndNodes], but accepts no reference beside --plan.
func refOrPlan(cmd *cobra.Command, args []string) error {
	if !cmd.Flags().Changed("plan") {
		return refAndNodes(cmd, args)
	}
	own, _ := atDash(cmd, args)
	if _, own = cutGoal(cmd, own, nil); len(own) > 0 {
		return usageError{fmt.Errorf("%q can't be used with --plan: the plan names its map and its nodes", own[0])}
	}
	for _, name := range decidedByPlan {
		if cmd.Flags().Changed(name) {
			return usageError{fmt.Errorf("--%s can't be used with --plan: the plan decides which nodes get which systems; to change that, make a new plan", name)}
		}
	}
	return nil
}

// takePlan reads the plan file, and refuses flags that contradict it.
func (f *applyFlags) takePlan(p Process) error {
	if err := f.passwords.check(p); err != nil {
		return err
	}
	if f.job.Goal == job.GoalBuild {
		return usageError{fmt.Errorf("--goal build can't be used with --plan: the plan's systems are already built")}
	}
	plan, err := pipeline.ReadPlan(p.deployer(), f.planFile, time.Now())
	if err != nil {
		return err
	}
	switch {
	case plan.Source.NixArgs != (len(f.source.NixArgs) > 0):
		how := "with arguments for Nix after --, which a plan file doesn't contain; pass the same ones"
		if !plan.Source.NixArgs {
			how = "without arguments for Nix; pass none"
		}
		return usageError{fmt.Errorf("the plan %s was made %s", f.planFile, how)}
	case f.source.Impure && !plan.Source.Impure:
		return usageError{fmt.Errorf("--impure: the plan %s was made without it", f.planFile)}
	}
	f.source.Plan, f.ref, f.source.Combined = plan, plan.Source.Ref, plan.Source.Combined
	if err := f.takePlannedGoal(plan.Goal); err != nil {
		return err
	}
	if f.job.Deploy.Reboot == nil && string(f.job.Goal) == cmp.Or(plan.Goal, string(job.GoalSwitch)) {
		f.job.Deploy.Reboot = ifGiven(plan.Reboot != "", plan.Reboot)
	}
	return f.checkReboot()
}

// takePlannedGoal uses the goal that a plan was made for, if it has one. A goal that changes no host may still prepare it.
func (f *applyFlags) takePlannedGoal(goal string) error {
	switch {
	case goal == "":
		return nil
	case !f.given("goal"):
		return cmp.Or(f.set.Set("goal", goal), f.check())
	case string(f.job.Goal) != goal && f.job.Goal.ChangesHosts():
		return usageError{fmt.Errorf("the plan %s was made for the goal %s, not %s; use deploy-ssh apply --plan without a goal, or plan again", f.planFile, goal, f.job.Goal)}
	}
	return nil
}

// sayStale names the nodes for which the plan is out of date. One new plan helps them all.
func sayStale(p Process, results []report.Result) {
	nodes := report.NodesOf(lists.Filter(results, func(r report.Result) bool { return r.Verdict == verdict.Stale }))
	if len(nodes) > 0 {
		say(p.Stderr, "the plan is out of date for %d of %d nodes, so nothing was written to their hosts; make a new plan for: %s", len(nodes), len(results), strings.Join(nodes, ", "))
	}
}
