package main

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// state is a host as state.sh reads it.
type state struct {
	// Boot is another text after each boot.
	Boot string
	// Runs, Boots and Profile are systems. Boots is empty if the default entry starts none.
	Runs, Boots, Profile string
	// Booted is the system that this boot has started, and Generations has those of the profile, the oldest first.
	Booted, Generations string
	// Secret is the serial number in the secret's file. Started is the round of the service's unit at its last
	// start, and the number that it read then. Dumped is the system for which the step on the host last ran,
	// and Pooled ends with that of the last step on the deployer.
	Secret, Started, Dumped, Pooled string
	// Kept is the number in the old secret that a failed deploy has left, and KeptFor the system that used it.
	Kept, KeptFor string
	// Front is the number that the service's dependent has read; empty if that is down.
	Front string
	// Active is about the service, Open about steps and old secrets that the host keeps, Busy about a switch,
	// a boot entry, a rollback, a reboot or the activation of a profile. InPool is what the steps on the deployer have left.
	Active, Open, Busy, InPool bool
	// Home is a home-manager profile, and App a custom one. LetsIn says that App has left the deployer's key in its place.
	Home, App profile
	LetsIn    bool
}

// deploy is one node of one run.
type deploy struct {
	target *target
	way    way
	// round is that of the wanted system, and serial the number in the deployer's secret.
	round  int
	serial string
	retry  bool
	// targets are the rounds that a rollback may choose.
	targets []int

	fault  fault
	moment time.Duration
	// struck is zero if the run ended before the fault.
	struck time.Time

	before, after state
	result        *report.Result
	// late is nil unless the node has failed after its result.
	late *report.LateFailure
	// otherFailed says that another node of the run has failed by itself.
	otherFailed bool
	// lockedOut says that the oracle could not log in after a rollback.
	lockedOut bool
}

// findings are the promises that a deploy has broken.
type findings []string

func (f *findings) unless(holds bool, otherwise string) {
	if !holds {
		*f = append(*f, otherwise)
	}
}

func (d *deploy) good() bool     { return d.result != nil && d.result.Verdict.Good() }
func (d *deploy) definite() bool { return d.result != nil && d.result.Verdict != verdict.Unknown }

// claimsToBeBack reports whether the result says that a rollback of any kind has worked.
func (d *deploy) claimsToBeBack() bool {
	if d.result == nil {
		return false
	}
	return d.result.Verdict == verdict.RolledBack || d.result.Verdict == verdict.WentBack || (d.way == rollback && d.good())
}

// abandoned reports whether a signal has ended the run while a command was on its way. That command may start its step, its
// switch or its boot entry only after the oracle's look.
func (d *deploy) abandoned() bool {
	return (d.fault.signal == "KILL" && d.result == nil) || (d.fault.signal != "" && d.result != nil && !d.definite())
}

// hit reports whether the fault came before the result.
func (d *deploy) hit() bool {
	return !d.struck.IsZero() && (d.result == nil || d.struck.Before(d.result.Time))
}

// stopped reports whether the result blames the stop rule, and halted whether that is true.
func (d *deploy) stopped() bool {
	return strings.Contains(d.said(), stopRule) || strings.Contains(d.said(), canaryRule)
}

func (d *deploy) halted() bool {
	followsLoss := d.way == reboot && strings.Contains(d.said(), "reboots have stopped")
	followsDrained := strings.Contains(d.said(), "is still drained")
	return d.otherFailed && (followsLoss || followsDrained || d.way.hasStopRule() && d.stopped())
}

// rebooted reports whether the host is in another boot, and cut whether something else than the program can have caused that.
func (d *deploy) rebooted() bool { return d.after.Boot != d.before.Boot }
func (d *deploy) cut() bool      { return d.fault.reboots && d.rebooted() && !d.struck.IsZero() }

// secret is the serial number that the host should have after a good deploy. A rollback fills in a missing one.
func (d *deploy) secret() string {
	switch {
	case d.way != rollback:
		return d.serial
	case d.wanted(d.before.KeptFor):
		return d.before.Kept
	}
	if d.before.Secret == "" {
		return d.serial
	}
	return d.before.Secret
}

