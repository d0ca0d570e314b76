package secrets

import "github.com/deploy-ssh/deploy-ssh/internal/verdict"

// Ending is how a deploy has ended, as far as the old values of its secrets depend on that.
type Ending struct {
	Verdict verdict.Verdict
	// Involved says that secrets were due or were written, and Written only the latter.
	Involved, Written bool
	// Proven says that since they were written, all secrets were up to date and their units worked. The test login comes later.
	Proven bool
	// Rejected says that the deploy has decided to roll back the secrets alone.
	Rejected bool
	// OnOldSystem says that the deploy has failed, and that the host is known to be on its old system.
	OnOldSystem bool
	// LeftTrial says that the host has rebooted out of a trial boot, which has removed the old values.
	LeftTrial bool
	// OuterDeployNeedsOld says that the deploy which has started this one in a step may still need the old values.
	OuterDeployNeedsOld bool
	// OnlyProfileFailed says that the system was complete when another profile failed.
	OnlyProfileFailed bool
	// LiveRollback is [Plan.LiveRollback].
	LiveRollback bool
}

// Fate is what becomes of the old values that a host has kept during a deploy.
type Fate int

const (
	// Keep leaves them for the next deploy or rollback.
	Keep Fate = iota
	// Forget removes them, which settles the new secrets.
	Forget
	// Restore puts them back in place.
	Restore
)

// OldValues decides their fate. Only a good verdict settles the secrets: working units don't prove that anybody can still log in.
func (e Ending) OldValues() Fate {
	mayHaveNewValues := e.Written || e.Verdict.Is(verdict.Undone)
	switch {
	case !e.Involved, e.LeftTrial, e.OuterDeployNeedsOld:
		return Keep
	case e.Verdict.Good() && e.Proven:
		return Forget
	case e.OnlyProfileFailed:
		return Keep
	case e.LiveRollback: // the host keeps its notes for the next try
		return Keep
	case e.Rejected, mayHaveNewValues && e.OnOldSystem:
		return Restore
	}
	return Keep
}
