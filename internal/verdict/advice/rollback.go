package advice

import (
	"cmp"
	"maps"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the advice for a rollback that was refused or has failed.

func init() {
	maps.Copy(byCause, map[cause.Kind]row{
		cause.NoGeneration: {"",
			"Choose a generation with --to, or deploy an earlier revision of your flake.",
			[]command{candidate(0), candidate(1), candidate(2), generations}},
		cause.StepBlocksRollback: {"",
			"A rollback also runs the steps of your current flake. To roll back without them, add --no-steps.",
			[]command{withoutSteps}},
		cause.StepAfterRollback: {"",
			"The step is from your current flake, so it may check something that only the newer system has. " +
				"In that case, revert your change in the flake and deploy, which also finishes the remaining steps.",
			[]command{status}},
	})
	meanings[cause.StepAfterRollback] = "The rollback is done, but a step after it failed. {boots}"
}

// rollbackWords rename the systems in the meaning of a result, because the "new" system of a rollback is the older one.
var rollbackWords = strings.NewReplacer(
	"The host rolled back to its old system by itself.", "The host undid the rollback by itself.",
	"the new system", "the rollback's target",
	"the previous system", "the system that you wanted to leave",
	"runs its old system", "runs the system that you wanted to leave",
)

// candidate rolls back to one of [Case.Candidates].
func candidate(index int) command {
	return func(c Case) report.Command {
		if index >= len(c.Candidates) || !c.Call.Repeats {
			return report.Command{}
		}
		call := c.Call.without("retry-failed", "on", "exclude", "all", "to")
		return report.Command{Purpose: "choose", Line: call.line(call.Verb, cmp.Or(c.Selector, c.Node), "--to", strconv.Itoa(c.Candidates[index]))}
	}
}

func withoutSteps(c Case) report.Command {
	if c.Call.Verb == "plan" { // which has no such flag
		return report.Command{}
	}
	c.Call.Retries = false // nobody has looked at the steps of the other failed nodes
	return c.repeat("skip steps", "--no-steps")
}
