package verdict

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/guests"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/stranded"
)

// Assessment is the one story about a host, which plans, results, status and rollbacks all tell. It follows from a single reading,
// and says nothing about which deploy is to blame.
type Assessment struct {
	// Runs is the running system, and Boots the one that a reboot starts. Each is empty if it could not be read.
	Runs, Boots string
	// History is nil if the reading lacks the generations. Then nothing is known about a rollback.
	History *History
	// LastGood is the most recent system that has been in service and has not failed since. If the history shows none, it is
	// the [StartingPoint].
	LastGood string

	// Failed units make the host broken. Ignored and Transient ones don't, and neither do Excused ones, which only wait for a
	// working network.
	Failed, Ignored, Transient, Excused []string
	// Crashing are the services that run for now, but that systemd has just restarted.
	Crashing []string
	// Blamed are the failed and crashing units that count against the last deploy.
	Blamed []string
	// Damage is what the last deploy did to other units, if it has not succeeded.
	Damage Damage
	// LostGuests are the containers and guests that a deploy has left down. They make the host broken.
	LostGuests []guests.Guest
	// GuestRecords has them by the deploy that has lost them.
	GuestRecords []guests.Record
	// LoopingGuests are the other containers in a crash loop. Only a status reads them.
	LoopingGuests []guests.Guest
	// Failure is that of the last deploy or rollback if the host still runs its system, and LeftBehind is that failure otherwise.
	Failure, LeftBehind *host.Failure
	// StillFails says that units are down, or the activation has failed, since the running system was deployed.
	StillFails bool
	// EntryFailed says that the last attempt to make a boot entry has failed.
	EntryFailed bool
	// RejectedDefault is why the host has left the system to which a reboot would return; empty if there is no such reason.
	RejectedDefault Fate
	// RolledBack says that the last change was a rollback to the last good system, even if a step has failed after that.
	RolledBack bool

	// Rollback repairs what a deploy has left. It has no system if the host needs none, or has no good system.
	Rollback Rollback
	// Downgraded are the services that now run an older version on data which a failed deploy or a test has opened.
	Downgraded []string
	// FailedDowngrades are those after which units have failed. No rollback to another system helps then.
	FailedDowngrades []string
	// Stranded are the services that have failed since such a downgrade. They are among the Blamed.
	Stranded stranded.Services
	// RebootHelps says that a reboot starts the running system or one that was staged, and doesn't undo anything.
	RebootHelps bool
	// EntryObstacle is why a running system whose deploy has failed must not become the boot default. If it is empty, the system's files decide.
	EntryObstacle string
}

// Rollback is a destination, and how to get there.
type Rollback struct {
	Destination
	// Specialisation is the one that ran there, "" for the base; nil if neither that system nor the running one is a specialisation.
	Specialisation *string
	// Reboots says that the host has booted the system that it leaves. OnlySecrets says that it keeps its system.
	Reboots, OnlySecrets bool
	// Unconfirmed says that the rollback timer has undone the last switch to that system, so it may lock us out.
	Unconfirmed bool
}

// Assess tells the story of a host. ignores reports whether its node ignores a unit.
func Assess(h host.Host, ignores func(unit string) bool) Assessment {
	a := Assessment{Runs: h.Running, Boots: h.NextBoot(), LastGood: StartingPoint(h, "")}
	base := h.BaseOf(h.Running)
	if f := h.Failure; f != nil {
		a.Downgraded, a.FailedDowngrades = f.Downgrades[base], f.FailedDowngrades
		switch {
		case f.Verdict == "":
		case f.System == base && !Verdict(f.Verdict).Is(Undone):
			a.Failure = f
		default:
			a.LeftBehind = f
		}
	}
	var fates map[string]Fate
	if len(h.Generations) > 0 {
		a.History = new(SystemHistory(h))
		fates = a.History.Fates
		a.assessHistory(h)
	}
	a.assessUnits(h, ignores)
	a.assessGuests(h)
	a.AddStranded(stranded.OnHost(h))
	a.assessData(h)
	a.assessBoot(h, fates[h.Profile])
	return a
}

