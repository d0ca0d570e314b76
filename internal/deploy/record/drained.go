package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/steps"
)

// drains reports whether a step may take the host out of a pool: it runs on the deployer, and has an undo.
func (r Steps) drains(name string) bool {
	step, _ := r.job.Step(name)
	return step.OnDeployer() && !step.Undo.IsZero()
}

// Draining are the steps that keep the host drained after the cleanup, whichever deploy has begun them.
func (r Steps) Draining() []string {
	return slices.DeleteFunc(r.Unfinished(), func(name string) bool {
		return !r.drains(name) || happened[StepsForgotten](r.Record) || slices.Contains(r.Undone(), name)
	})
}

// StillToDrain are the steps that may drain the host later in this deploy. There are none once it is drained, because only
// finishing the deploy returns it to its pool.
func (r Steps) StillToDrain() (names []string) {
	for _, p := range r.plan.Foreseen() {
		if t := find(r.Taken(), p.Name); t != nil && t.Changed && r.drains(p.Name) {
			return nil
		} else if t == nil && r.drains(p.Name) && (p.State == steps.Runs || p.State == steps.Later) {
			names = append(names, p.Name)
		}
	}
	return names
}
