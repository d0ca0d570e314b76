package verdict

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Activated is what we know about an activation.
type Activated struct {
	Wanted string
	// Before is the system that the host ran.
	Before   string
	Baseline Baseline
	Switch   Switch
	// After is the host after the run, if Seen.
	After host.Host
	Seen  bool
	Blame Blame
	// TakenBack says that the host went back on behalf of an earlier deploy that nobody confirmed.
	TakenBack bool
	// Damage names units that stopped working without failing.
	Damage Damage
	// Guests is empty unless a reboot has stopped containers or guests.
	Guests guests.Reboot
}

// Activation judges a run of `switch-to-configuration test`. [Switched] means only that the boot
// entry may be made.
func Activation(a Activated) Decision {
	s, wanted, before, after := a.Switch, a.Wanted, a.Before, a.After
	moved := after.Running == wanted
	switch {
	case s.CopyOutdated:
		return BeforeFailed.Because(outdatedCopy + s.NotScheduled)
	case s.NotScheduled != "":
		return Unscheduled.Because(s.NotScheduled)
	case !a.Seen:
		return Unknown.Because("deploy-ssh could not read the result of the switch, which ran in the unit " + s.Unit)
	case after.BootID != a.Baseline.BootID && !moved:
		return Rebooted.Because("the host rebooted during the switch and runs " + show(after.Running))
	case after.BootID != a.Baseline.BootID:
		return Unknown.Because("the host rebooted during the switch and runs the new system, but deploy-ssh did not see how the switch ended")
	case s.Superseded && !a.TakenBack:
		return Superseded.Because("the switch did not start, because somebody had switched the host to another system: " + show(after.Running))
	case s.Superseded:
		return Superseded.Because("the switch did not start, because an earlier deploy was not confirmed, so the host rolled back to " + after.Running)
	case s.StillRunning:
		return TimedOut.Because(fmt.Sprintf("unit %s still runs after its limit", s.Unit))
	case !s.Ended && s.Gone && !moved:
		return ActivationFailed.Because(fmt.Sprintf("the switch ended without a result, as if it had been killed (unit %s), and the host runs %s", s.Unit, show(after.Running)), journal(s), left(after.Lists))
	case !s.Ended && s.Gone:
		return Partial.Because(fmt.Sprintf("the switch ended without a result, as if it had been killed (unit %s)", s.Unit), journal(s), left(after.Lists))
	case !s.Ended:
		return Unknown.Because("the switch left no result; its unit was " + s.Unit)
	case s.LockHeld && moved && before != wanted:
		// An earlier try of this run held the lock and activated.
		return Partial.Because("activated, and then " + lockReason(s) + left(after.Lists))
	case s.LockHeld:
		// This includes a run whose time limit ended the wait for the lock.
		return Locked.Because(lockReason(s))
	case s.ServiceResult == "timeout":
		return TimedOut.Because(fmt.Sprintf("unit %s was stopped at its run time limit", s.Unit) + named("; systemd was still busy with: ", s.Jobs))
	}

	code, exited := s.code()
	newly := a.Blame.Failures(a.Baseline, after)
	stayed := before == after.Running
	switch {
	case code == 100 && stayed:
		return Decision{Verdict: Refused, Cause: cause.Cause{Kind: cause.NeedsReboot}, Reason: message.Of("the new system's init interface differs from the running one's: it needs a reboot")}
	case code == 1 && s.Messages.Inhibited && stayed:
		return Decision{Verdict: Refused, Cause: cause.Cause{Kind: cause.NeedsReboot}, Reason: message.Of(message.Quoting("critical components change, which needs a reboot", s.Messages.LastError))}
	case code == 1 && s.Messages.Check != "" && stayed:
		return Refused.Because(s.Messages.failedCheck())
	case !moved && a.TakenBack:
		return Superseded.Because("an earlier deploy was not confirmed, so the host rolled back to " + after.Running)
	case !moved && s.Reached == wanted:
		return Superseded.Because("the host had switched to the new system, but since then somebody has switched the host to " + show(after.Running))
	case !moved && after.Running != before && after.Running != "":
		return Superseded.Because(s.ending(), ", and the host runs "+after.Running+", which is neither the new system nor the one before")
	case !moved:
		first := s.snippets()
		if first == nil {
			first = message.Of("the host did not switch to the new system\n")
		}
		return ActivationFailed.Because(first, s.ending(), ", and the host runs "+show(after.Running)+left(after.Lists))
	case exited && (code == 2 || s.Messages.ActivateFailed):
		return ActivationFailed.Because(s.snippets(), s.ending(), named("; failed units: ", newly))
	case exited && s.Unloaded:
		return Partial.Because("systemd has not loaded the new system's units, so the old ones keep running: ", s.ending(), left(after.Lists))
	case after.SSHD.Broken != "":
		return ActivationFailed.Because(BrokenSSHD(after.SSHD), named("; failed units: ", newly))
	case code == 4:
		return a.units(newly)
	case !exited || code != 0 || len(after.Lists) > 0:
		return Partial.Because(s.ending(), left(after.Lists))
	}
	return a.units(newly)
}