// assessHistory finds the last good system and the rollback. A system that is only on test gets one too, because a failed deploy
// looks the same if it could not leave its line.
func (a *Assessment) assessHistory(h host.Host) {
	history, base := a.History, h.BaseOf(h.Running)
	last, _, isRollback := history.LastRollback()
	isTarget := isRollback && last.System == base
	targetFails := isTarget && (history.now.Broken || (a.Failure != nil && a.Failure.Step == "" && Verdict(a.Failure.Verdict).Is(Damaged)))
	// A system can have its boot entry before it fails, and the history then takes it for a good one.
	isUnproven := Unproven(h) && history.now.Unproven == base && h.BaseOf(h.Unproven.Before) != base
	hasFailed := a.Failure != nil && a.Failure.NewSystem && Verdict(a.Failure.Verdict) != Unfinalized
	isSuspect := !isTarget && (isUnproven || hasFailed)

	good := history.Before("")
	if targetFails || (isSuspect && history.isSettled()) {
		good = history.Before(base)
	}
	a.LastGood = cmp.Or(variantOf(h, good.System), a.LastGood)
	switch {
	case targetFails:
		a.Rollback = RollbackTo(h, good)
	case !history.isSettled(), isSuspect, rejectedDefault(h, history.Fates[h.Profile]) != "":
		a.Rollback = RollbackTo(h, history.Rollback)
	default:
		a.RolledBack = isTarget
	}
}

// variantOf returns the specialisation in which a host has last run a base system, or else that system.
func variantOf(h host.Host, base string) string {
	for _, system := range []string{StartingPoint(h, ""), h.Running} {
		if h.BaseOf(system) == base {
			return system
		}
	}
	return base
}

// RollbackTo says how a host gets to a destination.
func RollbackTo(h host.Host, to Destination) Rollback {
	if to.System == "" {
		return Rollback{}
	}
	base := h.BaseOf(h.Running)
	r := Rollback{Destination: to, Reboots: h.BaseOf(h.Booted) == base && base != to.System, OnlySecrets: h.HasOldSecrets() && base == to.System}
	r.Unconfirmed = TimerUndid(h, to.System)
	var whenLeft string
	for _, c := range h.Changes {
		if c.Before.Running == to.System && c.System != to.System && base != to.System {
			whenLeft = c.Specialisation
		}
	}
	name := cmp.Or(whenLeft, h.AsSpecialisation(variantOf(h, to.System)).Name)
	if name != "" || h.Running != base {
		r.Specialisation = &name
	}
	return r
}

func (a *Assessment) assessUnits(h host.Host, ignores func(unit string) bool) {
	a.Ignored = lists.Filter(h.FailedUnits, ignores)
	a.Transient = lists.Without(lists.Intersect(h.FailedUnits, h.Units.Names(func(u host.Unit) bool { return u.Transient })), a.Ignored)
	a.Excused = Blame{LastGood: a.LastGood, Ignore: ignores}.excused(networkWait, h)
	a.Failed = lists.Without(h.FailedUnits, slices.Concat(a.Ignored, a.Transient, a.Excused))
	a.Crashing = lists.Filter(h.Restarting, func(unit string) bool { return !ignores(unit) })
	if Unproven(h) {
		a.Damage = DamageOf(h).without(ignores)
	}
	a.Blamed = lists.Intersect(slices.Concat(a.Failed, a.Crashing), a.suspects(h))
	scriptFailed := a.Failure != nil && Verdict(a.Failure.Verdict) == ActivationFailed
	a.StillFails = scriptFailed || len(a.Blamed)+len(a.Damage.Units()) > 0
}

// suspects are the units whose trouble counts against the last deploy: by the host's notes from before it, or by what that
// deploy and its watch have seen.
func (a *Assessment) suspects(h host.Host) (units []string) {
	if Unproven(h) {
		units = slices.Concat(failedSinceActivation(h), lists.Without(h.Restarting, h.Unproven.FailedBefore))
	}
	if h.SecretsOpen {
		units = append(units, h.SecretUnits...)
	}
	if a.Failure != nil {
		units = append(units, a.Failure.Units...)
	}
	if watch := OpenWatch(h.Changes, h.BaseOf(h.Running)); watch != nil {
		units = append(units, watch.Units...)
	}
	return units
}

// AddStranded blames the failed and crashing services that some evidence shows to be stranded.
func (a *Assessment) AddStranded(evidence stranded.Evidence) {
	a.Stranded = evidence.Among(slices.Concat(a.Failed, a.Crashing))
	if len(a.Stranded) == 0 {
		return
	}
	a.Blamed = lists.Distinct(a.Blamed, a.Stranded.Units())
	a.StillFails = true
	if a.Failure != nil && a.Failure.NewSystem { // if that deploy has brought the older version, its rollback leads back to the data
		return
	}
	if len(a.Downgraded) == 0 {
		a.Downgraded = a.Stranded.Downgrades()
	}
	if len(a.FailedDowngrades) == 0 {
		a.FailedDowngrades = a.Stranded.Downgrades()
	}
}

