package pipeline

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Check prepares the connections and evaluates the systems of a loaded map. It contacts no host. The error has all
// problems of all nodes.
func (p *Pipeline) Check(ctx context.Context) error {
	_, err := p.RolloutOver(p.Map.Rollout)
	wrong := []error{err}
	if p.Job.Goal.ChangesHosts() {
		wrong = append(wrong, p.checkLimitedTags(ctx))
	}
	wrong = append(wrong, p.prepareLoginsNow(ctx), p.checkPins(), p.checkRemoteEval(ctx))
	if err := p.evaluateAll(ctx); err != nil {
		return err
	}
	_, _, err = p.buildOrders(ctx)
	problems := unevaluated(p.Nodes)
	if err := errors.Join(append(wrong, err)...); err != nil {
		problems = append(problems, err.Error())
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "\n"))
	}
	return nil
}

// checkPins names the nodes that --require-pins would refuse.
func (p *Pipeline) checkPins() error {
	unpinned := lists.Filter(names(p.Nodes), func(node string) bool {
		id := p.Identities[node]
		return id != nil && id.Here == nil && (!id.Pinned || len(id.Weakened) > 0)
	})
	if !p.Login.RequirePins || len(unpinned) == 0 {
		return nil
	}
	return fmt.Errorf("--require-pins: the host key is not pinned, or an ssh setting weakens the pin: %s", report.Some(unpinned))
}

// checkRemoteEval says why a deploy would not send the flake to the machines that are to evaluate it.
func (p *Pipeline) checkRemoteEval(ctx context.Context) error {
	chosen := p.forRemoteEval()
	if len(chosen) == 0 {
		return nil
	}
	remote, err := p.openRemote(ctx, chosen, nil)
	if err != nil {
		return err
	}
	return remote.Check(ctx)
}

// unevaluated says which nodes don't evaluate, and why. Nodes with the same error, such as one in a
// file that they share, are named together.
func unevaluated(nodes []nodemap.Node) []string {
	var problems []string
	failed := slices.DeleteFunc(slices.Clone(nodes), func(n nodemap.Node) bool { return n.EvalError == "" })
	for _, group := range report.GroupBy(failed, func(n nodemap.Node) string { return report.Causes(verdict.EvalFailed, n.EvalError)[0] }) {
		names, reason := names(group), group[0].EvalError
		who := "node " + names[0] + " does"
		if len(names) > 1 {
			who = "nodes " + report.Some(names) + " do"
		}
		problems = append(problems, fmt.Sprintf("%s not evaluate: %s", who, reason))
	}
	return problems
}