// BrokenSSHD says how an activation has left sshd unable to start, and what the host has done about it.
func BrokenSSHD(sshd host.SSHD) message.Text {
	reason := message.Of("sshd could not start properly with the new system, so its next restart could lock you out", message.Lines(sshd.Broken))
	reason = message.Of(reason, named("\nthe host has restored the owner and mode of ", sshd.Restored))
	if sshd.Fault == "" {
		reason = message.Of(reason, "\nsshd can start for now, but booting the new system would break it again")
	}
	return reason
}

// StillFailing comes before the units that had failed before the deploy.
const StillFailing = "still failing, as before this deploy: "

// units judges an activation that ended with exit code 0 or 4 on a host that runs the wanted
// system. It compares what runs now with what ran before and with what the system wants.
//
// The exit code says little: every switch tries a wanted unit that had failed before, which
// fails again and makes it 4. If no broken unit explains a 4, the messages of the switch count.
func (a Activated) units(newly []string) Decision {
	s, after := a.Switch, a.After
	damage := a.Damage.without(a.Blame.Spares(a.After))
	if after.UnitsUnread != "" {
		return Unknown.Because(message.Quoting("the host runs the new system, but its units could not be listed", after.UnitsUnread))
	}
	ignored := a.Blame.excused(ignoredUnit, after)
	old := lists.Without(lists.Intersect(after.FailedUnits, a.Baseline.Failed), ignored)
	notes := nonEmpty(
		named(StillFailing, old),
		named("failed, but ignored: ", ignored),
		named("still down, as before this deploy: ", damage.Before),
		named("no user activation for users whose systemd instance is not running: ", s.Messages.NoManager),
		named("failed at first, but a later start succeeded: ", a.retried()),
	)
	sockets := after.Units.Names(isRefusedSocket)
	var reasons message.Notes
	if len(newly) > 0 {
		reasons = append(reasons, message.Of(FailedUnits(newly)))
	}
	reasons = reasons.Add(damage.Reasons()...)
	if facts := after.SecretFacts; len(facts.Undecrypted) > 0 {
		reasons = append(reasons, message.Of(message.Quoting(named("sops-nix or agenix has not decrypted ", facts.Undecrypted), facts.AgeError)))
	}
	if code, _ := s.code(); code == 4 {
		reasons = reasons.Add(a.said(slices.Concat(newly, damage.Stopped, damage.Unstarted, damage.Unreloaded, sockets))...)
		recovered := len(s.Messages.RefusedJobs) > 0 && slices.ContainsFunc(after.Units, hasRecovered)
		refused := slices.ContainsFunc(s.Messages.RefusedJobs, func(line string) bool { return slices.Contains(sockets, unitNotStarted(line)) })
		logExplains := len(s.Messages.FailedUnits) > 0 || len(s.Messages.RemovedUsers) > 0
		explained := len(notes) > 0 || logExplains || recovered || refused
		if len(reasons) == 0 && !explained {
			reasons = append(reasons, message.Of(s.ending(), ", and nothing on the host explains it"))
		}
	}
	lostGuests, guestNotes := a.Blame.guests(after, a.Guests)
	reasons = reasons.Add(lostGuests...)
	notes = slices.Concat(notes, guestNotes, nonEmpty(
		named(Unbooted, damage.Booting), // it explains no exit code
		named("not listening yet, because its service was already running: ", sockets),
	))
	if after.SSHD.Fault != "" {
		notes = append(notes, "sshd still can't start properly, so its next restart or a reboot could lock you out: "+after.SSHD.Fault)
	}
	if len(reasons) > 0 {
		units := slices.Concat(newly, damage.Units())
		d := Decision{Verdict: Degraded, Reason: message.Of(message.Join("; ", reasons...), left(after.Lists)), Notes: notes, Units: units, Sockets: damage.Deaf}
		if users := s.Messages.UserActivation; len(users) > 0 {
			isSaid := func(line message.Quote) bool { return slices.Contains(reasons.Whole(), string(line)) }
			d.Reason = message.Of(d.Reason, quoted(slices.DeleteFunc(slices.Clone(s.Messages.UserErrors[users[0]]), isSaid)))
		}
		d.Reason = message.Of(d.Reason, whyRefused(after, damage.Refused))
		if len(units) > 0 && slices.Equal(units, damage.Refused) {
			d.Cause.Kind = cause.RefusedReload
		}
		if code, _ := s.code(); code == 4 && len(units) == 0 {
			d.Cause.Kind = cause.SwitchReported
		}
		if len(lostGuests) > 0 && len(units) == 0 {
			d.Cause.Kind = cause.StoppedGuests
		}
		return d
	}
	if len(after.Lists) > 0 {
		return Decision{Verdict: Partial, Reason: message.Of(s.ending(), left(after.Lists)), Notes: notes}
	}
	return Decision{Verdict: Switched, Notes: notes}
}