// assessData withdraws a rollback that would lead further away from data which a newer version has opened.
func (a *Assessment) assessData(h host.Host) {
	if len(a.FailedDowngrades) == 0 && len(a.Blamed) > 0 && !h.HasOldSecrets() {
		a.FailedDowngrades = a.Downgraded
	}
	if len(a.FailedDowngrades) > 0 && a.Rollback.System != h.BaseOf(h.Running) {
		a.Rollback = Rollback{}
	}
}

// assessBoot gets the fate of the profile's system.
func (a *Assessment) assessBoot(h host.Host, fate Fate) {
	base := h.BaseOf(h.Running)
	unmade := h.UnmadeEntry
	if f := h.Failure; unmade == "" && f != nil && Verdict(f.Verdict) == Unfinalized && a.Boots != f.System {
		unmade = f.System
	}
	a.EntryFailed = unmade != "" && (unmade == base || unmade == h.Profile) && h.ActiveRun("boot", unmade) == nil
	a.RejectedDefault = rejectedDefault(h, fate)
	isStaged := a.Boots == h.Profile && (h.LinkOrder.Staged || fate == FateNeverRan) && a.RejectedDefault == ""
	a.RebootHelps = !a.EntryFailed && (a.Boots == base || isStaged)
	switch {
	case len(h.Lists) > 0 || !a.activationHasWorked():
		a.EntryObstacle = "the activation itself has not succeeded"
	case h.UnitsUnread != "":
		a.EntryObstacle = "the host's units could not be listed"
	}
}

func rejectedDefault(h host.Host, fate Fate) Fate {
	wasLeft := (fate == FateRolledBack || fate == FateFailed) && !h.LinkOrder.Staged // else somebody has since chosen it again
	if h.BaseOf(h.Running) != h.Profile && (wasLeft || fate == FateNotBooted) {
		return fate
	}
	return ""
}

// activationHasWorked reports whether nothing but units or a step has failed in the deploy of the running system.
func (a *Assessment) activationHasWorked() bool {
	f := a.Failure
	if f == nil {
		return false
	}
	return (Verdict(f.Verdict) == Degraded && len(f.Units) > 0) || (Verdict(f.Verdict) == AfterFailed && f.Step != "")
}

// BrokenUnits names the units that have failed, that keep crashing since the last deploy, or that are damaged.
func (a Assessment) BrokenUnits() []string {
	return slices.Concat(a.Failed, lists.Intersect(a.Crashing, a.Blamed), a.Damage.Units())
}

// DescribeFailure says in a few words how the last deploy or rollback has failed.
func (a Assessment) DescribeFailure(f *host.Failure) string {
	switch v := Verdict(f.Verdict); {
	case f.Step != "":
		return fmt.Sprintf("the step %q failed in the last deploy", f.Step)
	case f.Snippet != "":
		return fmt.Sprintf("the activation snippet '%s' failed in the last deploy", f.Snippet)
	case len(f.Units) > 0:
		return describeFailedUnits(f.Units, slices.Concat(a.Damage.Unreloaded, a.Damage.Refused)) + " in the last deploy"
	case v == RolledBack || v == NoLogin:
		return "no SSH login succeeded after the last deploy"
	}
	return fmt.Sprintf("the last deploy ended as %q", f.Verdict)
}

// describeFailedUnits says what went wrong with these units. One whose reload has failed still runs.
func describeFailedUnits(units, unreloaded []string) string {
	var parts []string
	if failed := lists.Without(units, unreloaded); len(failed) > 0 {
		parts = append(parts, strings.Join(failed, ", ")+" failed")
	}
	if running := lists.Intersect(units, unreloaded); len(running) > 0 {
		parts = append(parts, strings.Join(running, ", ")+" could not be reloaded")
	}
	return strings.Join(parts, ", and ")
}

// HasKernelParts reports whether the parts of a system that wait for a reboot include one that a driver depends on.
func HasKernelParts(pending []string) bool {
	return slices.Contains(pending, "kernel") || slices.Contains(pending, "kernel-modules")
}
