package fleet

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// PresentDeploys asks the hosts which deploys have brought what they have, by node. It leaves out those that don't answer.
func (f *Fleet) PresentDeploys(ctx context.Context, nodes []nodemap.Node) map[string][]host.Change {
	tasks := f.tasks(ctx, nodes, job.GoalVisit)
	answers := visit(tasks, visitsAtOnce, func(t *task) func() report.Profiles { return t.Visit().Generations(ctx) })
	deploys := map[string][]host.Change{}
	for i, answer := range answers {
		if answer.Verdict == "" {
			deploys[answer.Node] = tasks[i].Record.Plan().PresentDeploys()
		}
	}
	return deploys
}
