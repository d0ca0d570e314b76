package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Baseline has the trouble that is older than a deploy, or than one of its phases. [Blame] compares a host with it.
type Baseline struct {
	// BootID is the boot in which it was taken.
	BootID string
	// Failed are the units that had failed.
	Failed []string
	// Down are wanted units that didn't run. Only a baseline for a reboot has them, because the host's own record doesn't survive one.
	Down host.Units
}

// Notes selects among a host's notes about earlier deploys that have not succeeded. What those deploys broke is no old failure.
// A phase leaves out a note if a later phase may still repair the units, and judges them then.
type Notes struct {
	// Activation is the note from before the first activation or reboot that has not ended well; see [UnprovenActivation].
	Activation *host.Activation
	// Steps selects the note of unfinished steps, and Secrets that of the units which have restarted with unproven secrets.
	Steps, Secrets bool
	// Watches are those that have failed or not finished.
	Watches []host.WatchRecord
}

// BaselineOf returns the failures of a host that are nobody's fault, as far as these notes tell.
func BaselineOf(h host.Host, notes Notes) Baseline {
	b := Baseline{BootID: h.BootID, Failed: h.FailedUnits}
	switch {
	case notes.Activation != nil:
		b.Failed = notes.Activation.FailedBefore
	case notes.Steps && len(h.OpenSteps) > 0:
		b.Failed = h.FailedBeforeSteps
	}
	if notes.Secrets {
		b.Failed = lists.Without(b.Failed, lists.Intersect(h.SecretUnits, h.FailedUnits))
	}
	return b.WithoutLateFailures(notes.Watches...)
}

// WithoutLateFailures leaves out the units that these watches have seen fail, or would have if they had finished.
func (b Baseline) WithoutLateFailures(watches ...host.WatchRecord) Baseline {
	for _, watch := range watches {
		switch watch.State {
		case host.WatchFailed:
			b.Failed = lists.Without(b.Failed, watch.Units)
		case host.WatchUnfinished:
			b.Failed = lists.Intersect(b.Failed, watch.Excused)
		}
	}
	return b
}

// Since is the baseline of a phase that answers only for what happens after this reading.
func Since(h host.Host) Baseline { return BaselineOf(h, Notes{}) }

// UnprovenActivation returns the host's note of an activation or reboot that has not ended well; nil if none counts any more.
func UnprovenActivation(h host.Host) *host.Activation {
	if !Unproven(h) {
		return nil
	}
	return h.Unproven
}

// BeforeReboot is the baseline of a boot. If an activation has not ended well, changes is a reading that compares the host
// with the time before that.
func BeforeReboot(h, changes host.Host, notes Notes) Baseline {
	old := lists.Set(slices.Concat(missing(h.Units, notDevice), waiting(h.Units)))
	if notes.Activation != nil {
		d := DamageOf(changes)
		for _, name := range slices.Concat(d.Stopped, d.Unstarted, d.Waiting) {
			delete(old, name)
		}
		if !changes.Compared {
			clear(old)
		}
	}
	b := BaselineOf(h, notes)
	b.Failed = slices.Concat(b.Failed, h.FailedOfUsers)
	b.Down = h.Units.Where(func(u host.Unit) bool { return old[u.Name] })
	return b
}

// StillFailed leaves out the units that have been repaired. If they fail again, that is news.
func StillFailed(old []string, now host.Host) []string {
	if now.UnitsUnread != "" {
		return old
	}
	return lists.Intersect(old, now.FailedUnits)
}
