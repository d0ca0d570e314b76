package pipeline

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Check prepares the connections and evaluates the systems of a loaded map. It contacts no host. The error has all
// problems of all nodes.
func (p *Pipeline) Check(ctx context.Context) error {
	wrong := p.prepareLoginsNow(ctx)
	if err := p.evaluateAll(ctx); err != nil {
		return err
	}
	problems := unevaluated(p.Nodes)
	if wrong != nil {
		problems = append(problems, wrong.Error())
	}
	if len(problems) > 0 {
		return errors.New(strings.Join(problems, "\n"))
	}
	return nil
}

// unevaluated says which nodes don't evaluate, and why. Nodes with the same error, such as one in a
// file that they share, are named together.
func unevaluated(nodes []nodemap.Node) []string {
	var problems, reasons []string
	failed := map[string][]string{}
	for _, n := range nodes {
		if n.EvalError == "" {
			continue
		}
		cause := report.Causes(verdict.EvalFailed, n.EvalError)[0]
		if failed[cause] == nil {
			reasons = append(reasons, n.EvalError)
		}
		failed[cause] = append(failed[cause], n.Name)
	}
	for _, reason := range reasons {
		names := failed[report.Causes(verdict.EvalFailed, reason)[0]]
		who := "node " + names[0] + " does"
		if len(names) > 1 {
			who = "nodes " + report.Some(names) + " do"
		}
		problems = append(problems, fmt.Sprintf("%s not evaluate: %s", who, reason))
	}
	return problems
}