// FailedUnits lists the units that count against a deploy.
func FailedUnits(units []string) message.Message {
	return message.Message{Kind: message.FailedUnits, Text: named("failed units: ", units), Units: units}
}

// retried names the units whose start has failed during the switch, and that somebody else than Restart= has started since.
func (a Activated) retried() []string {
	failed := slices.Concat(a.Switch.Messages.FailedUnits, lists.Map(a.Switch.Messages.RefusedJobs, unitNotStarted))
	return lists.Without(lists.Intersect(startedWell(a.After), failed), a.After.Units.Names(hasRecovered))
}

var failedStart = regexp.MustCompile(`^Failed to (?:re)?start ([^ :]+)`)

// unitNotStarted returns the unit of a refused job, unless that was a reload or a stop.
func unitNotStarted(refusal string) string {
	if m := failedStart.FindStringSubmatch(refusal); m != nil {
		return m[1]
	}
	return ""
}

// said has the failures that the switch reported and that the host no longer shows.
func (a Activated) said(seen []string) []string {
	words := a.Switch.Messages
	noNews := lists.Set(slices.Concat(a.Baseline.Failed, a.Damage.Before, a.After.Units.Names(hasRecovered), a.After.Units.Names(isWorker), seen))
	spared := a.Blame.Spares(a.After)
	known := func(unit string) bool { return spared(unit) || noNews[unit] }
	retried := lists.Set(a.retried())
	failed := lists.Filter(words.FailedUnits, func(u string) bool { return !known(u) && !retried[u] })
	// "Failed to start UNIT" adds nothing for a unit that is named already or had failed before.
	refused := lists.Filter(words.RefusedJobs, func(line string) bool {
		return !slices.ContainsFunc(strings.Fields(line), known) && !retried[unitNotStarted(line)]
	})
	return slices.Concat(nonEmpty(named("failed during the switch: ", failed)), refused, nonEmpty(named("user activation failed for ", words.UserActivation)))
}

