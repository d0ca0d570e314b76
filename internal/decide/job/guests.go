package job

import "time"

// GuestsPatience is how long containers and guests get to come back after a restart of their engine.
func (p *Plan) GuestsPatience() time.Duration {
	if p.Rollback != nil || p.Settings.SettleTime() == 0 {
		return 10 * time.Second
	}
	return 30 * time.Second
}

// GuardedGuestsPatience is for a wait that comes before the test login, and must leave that most of its time.
func (p *Plan) GuardedGuestsPatience() time.Duration {
	return min(p.GuestsPatience(), p.Settings.ConfirmTime()/4)
}

// AnswersForLostGuests reports whether the job repeats one that has lost containers or guests, and so fails while they are down.
func (p *Plan) AnswersForLostGuests() bool {
	record := p.Host.Guests.Record
	isRetry := p.MakesRun() || (p.Goal == GoalSecrets && p.Host.SecretsOpen)
	return record != nil && record.System == p.ToBoot() && p.Rollback == nil && isRetry
}
