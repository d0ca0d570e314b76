package status

import (
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Vitals are the readings that show whether a host which answers is available, for rollout.maxUnavailable.
type Vitals struct {
	// Plan has the probe of the host, and its assessment.
	Plan *job.Plan
	// OwnDeploy is the id of a deploy whose lock doesn't count, because it is the reader's own and has changed nothing.
	OwnDeploy string
	// Again is a second reading, which tells a crash loop from a single crash. It is only due if a service has crashed lately.
	Again host.Host
	// Answers are those to [Vitals.HealthChecks].
	Answers map[string]steps.Seen
}

// HealthChecks are the steps that must keep passing on an available host.
func (v Vitals) HealthChecks() []nodemap.Step {
	return lists.Filter(v.Plan.Node.After, func(step nodemap.Step) bool {
		return step.Check != nil && !step.Acts() && !step.Unwatched() && !v.Plan.NoSteps
	})
}

// Busy describes the other deploy that is changing the host; empty if there is none. No further reading counts then.
func (v Vitals) Busy() string {
	hold := holder(v.Plan)
	isOthers := hold != nil && hold.Run != v.OwnDeploy
	switch {
	case isOthers:
		return host.Hold{Run: hold.Run, Deployer: hold.Deployer}.String() + " is changing it"
	case verdict.UnderWay(v.Plan.Host):
		return verdict.Difference{Kind: verdict.SwitchUnderWay}.String()
	}
	return ""
}

// Availability judges the readings. The cause quotes no output of a program, because we may lack the secrets to hide in it.
func (v Vitals) Availability() rollout.Reading {
	if busy := v.Busy(); busy != "" {
		return rollout.Reading{State: rollout.Busy, Cause: busy}
	}
	var causes, doubts []string
	if units := v.Plan.Assessment.Outages(v.Plan.Host, v.Again); len(units) > 0 {
		causes = append(causes, report.Some(units)+" failed")
	}
	if v.Plan.Host.UnitsUnread != "" {
		causes = append(causes, "its units can't be listed")
	}
	for _, open := range v.Plan.Host.UnfinishedSteps() {
		if step, _ := v.Plan.Step(open.Name); !step.Undo.IsZero() {
			causes = append(causes, fmt.Sprintf("it is still drained by the step %q", step.Name))
		}
	}
	for _, step := range v.HealthChecks() {
		switch cause := fmt.Sprintf("the check %q fails", step.Name); {
		case !isFailing(v.Answers[step.Name]):
		case lacksCheck(v.Plan.Host, step):
			doubts = append(doubts, cause)
		default:
			causes = append(causes, cause)
		}
	}
	switch {
	case len(causes) > 0:
		return rollout.Reading{State: rollout.Down, Cause: strings.Join(lists.Distinct(causes), "; ")}
	case len(doubts) > 0:
		return rollout.Reading{State: rollout.Doubtful, Cause: strings.Join(doubts, "; ")}
	}
	return rollout.Reading{}
}

// isFailing reports whether a check has failed or given no answer. One that wasn't asked doesn't apply to the host, or needs a
// program that only a deploy would bring.
func isFailing(seen steps.Seen) bool {
	isGuardBroken := seen.Guard != nil && seen.Guard.Err != nil
	return isGuardBroken || (seen.Check != nil && !seen.Check.Holds)
}
