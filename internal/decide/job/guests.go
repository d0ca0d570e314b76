package job

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
)

// GuestLimits are the times for containers and guests after a restart of their engine, or a reboot.
func (p *Plan) GuestLimits() guests.Limits {
	// A service gets as long after a crash, and Docker itself takes ten seconds for a successful start.
	const afterCrash = 10 * time.Second
	settle := p.Settings.SettleTime()
	switch {
	case settle == 0:
		return guests.Limits{Patience: 10 * time.Second}
	case p.Policy.IsUrgent:
		return guests.Limits{Patience: 10 * time.Second, Settle: settle, AfterCrash: settle}
	}
	return guests.Limits{Patience: 30 * time.Second, Settle: settle, AfterCrash: max(settle, afterCrash)}
}

// GuardedGuestLimits are for a wait that comes before the test login, and must leave that half of its time.
func (p *Plan) GuardedGuestLimits() guests.Limits {
	limits, most := p.GuestLimits(), p.Settings.ConfirmTime()/4
	return guests.Limits{Patience: min(limits.Patience, most), Settle: min(limits.Settle, most), AfterCrash: min(limits.AfterCrash, most)}
}

// AnswersForLostGuests reports whether the job repeats one that has lost containers or guests, and so fails while they are down.
func (p *Plan) AnswersForLostGuests() bool {
	isRetry := p.MakesRun() || (p.Goal == GoalSecrets && p.Host.SecretsOpen)
	hasSameSystem := slices.ContainsFunc(p.Assessment.GuestRecords, func(r guests.Record) bool { return r.System == p.ToBoot() })
	return hasSameSystem && p.Policy.AnswersForContainers && isRetry
}
