package status

import (
	"fmt"
	"slices"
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
		return step.Check != nil && !step.Acts() && v.Plan.IsLasting(step) && !v.Plan.NoSteps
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
	for _, profile := range v.Plan.Host.Profiles { // a host without root or NixOS has no lock
		if profile.Run.Busy() {
			return "its profile " + profile.Name + " is being activated"
		}
	}
	return ""
}

// Unasked are the health checks that could not be asked, because only a build or a copy would bring their programs.
func (v Vitals) Unasked() []nodemap.Step {
	return lists.Filter(v.HealthChecks(), func(step nodemap.Step) bool {
		seen := v.Answers[step.Name]
		switch {
		case seen.Guard != nil && !seen.Guard.Holds:
			return false
		case seen.Check == nil:
			return true
		}
		// The deployer rarely has the system that a host runs.
		return seen.Check.LacksProgram && step.Check.OnDeployer() && namesSystem(step.Check.Run)
	})
}

func namesSystem(c nodemap.Command) bool {
	return strings.Contains(c.Script+strings.Join(c.Words, " "), "DEPLOY_SYSTEM")
}

// Availability judges the readings. The cause quotes no output of a program, because we may lack the secrets to hide in it.
//
// Only evidence of a fault makes a host [rollout.Down], because such a host may be restarted while its partners are down too.
func (v Vitals) Availability() rollout.Reading {
	if busy := v.Busy(); busy != "" {
		return rollout.Reading{State: rollout.Busy, Cause: busy}
	}
	reading := rollout.Reading{Unasked: lists.Map(v.Unasked(), func(step nodemap.Step) string { return step.Name })}
	reading.FailedUnits = v.Plan.Assessment.Outages(v.Plan.Host, v.Again)
	reading.IsRolledBack = isRolledBack(v.Plan.Host)
	faults := v.faults(reading.FailedUnits)
	causes := map[rollout.State][]string{rollout.Down: faults}
	if v.Plan.Host.UnitsUnread != "" {
		causes[rollout.Unread] = []string{"its units can't be listed"}
	}
	for _, step := range v.HealthChecks() {
		if slices.Contains(reading.Unasked, step.Name) {
			continue
		}
		state, cause := v.judgeCheck(step)
		causes[state] = append(causes[state], cause)
		if state == rollout.Down {
			reading.FailingChecks = append(reading.FailingChecks, step.Name)
		}
	}
	for _, state := range []rollout.State{rollout.Down, rollout.Unread, rollout.Doubtful} {
		if len(causes[state]) > 0 {
			reading.State, reading.Cause = state, strings.Join(lists.Distinct(causes[state]), "; ")
			break
		}
	}
	reading.FailsOnlyChecks = reading.State == rollout.Down && len(faults) == 0
	return reading
}

// isRolledBack reports whether a rollback has returned the host to the system that it runs.
func isRolledBack(h host.Host) bool {
	return slices.ContainsFunc(h.Origins, func(o host.Origin) bool { return o.System == h.BaseOf(h.Running) && o.RolledBack != nil })
}

// faults says what the probe shows to be down, given the broken units.
func (v Vitals) faults(broken []string) (causes []string) {
	h := v.Plan.Host
	if len(broken) > 0 {
		causes = append(causes, report.Some(broken)+" failed")
	}
	if stopped := lists.Without(verdict.StoppedByHand(h, v.Plan.Node.Ignores), broken); len(stopped) > 0 {
		causes = append(causes, report.Some(stopped)+" stopped")
	}
	for _, profile := range h.Profiles {
		if profile.Unproven() {
			causes = append(causes, "the last deploy of its profile "+profile.Name+" has not succeeded")
		}
	}
	for _, open := range h.UnfinishedSteps() {
		if step, _ := v.Plan.Step(open.Name); !step.Undo.IsZero() {
			causes = append(causes, fmt.Sprintf("it is still drained by the step %q", step.Name))
		}
	}
	return causes
}

// judgeCheck returns what a health check says about the host, and why unless that is available.
func (v Vitals) judgeCheck(step nodemap.Step) (rollout.State, string) {
	h, seen := v.Plan.Host, v.Answers[step.Name]
	answer, isGuard := seen.Check, seen.Guard != nil && seen.Guard.Err != nil
	if isGuard {
		answer = seen.Guard
	}
	if answer == nil || answer.Holds {
		return rollout.Available, ""
	}
	state, cause := rollout.Down, fmt.Sprintf("the check %q fails", step.Name)
	if isGuard || (answer.Err != nil && !answer.Ran) {
		state, cause = rollout.Unread, fmt.Sprintf("the check %q can't run", step.Name)
	}
	mayNeedNewSystem := lacksCheck(h, step) || (answer.LacksProgram && !hasExactCheck(h, step))
	if mayNeedNewSystem {
		state = rollout.Doubtful
	}
	return state, cause
}
