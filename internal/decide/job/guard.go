package job

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// guardWait is how long a deploy waits for another one's guard, whose undo may be the restore of a database.
const guardWait = 15 * time.Minute

// CanHaveGuard reports whether the host can undo the deploy by itself. That takes root and systemd, and a connection to lose.
func (p *Plan) CanHaveGuard() bool { return p.CanHold() && !p.Here && p.Settings.ConfirmTime() > 0 }

// HoldID is the deploy under whose lock the one with this id works.
func (p *Plan) HoldID(id string) string {
	if p.Nested {
		return p.Host.Hold.Run
	}
	return id
}

// AbandonedGuards are the guards that must be gone before the deploy reads its checks, because they could still change what it
// has found. It settles those that wait, and waits for those that act; --force-unlock stops both.
func (p *Plan) AbandonedGuards() []host.Guard {
	isLocked := p.Host.Hold != nil && !p.Host.Hold.IsGuard() && !p.TakesOver()
	if p.Holds || p.Nested || isLocked || !p.CanHold() {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(p.Host.Guards), p.leavesAlone)
}

// leavesAlone reports whether the deploy can begin beside a dead one's guard.
func (p *Plan) leavesAlone(guard host.Guard) bool {
	isRefused := p.End != nil && !p.End.Verdict.Good()
	switch {
	case guard.OfSystem && p.Rollback.ForcesUnlock(): // see [Plan.StopsSwitch]
		return true
	case guard.Acts:
		return false
	}
	return isRefused || (guard.OfSystem && p.beginsWithLogin(guard))
}

// beginsWithLogin reports whether the deploy's own switch or restarts will settle a guard before any step or profile acts. Until
// then that guard keeps the system to which the host would return.
func (p *Plan) beginsWithLogin(guard host.Guard) bool {
	if len(p.Before) > 0 || p.Takes(FirstProfiles) {
		return false
	}
	timer := p.Host.WayBack(guard.ID)
	finishesRotation := p.Secrets.Due && p.Takes(Restart) && timer != nil && timer.System == p.Host.Running
	return finishesRotation || (p.Takes(Switch) && p.Needs(verdict.ActActivate))
}
