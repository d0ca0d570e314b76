package pipeline

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// prepareAsking fails before any system is evaluated if the map wants a confirmation that nobody can give.
func (p *Pipeline) prepareAsking(context.Context) error {
	if !p.Map.Rollout.Ask {
		return nil
	}
	return p.Ask.First()
}

// BuildBeforePlan lets the hosts that build their own systems do so, for [Pipeline.Plan].
func (p *Pipeline) BuildBeforePlan(ctx context.Context) error {
	if err := p.awaitBuilds(ctx); err != nil {
		return err
	}
	p.fleet.BuildForPlan(ctx, p.Nodes, p.fleet.Unbuilt(ctx, p.Nodes, p.builds.failed), p.hostBuild())
	return nil
}

// ErrBuildFirst is the answer to a preview that has the hosts build their systems, and then asks again.
var ErrBuildFirst = errors.New("the hosts are to build first")

// Preview says what [Pipeline.Deploy] would do, and calls agree with that. After a yes, Deploy does exactly that or leaves a host
// alone, as with a plan file. The systems, secrets and passwords stay those that the run has read.
func (p *Pipeline) Preview(ctx context.Context, agree func([]report.Planned) error) error {
	if p.builds.wait != nil {
		endWatch := p.fleet.WatchRefusals(ctx, p.Nodes, p.stopBuilds)
		<-p.builds.running.Done()
		endWatch()
	}
	if err := p.awaitBuilds(ctx); err != nil {
		return err
	}
	shown := p.filesToPut(ctx)
	plan := p.fleet.Preview(ctx, p.Nodes, p.builds.failed)
	err := agree(plan)
	if errors.Is(err, ErrBuildFirst) {
		p.fleet.BuildForPlan(ctx, p.Nodes, report.AwaitingBuild(plan), p.hostBuild())
		return p.Preview(ctx, agree)
	}
	if err != nil {
		p.sayFlakeWasCopied()
		return err
	}
	outdated := map[string]string{}
	for node, files := range p.filesToPut(ctx) {
		for _, place := range slices.Sorted(maps.Keys(files)) {
			if files[place] != shown[node][place] {
				outdated[node] = place + " has changed since the plan was shown"
			}
		}
	}
	maps.Copy(outdated, p.fleet.Outdated)
	p.fleet.Outdated = outdated
	return nil
}

// filesToPut are the [looseFiles] of the nodes that have any.
func (p *Pipeline) filesToPut(ctx context.Context) map[string]map[string]string {
	all := map[string]map[string]string{}
	if !p.Job.NoSteps {
		for _, n := range p.Nodes {
			if found := looseFiles(ctx, p.Deployer, n); len(found) > 0 {
				all[n.Name] = found
			}
		}
	}
	return all
}
