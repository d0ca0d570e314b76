package deploy

import "github.com/deploy-ssh/deploy-ssh/internal/report"

// Aim completes the answer of [Planner.Foresee] for a job that the verb plan doesn't know: the host's history names the system of a
// rollback, and a goal without a boot entry keeps the generation.
func (w Planner) Aim(p *report.Planned) {
	if p.Now == nil {
		return
	}
	p.KeepsRestored = w.Record.Plan().Rollbacks.KeepsRestored()
	if to := w.Record.Plan().Destination; to.System != "" {
		p.Wanted, p.NextGeneration = to.System, to.Generation
	}
	if !w.job.Goal.Boots() {
		p.NextGeneration = p.Now.Generation
	}
}
