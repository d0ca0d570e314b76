package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// AfterSteps names the test login that follows steps on the host.
const AfterSteps = "the steps"

// LockOutUndos are the steps to undo if that login fails, the last one first. The new system may need what the steps in
// `before` have done, so those count only if the deploy has changed nothing else.
func (r Steps) LockOutUndos() (due []nodemap.Step) {
	for _, t := range slices.Backward(r.Taken()) {
		step, _ := r.job.Step(t.Name)
		canUndo := t.Changed && !step.OnDeployer() && (step.Put != nil || !step.Undo.IsZero())
		if canUndo && (t.Part == steps.After || r.plan.Work == steps.Nothing) && r.plan.Settings.ConfirmTime() > 0 {
			due = append(due, step)
		}
	}
	return due
}

// LoginRegained says that a test login has succeeded after those undos. Failure is that of the login before them.
type LoginRegained struct{ Failure *cause.Failure }

func (e LoginRegained) assess(r *Record) finding {
	why := message.Of("after "+AfterSteps+": ", loginFailure(e.Failure, false), "\nlogins work again since the steps on the host were undone")
	if end := r.End(); end != nil { // a step has failed, and may ask for a rollback
		return finding{detail: end.Reason.Whole(), notes: message.Notes{why}}
	}
	return ends(verdict.AfterFailed, why).because(cause.StepsUndone)
}