// Reboot compares a host after a reboot with what it was before. [Switched] means that it runs
// the wanted system and that no unit has suffered.
func Reboot(a Activated) Decision {
	switch booted, running := a.After.Booted, a.After.Running; {
	case running == a.Wanted:
	case booted == a.Wanted && running != "":
		return Superseded.Because("the host booted the new system, but something has since switched it to " + show(running))
	case booted != "" && booted != running:
		return bootedAnother("the host rebooted into " + show(booted) + ", and now runs " + show(running))
	default:
		return bootedAnother("the host rebooted into " + show(running))
	}
	d := a.units(a.Blame.Failures(a.Baseline, a.After))
	if d.Verdict == Switched && a.Guests.IsUnread() {
		return Unknown.Because("the host has booted the new system, but its containers could not be listed")
	}
	log := a.After.BootLog
	if log.Missing {
		d.Notes = append(d.Notes, "the host's journal lacks the start of this boot, so a failed activation snippet may have gone unnoticed")
	}
	// ActivationFailed would say that the boot entry is still the old one.
	if len(log.Snippets) > 0 && d.Verdict != Unknown {
		d.Verdict, d.Reason = Degraded, message.Of(named("activation snippets failed (see journalctl -b): ", log.Snippets), d.Reason.After("; "))
	}
	if d.Verdict == Degraded {
		d.Reason = message.Of("after the reboot into the new system: ", d.Reason)
	}
	return d
}

func bootedAnother(reason string) Decision {
	return Decision{Verdict: Rebooted, Reason: message.Of(reason), Cause: cause.Cause{Kind: cause.BootedAnother}}
}

// StartingPoint is the system that a host ran before this deploy and before the failed activations that led up to it, whether
// that system was good or not. If an earlier deploy has activated the wanted system well, it is the profile's.
func StartingPoint(h host.Host, wanted string) string {
	switch {
	case Unproven(h) && h.Unproven.Before != "":
		return h.Unproven.Before
	case h.Running == wanted:
		return h.Profile
	}
	return h.Running
}

// Refuge is the system that a host goes back to if nobody can log in after an activation; empty if there is none.
func Refuge(h host.Host, wanted string) string {
	for _, r := range h.Runs {
		// No login has confirmed what the host runs, and our activation disarms that deploy's way back.
		if r.State == "waiting" && r.System != wanted && r.System != "" {
			return r.System
		}
	}
	switch {
	case h.Running != wanted:
		return h.Running
	case Unproven(h) && h.Unproven.Before != wanted:
		// A firewall that failed at the first try may start at this one.
		return h.Unproven.Before
	}
	return ""
}

// RefusedNotes warn if a host's profile leads to a system that it has refused to switch to.
func RefusedNotes(h host.Host, wanted string) []string {
	if wanted == "" || h.Profile != wanted || h.BaseOf(h.Running) == wanted {
		return nil
	}
	return []string{fmt.Sprintf("the system profile already points at the refused system (generation %d)", h.Generation)}
}

// RebootNote says which system a reboot starts, for a deploy that ended before its boot entry.
// Empty when that is the one that ran before, as people expect, or when nobody knows. An earlier
// deploy may have made the entry of another one.
func RebootNote(h host.Host, wanted, wantedName string) string {
	leads := h.NextBoot()
	if h.Container == "" && h.Loader == "" { // the profile is only a guess
		return ""
	}
	if leads != "" && leads == wanted && h.Booted == wanted && h.Running == wanted {
		return "the host has already booted this system, and a reboot starts the same system"
	}
	switch leads {
	case "", h.Running:
		return ""
	case h.Base:
		return fmt.Sprintf("a reboot starts the previous base system, not its specialisation %q", h.Specialisation)
	case wanted:
		return "a reboot starts " + wantedName + ", not the one that ran before: an earlier deploy made its boot entry"
	}
	name := leads
	if leads == h.Profile && h.Generation > 0 {
		name = fmt.Sprintf("generation %d", h.Generation)
	}
	if leads == StartingPoint(h, wanted) {
		return "a reboot returns to " + name
	}
	return "a reboot starts " + name + ", not the system that ran before: an earlier deploy made its boot entry"
}
