package verdict

import (
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// ForeignRollback returns the system to which another tool has rolled a host back, and the record that our own rollback would
// have left, without a deployer. The record is nil if there was no such rollback. A pick in the boot menu is none, because a
// reset during a deploy looks the same.
func ForeignRollback(h host.Host) (system string, record *host.Stamp) {
	var last host.Change
	for _, c := range h.Changes {
		if c.Step == host.ChangeSetsDefault {
			last = c
		}
	}
	cameEarlier := func(system string) bool {
		isEarlier := func(g host.Generation) bool { return g.System == system && g.Number < last.Generation }
		return system != last.System && last.Purpose != host.ForFallback && slices.ContainsFunc(h.Generations, isEarlier)
	}
	leaving := func(left string, at int64) *host.Stamp {
		return &host.Stamp{Time: time.Unix(at, 0).UTC(), Left: []string{left}}
	}
	now, f := SystemSnapshot(h), h.Failure
	hadStayedOnFailure := f != nil && f.NewSystem && (Verdict(f.Verdict) == Degraded || Verdict(f.Verdict) == AfterFailed)
	switch {
	case cameEarlier(h.Profile):
		return h.Profile, leaving(last.System, h.ProfileSetAt)
	case now.SinceBoot || now.Staged:
	case cameEarlier(now.Running) && now.BootsRunning && h.Changes[len(h.Changes)-1].Deploy == last.Deploy: // its own switch-to-configuration
		return h.Running, leaving(last.System, h.ActivatedAt)
	case hadStayedOnFailure && now.Running == h.Profile && now.Running != f.System:
		return h.Running, leaving(f.System, h.ActivatedAt)
	}
	return "", nil
}