func (d *deploy) wanted(system string) bool {
	return strings.HasSuffix(system, fmt.Sprintf("-round-%d", d.round))
}

func (d *deploy) String() string {
	return fmt.Sprintf("  %s to round %d, retry %t, fault %q at %s\n  before: %+v\n  after:  %+v\n  result: %s",
		d.way, d.round, d.retry, d.fault.name, d.struck.Format(time.StampMilli), d.before, d.after, d.said())
}

// said is all that a person reads about the result.
func (d *deploy) said() string {
	if d.result == nil {
		return "none"
	}
	return strings.Join(append([]string{string(d.result.Verdict), d.result.Reason.Whole()}, d.result.Notes.Whole()...), "; ")
}

// judge returns the promises that the deploy has broken.
func (d *deploy) judge() (broken findings) {
	if d.lockedOut {
		return findings{"the result says that the host is back, but nobody can log in"}
	}
	if d.way == profiles {
		return append(d.judgeWithoutSystem(), d.judgeLate()...)
	}
	broken = slices.Concat(d.checkTarget(), d.judgeProfiles(), d.judgeLate())
	if d.stays() && d.good() && d.result.Verdict == verdict.Unchanged {
		return append(broken, d.judgeStay()...)
	}
	must := broken.unless
	before, after := d.before, d.after
	// A power cut can follow the program's last look, and an earlier deploy can end during this one. Both change
	// a host by themselves.
	rebooted, cut := d.rebooted(), d.cut()
	alone := !cut && !before.Busy
	started := after.Started == fmt.Sprintf("%d %s", d.round, d.secret())
	// A reboot tries a system only after its boot entry, and a rollback returns to one that has had its try.
	triesFirst := d.way != reboot && d.way != rollback

	must(after.Boots != "" || after.Busy, "the default boot entry starts no system")
	must(!rebooted || cut || d.way == reboot, "the host has rebooted, and nobody has asked for that")
	lastResort := rebooted && d.result != nil && strings.Contains(d.result.Reason.Whole(), "rebooted as a last resort")
	must(!lastResort || d.fault.outlastsRollback, "the host has rebooted as a last resort, although a rollback could have worked")
	must(!d.wanted(after.Boots) || started || !triesFirst, "the host boots a system whose service has never started")
	startedByPowerCut := cut && d.way == rollback && d.wanted(before.Boots)
	must(!d.wanted(after.Runs) || d.wanted(after.Dumped) || d.stays() || startedByPowerCut, "the system runs without the step before it")
	// The way back of an interrupted deploy can begin before this one has confirmed the system.
	overtaken := before.Busy && d.result != nil && d.result.Verdict == verdict.Superseded && strings.Contains(d.said(), "an earlier deploy was not confirmed")
	nowhere := slices.Contains(d.targets, noRound) && d.result != nil && d.result.Verdict == verdict.Refused
	must(d.good() || d.hit() || overtaken || d.halted() || nowhere, "the deploy failed without a fault")
	if d.result == nil {
		must(d.fault.signal == "KILL" || d.fault.signal != "" && (!alone || after == before), "the result is lost")
		return broken
	}

	v := d.result.Verdict
	if d.fault.cutsOff && d.way == plain && alone && !d.wanted(before.Runs) {
		must(v == verdict.RolledBack && strings.Contains(d.said(), "the host was cut off"), "the host has not rescued itself")
	}
	if v.Good() {
		// A rollback that only fills in a secret activates nothing, and so takes no step.
		onlyRefilled := d.stays() && before.Secret == "" && v == verdict.Updated
		spared := onlyRefilled || (d.fault.inProfile && !d.activatedProfiles())
		must(!d.fault.fails || spared, "a deploy that must fail ended well")
		must(d.wanted(after.Runs) && d.wanted(after.Boots) && d.wanted(after.Profile), "the host doesn't run and boot the new system")
		must(d.way != reboot || d.wanted(after.Booted), "the host has not booted the new system")
		must(cut || after.Secret == d.secret() && after.Active && started, "the service doesn't run with its secret")
		must(cut || after.Front == d.secret(), "the dependent doesn't run with the secret")
		must((after.InPool && d.wanted(after.Pooled)) || (onlyRefilled && after.Pooled == before.Pooled), "the host is out of the pool, or has never left it")
		keptForRollback := d.late != nil && after.Kept != ""
		must(!after.Open || d.admits() || keptForRollback || d.way == rollback && before.Open, "the host keeps unfinished steps or old secrets, and the result doesn't say so")
	}
	if d.endedAtProfile() && v != verdict.Unknown { // the verdict is about the profile
		must(d.result.HostChanged != verdict.No || d.wanted(before.Runs) || before.Busy, "the system has changed, and the result denies it")
		must(after.Boots == before.Boots || before.Busy || (d.has(after.Home) && d.has(after.App)), "the boot entry was made without the profiles")
		if v == verdict.WentBack || v.Row().HostChanged == verdict.No {
			return append(broken, d.falseClaims()...)
		}
	}
	if v.Row().HostChanged == verdict.No && alone {
		must(after.Runs == before.Runs && after.Boots == before.Boots && after.Profile == before.Profile && !rebooted, "the host was changed")
	}
	if d.result.HostChanged == verdict.No && alone && !before.Open {
		must(after.InPool == before.InPool && after.Dumped == before.Dumped && after.Secret == before.Secret, "a step or a secret has changed the host, and the result denies it")
	}
	if v == verdict.ActivationFailed && alone && before.Active {
		must(after.Active || !after.InPool, "the host is back in the pool without its service")
	}
	back := v == verdict.WentBack || v == verdict.RolledBack
	if (back || v.Row().HostChanged == verdict.No) && alone && !before.Open && !d.admits() {
		must(after.InPool == before.InPool, "the steps are not undone, and the result doesn't say so")
		must(before.Secret == "" || after.Secret == before.Secret && after.Started == before.Started, "the old secret is not in use, and the result doesn't say so")
		must(before.Front == "" || after.Front == before.Front, "the dependent doesn't run with the old secret, and the result doesn't say so")
	}
	switch v {
	case verdict.Unknown:
		must(d.fault.blinds, "the result is unknown, although the host could be asked")
	case verdict.WentBack, verdict.RolledBack, verdict.Superseded:
		must(!d.wanted(after.Runs), "the host runs the new system")
	case verdict.Rebooted:
		// These two make the boot entry ahead of their last phases, so a power cut can start the wanted system.
		must(!d.wanted(after.Runs) || !triesFirst, "the host runs the new system")
	case verdict.Degraded, verdict.Partial, verdict.AfterFailed, verdict.NoLogin:
		wasRolledBack := v == verdict.NoLogin && strings.Contains(d.said(), "after the rollback")
		must(d.wanted(after.Runs) || cut || wasRolledBack, "the host doesn't run the new system")
	case verdict.NotRebooted:
		must(d.way == reboot && d.wanted(after.Boots) && (!rebooted || cut), "the host has rebooted, or was not ready to")
	}
	switch v {
	case verdict.ActivationFailed, verdict.Partial, verdict.AfterFailed, verdict.NoLogin, verdict.WentBack, verdict.RolledBack:
		if d.way == rollback && v == verdict.AfterFailed { // a rollback makes its boot entry before those steps
			must(d.wanted(after.Boots), "a step has kept the rollback from making its boot entry")
			break
		}
		must(after.Boots == before.Boots || before.Busy || d.way == reboot && rebooted, "the boot entry was touched")
	case verdict.Rebooted:
		must(rebooted, "the host has not rebooted")
	case verdict.Degraded:
		// After a reboot this is also the verdict of a step that a fault has kept from its end.
		must(!after.Active || d.fault.fails || !alone || rebooted && d.hit(), "the service runs, and nothing has broken it")
	}
	return append(broken, d.falseClaims()...)
}

// admits reports whether the result says that steps or secrets are left half done.
func (d *deploy) admits() bool {
	for _, words := range []string{"NOT UNDONE", "NOT RESTORED", "unfinished steps:", "count as unfinished", "are still on the host"} {
		if strings.Contains(d.said(), words) {
			return true
		}
	}
	return false
}
