package cli

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/fleet"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline/planfile"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// decidedByPlan are the flags of apply that make no sense with --plan.
var decidedByPlan = []string{"on", "all", "exclude", "store-path", "retry-failed", "combined", "print-build-logs", "build-timeout", "build-on-target",
	"build-host", "specialisation", "no-specialisation", "keep", "keep-days", "replace"}

// refOrPlan is [refAndNixArgs], but accepts no reference beside --plan.
func refOrPlan(cmd *cobra.Command, args []string) error {
	if !cmd.Flags().Changed("plan") {
		return refAndNixArgs(cmd, args)
	}
	own, _ := atDash(cmd, args)
	if _, own = cutGoal(cmd, own, nil); len(own) > 0 {
		return usageError{fmt.Errorf("%q with --plan: the plan names its map", own[0])}
	}
	for _, name := range decidedByPlan {
		if cmd.Flags().Changed(name) {
			return usageError{fmt.Errorf("--%s with --plan: the plan says which nodes get which systems; for anything else make another plan", name)}
		}
	}
	return nil
}

// applyPlan deploys the systems of a plan file and evaluates none. It reads the map's settings
// again, because it must not apply a plan whose map has changed.
func (f *applyFlags) applyPlan(ctx context.Context, p Process, nixArgs []string) error {
	if err := cmp.Or(f.check(), f.passwords.check(p)); err != nil {
		return err
	}
	if f.goal == fleet.GoalBuild {
		return usageError{fmt.Errorf("--goal build with --plan: the plan's systems are built already")}
	}
	plan, err := readPlan(p, f.planFile, time.Now())
	if err != nil {
		return err
	}
	switch {
	case plan.Source.NixArgs != (len(nixArgs) > 0):
		how := "with arguments for Nix after --, which a plan file doesn't contain; write the same ones"
		if !plan.Source.NixArgs {
			how = "without arguments for Nix; write none"
		}
		return usageError{fmt.Errorf("the plan %s was made %s", f.planFile, how)}
	case f.impure && !plan.Source.Impure:
		return usageError{fmt.Errorf("--impure: the plan %s was made without it", f.planFile)}
	}
	f.combined, f.generations.planned = plan.Source.Combined, plan.Generations
	if f.reboot == "" && f.goal == fleet.GoalSwitch {
		f.reboot = plan.Reboot
	}
	if err := f.checkReboot(); err != nil {
		return err
	}
	if err := checkSystems(ctx, p, f.planFile, plan); err != nil {
		return err
	}
	out := f.begin(p, &f.mapFlags, "apply", plan.Source.Ref, plan.Source.Dir, nixArgs)
	defer out.close()
	out.call.Reaches = out.call.Reaches && !plan.Source.Combined && plan.Source.Impure == f.impure
	f.secrets.none = f.secrets.none || plan.NoSecrets
	again, err := f.replan(ctx, p, out, plan, nixArgs)
	if err != nil {
		return err
	}
	if err := f.inherit(again.rollout); err != nil {
		return err
	}
	// Relative paths of keys, secrets and steps start where the plan was made.
	there := p
	there.Dir = plan.Source.Dir
	m, err := f.prepareConnections(ctx, there, again)
	if err != nil {
		return err
	}
	defer func() { _ = m.dir.Close() }()
	secrets, err := f.openVault(ctx, there, m.nodes)
	if err != nil {
		return err
	}
	outdated, err := brokenSeals(ctx, there, f.planFile, plan, secrets, !f.noSteps)
	if err != nil {
		return err
	}
	// The systems are built; this protects them from the garbage collector.
	failed := unbuilt(plan)
	built := slices.DeleteFunc(m.evaluated(), func(n nodemap.Node) bool { return failed[n.Name] != nil || n.Toplevel.IsZero() })
	buildHosts := map[string]string{}
	for _, n := range plan.Nodes {
		if failed[n.Name] == nil && n.Planned.Verdict != verdict.Skipped {
			buildHosts[n.Name] = n.Planned.BuildHost
		}
	}
	for i, n := range built {
		if buildHosts[n.Name] != "" {
			built[i].Toplevel, built[i].Needs = storepath.Path{}, n.DeployerNeeds()
		}
	}
	buildErrors, err := f.build(ctx, p, out, m, func(_ context.Context, build func(nodemap.Node)) error {
		for _, n := range built {
			here(f.overrides(), f.noSteps, build)(n)
		}
		return nil
	})
	if err != nil {
		return err
	}
	if err := f.results.link(ctx, p, built, buildErrors); err != nil {
		return err
	}
	fleet := f.copyingFleet(p, out, m, secrets)
	fleet.Outdated, fleet.Local = outdated, there.local()
	fleet.Source = m.origin(ctx, p)
	fleet.Planned = map[string]report.Planned{}
	for _, n := range plan.Nodes {
		fleet.Planned[n.Name] = n.Planned
		fleet.Source.Revisions[n.Name] = n.Revision // the checkout may have moved on
	}
	maps.Copy(failed, buildErrors)
	release, err := f.buildElsewhere(ctx, there, &f.connections, m, fleet, func(n nodemap.Node) string { return buildHosts[n.Name] })
	if err != nil {
		return err
	}
	defer release()
	var results []report.Result
	defer func() { sayStale(p, results) }()
	return out.deploy(ctx, func() []report.Result {
		results = fleet.Run(ctx, m.nodes, failed)
		return results
	})
}

