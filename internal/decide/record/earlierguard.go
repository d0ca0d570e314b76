package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// isTakenBack reports whether a guard that was waiting at one reading has rolled the host back by a later one, because nobody has
// confirmed its deploy.
func isTakenBack(before, now host.Host) bool {
	return slices.ContainsFunc(now.Runs, func(run host.Run) bool {
		earlier := before.WayBack(run.ID)
		return run.GoesBack() && run.System == now.Running && earlier != nil && !earlier.GoesBack()
	})
}

// earlierGuardHasActed reports whether an earlier deploy's guard has rolled the host back since our probe, or is doing so.
func (r Outcome) earlierGuardHasActed() bool {
	now, e := r.Last(), lastOrZero[Activated](r.Record)
	hasLock := now.Hold != nil && now.Hold.IsGuard() && happened[Ousted](r.Record)
	cameTooLate := e.Login != nil && (e.Login.TakenBack || (e.Followed && e.Login.GoesBack))
	return hasLock || cameTooLate || isTakenBack(r.plan.Host, now)
}
