package verdict

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

// Returned is what we know about a host that goes back to its old system by itself, because
// nobody confirmed the new one.
type Returned struct {
	// Wanted is the new system.
	Wanted string
	// Old is the system that it goes back to.
	Old      string
	Baseline Baseline
	Blame    Blame
	// Why says why nobody confirmed.
	Why message.Text
	// Switch is the run that goes back.
	Switch Switch
	// After is the host after it, if Seen.
	After host.Host
	Seen  bool
	// Later is a reading of the failed units after restarts that have followed; nil without one.
	Later *host.Host
	// Damage names units that stopped working without failing.
	Damage Damage
}

// Proves reports whether a host that is back counts as well. The way back is no excuse for an old system whose own activation
// had not ended well.
func (r Returned) Proves() bool {
	var begun []string
	if note := r.After.Unproven; note != nil && len(note.Systems) > 0 {
		begun = note.Systems[:len(note.Systems)-1] // the last one is the way back
	}
	return r.trouble() == nil && !slices.Contains(begun, r.After.Running)
}

// Return judges how a host went back.
func Return(r Returned) Decision {
	after := r.After
	switch {
	case !r.Seen:
		return Unknown.Because(r.Why, "; deploy-ssh did not see the host roll back to its old system")
	case after.BootID != r.Baseline.BootID:
		return Rebooted.Because(r.Why, fmt.Sprintf("; then the host rebooted, and it runs %s", show(after.Running)))
	case after.Running == r.Old:
		return RolledBack.Because(r.Why, r.trouble())
	case after.Running != r.Wanted:
		return Superseded.Because(r.Why, fmt.Sprintf("; the host now runs %s, which is neither the new system nor the one before", show(after.Running)))
	case r.Switch.StillRunning:
		return Unknown.Because(r.Why, fmt.Sprintf("; the host is still rolling back (unit %s)", r.Switch.Unit))
	case r.Switch.LockHeld:
		return NoLogin.Because(r.Why, "; the host could not roll back: "+lockReason(r.Switch))
	case !r.Switch.Ended:
		return NoLogin.Because(r.Why, fmt.Sprintf("; the host did not roll back: unit %s ended without a result", r.Switch.Unit))
	}
	return NoLogin.Because(r.Why, "; the host did not roll back: ", r.Switch.ending())
}

// trouble says what went wrong although the host runs its old system again; empty when nothing did.
func (r Returned) trouble() message.Text {
	failed, unread := r.After.FailedUnits, r.After.UnitsUnread
	if r.Later != nil {
		failed = lists.Union(failed, r.Later.FailedUnits)
		unread = r.Later.UnitsUnread
	}
	wrong := message.Each(unitTrouble(r.Blame.among(failed, r.Baseline, r.After), unread)...)
	wrong = wrong.Add(r.Damage.without(r.Blame.Spares(r.After)).Reasons()...)
	if fault := r.After.SSHD.Fault; fault != "" {
		wrong = wrong.Add("sshd still can't start properly: " + fault)
	}
	if len(r.After.Lists) > 0 {
		wrong = wrong.Add("not all of its units were started" + left(r.After.Lists))
	}
	code, exited := r.Switch.code()
	switch {
	case r.Switch.StillRunning:
		wrong = wrong.Add("the switch to it is still running (unit " + r.Switch.Unit + ")")
	case !r.Switch.Ended:
		wrong = wrong.Add("the switch to it left no result")
	case !exited, code != 0 && code != 4:
		wrong = append(wrong, r.Switch.ending())
	}
	return message.Join("; ", wrong...).After("; the old system runs again, but ")
}

// PendingReturn says that the host may still return to an old system for an earlier deploy; empty if it doesn't.
func PendingReturn(h host.Host) string {
	for _, r := range h.Runs {
		if r.State == "waiting" {
			return "an earlier deploy (run " + r.ID + ") rolls the host back to " + r.System + " unless a deploy confirms the new system in time"
		}
	}
	return ""
}
