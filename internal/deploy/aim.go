package deploy

import "github.com/deploy-ssh/deploy-ssh/internal/report"

// Aim completes the answer of [Planner.Foresee] for a job that the verb plan doesn't know: the host names the system of a
// rollback, and a goal without a boot entry keeps the generation.
func (w Planner) Aim(p *report.Planned) {
	if p.Now == nil {
		return
	}
	if h := w.Record.Plan().Host; w.job.Rollback != nil && h.Chosen != "" {
		p.Wanted, p.NextGeneration = h.Chosen, h.ChosenGeneration
	}
	if !w.job.Goal.Boots() {
		p.NextGeneration = p.Now.Generation
	}
}