// sayStale names the nodes for which the plan is out of date. One new plan helps them all.
func sayStale(p Process, results []report.Result) {
	var nodes []string
	for _, r := range results {
		if r.Verdict == verdict.Stale {
			nodes = append(nodes, r.Node)
		}
	}
	if len(nodes) > 0 {
		say(p.Stderr, "the plan is out of date for %d of %d nodes, so nothing was written to their hosts; plan again: %s", len(nodes), len(results), strings.Join(nodes, ", "))
	}
}

// replan reads the map again, without its systems, and compares it with the plan. It contacts
// no host.
func (f *applyFlags) replan(ctx context.Context, p Process, out *output, plan planfile.Plan, nixArgs []string) (loaded, error) {
	if _, err := os.Stat(plan.Source.Dir); err != nil {
		return loaded{}, fmt.Errorf("applying the plan %s: finding the directory of its map: %w", f.planFile, err)
	}
	again := f.mapFlags
	again.impure = plan.Source.Impure
	if again.sshConfig = or(f.sshConfig, p.getenv(settings.KeyConfig)); again.sshConfig != "" {
		path, err := filepath.Abs(p.path(again.sshConfig))
		if err != nil {
			return loaded{}, err
		}
		again.sshConfig = path
	}
	p.Dir = plan.Source.Dir
	var names []string
	for _, n := range plan.Nodes {
		names, again.allSettings = append(names, n.Name), again.allSettings || n.Planned.BuildHost != ""
		if plan.Source.Ref == "" {
			again.storePaths = append(again.storePaths, n.Name+"="+n.Toplevel.String())
		}
	}
	if !plan.Source.Whole && plan.Source.Ref != "" && !plan.Source.Combined {
		again.on = names
	}
	m, err := again.load(ctx, p, out, flake.Request{Ref: plan.Source.Ref, Args: nixArgs, SettingsOnly: true})
	if err == nil {
		defer m.close()
		err = m.systems(ctx, out)
	}
	if err != nil {
		return m, fmt.Errorf("reading the map of the plan %s again: %w", f.planFile, err)
	}
	config, err := configSum(m.clientConfig)
	if err != nil {
		return m, err
	}
	now := planfile.Now{Others: m.leftOut, ClientConfig: config}
	for _, n := range m.nodes {
		if slices.Contains(names, n.Name) {
			now.Nodes = append(now.Nodes, n)
		} else {
			now.Others = append(now.Others, n.Name)
		}
	}
	changes := plan.Changes(now)
	if len(changes) > 0 {
		return m, fmt.Errorf("the map or the settings have changed since the plan %s was made; plan again:\n  %s", f.planFile, strings.Join(changes, "\n  "))
	}
	for i, n := range plan.Nodes {
		m.nodes[i].MaySkip = f.skipOffline // a host that the plan has seen is expected
		if n.Planned.Verdict != verdict.Skipped {
			m.nodes[i].Toplevel = n.Toplevel
		}
		if n.Planned.Verdict == verdict.EvalFailed {
			m.nodes[i].EvalError = or(n.Planned.Reason, "it did not evaluate")
		}
	}
	return m, nil
}

// unbuilt returns the build errors of the plan, by node.
func unbuilt(plan planfile.Plan) map[string]error {
	all := map[string]error{}
	for _, n := range plan.Nodes {
		if n.Planned.Verdict == verdict.BuildFailed {
			all[n.Name] = fmt.Errorf("%s", or(n.Planned.Reason, "it did not build"))
		}
	}
	return all
}
