// Package verdict decides what the state of a host means: how it differs from what is wanted, and
// how a deploy ended.
//
// It is pure: descriptions of a host go in, and one [Verdict] with its reason comes out. One table
// ([Table]) has the meaning of every verdict, whether the host was changed, and what to do next.
// A verdict never follows from an ssh exit status. What nobody has read from the host is [Unknown].
package verdict

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Verdict is the result of one node. The zero value means that there is none.
type Verdict string

// The good ones.
const (
	Unchanged Verdict = "unchanged"
	Updated   Verdict = "updated"
	Switched  Verdict = "switched"
	Staged    Verdict = "staged"
)

// The failed ones, in the order in which a deploy meets them.
const (
	EvalFailed       Verdict = "eval-failed"
	BuildFailed      Verdict = "build-failed"
	Unpinned         Verdict = "unpinned"
	Unreachable      Verdict = "unreachable"
	HostKeyRefused   Verdict = "host-key-refused"
	LoginRefused     Verdict = "login-refused"
	ElevationRefused Verdict = "elevation-refused"
	Unusable         Verdict = "unusable"
	WrongHost        Verdict = "wrong-host"
	Stale            Verdict = "stale"
	Refused          Verdict = "refused"
	Unmet            Verdict = "unmet"
	CopyFailed       Verdict = "copy-failed"
	BeforeFailed     Verdict = "before-failed"
	Unscheduled      Verdict = "unscheduled"
	Locked           Verdict = "locked"
	TimedOut         Verdict = "timed-out"
	ActivationFailed Verdict = "activation-failed"
	Partial          Verdict = "partial"
	Rebooted         Verdict = "rebooted"
	Superseded       Verdict = "superseded"
	Degraded         Verdict = "degraded"
	NoLogin          Verdict = "no-login"
	RolledBack       Verdict = "rolled-back"
	AfterFailed      Verdict = "after-failed"
	WentBack         Verdict = "returned"
	Unfinalized      Verdict = "unfinalized"
	NotRebooted      Verdict = "not-rebooted"
)

// Neither good nor failed.
const (
	Skipped    Verdict = "skipped"
	NotStarted Verdict = "not-started"
	Unknown    Verdict = "unknown"
)

// Class groups verdicts for the exit code.
type Class string

const (
	// Good means that the node is as asked: it runs and boots the wanted system, if that was the
	// goal.
	Good Class = "good"
	// Failed means that it is not.
	Failed Class = "failed"
	// Open means that nobody knows, because the host has not answered.
	Open Class = "open"
	// Neither means that nothing was tried.
	Neither Class = "neither"
)

// Changed says whether the host was changed.
type Changed string

const (
	No    Changed = "no"
	Yes   Changed = "yes"
	Maybe Changed = "maybe"
)

// Outcome groups the failures that the program treats alike.
type Outcome int

const (
	other Outcome = iota
	// Damaged means that the activation has run to its end and broken something, which a rollback may repair.
	Damaged
	// Undone means that the host has been rolled back, by its timer or by the deploy.
	Undone
)

// Row describes a verdict.
type Row struct {
	Verdict Verdict `json:"verdict"`
	Class   Class   `json:"class"`
	// HostChanged says whether the host may run or boot something else than before, or have other
	// files. Copied store paths don't count.
	HostChanged Changed `json:"hostChanged"`
	Outcome     Outcome `json:"-"`
	// Meaning is one sentence.
	Meaning string `json:"meaning"`
	// Next is the one thing to do now; empty when there is nothing to do.
	Next string `json:"next,omitempty"`
}

// FixAndRetry is the next step where the reason already says all there is to say.
const FixAndRetry = "Fix the error, then run again."

// What a row says about the systems of a host stands in braces: only [State.Say] knows that.
var table = []Row{
	{Unchanged, Good, No, other,
		"The host was already up to date.",
		""},
	{Updated, Good, Yes, other,
		"The system was already up to date, but something else was updated, such as a secret or a step.",
		""},
	{Switched, Good, Yes, other,
		"The host runs the new system and boots it by default.",
		""},
	{Staged, Good, Maybe, other,
		"The node reached the goal that was asked for; nothing more was done.",
		""},
	{EvalFailed, Failed, No, other,
		"The node's system does not evaluate; {unactivated}.",
		FixAndRetry},
	{BuildFailed, Failed, No, other,
		"The node's system does not build; {unactivated}.",
		"Fix the derivation that failed, then run again."},
	{Unpinned, Failed, No, other,
		"--require-pins was given, and the node has no pinned host key, or a setting weakens it; the host was not contacted.",
		"Pin the host's key in the node's ssh.hostKey (deploy-ssh hostkeys prints it), or remove the setting that weakens the pin, then run again."},
	{Unreachable, Failed, No, other,
		"The host could not be reached, or the connection was lost before {anything}.",
		"Check that the host is up and that its address and port are right, then run again."},
	{HostKeyRefused, Failed, No, other,
		"The host's key is not trusted, so no login was tried.",
		"Make sure that the key shown is the host's own before you trust it."},
	{LoginRefused, Failed, No, other,
		"The host rejected the login with this user and key.",
		"Check the user name, and that your public key is in that user's authorized_keys, then run again."},
	{ElevationRefused, Failed, No, other,
		"The login works, but the user did not become root.",
		"Fix the password or the host's rule for becoming root, then run again."},
	{Unusable, Failed, No, other,
		"The login works, but deploy-ssh can't switch the host with it.",
		FixAndRetry},
	{WrongHost, Failed, No, other,
		"The host that answered is not this node's; nothing was written to it.",
		"Fix the node's address or its expect setting, then run again."},
	{Stale, Failed, No, other,
		"The host, a secret or the file of a put step has changed since the plan was made, so {untouched}.",
		"Make a new plan, read it, and apply that one."},
	{Refused, Failed, No, other,
		"The host, or a check before the switch, refused this system; {unactivated}.",
		FixAndRetry},
	{Unmet, Failed, No, other,
		"A requirement is not met, or a step can't be checked or run; nothing was written to the host.",
		"Fix the error, then run again. To deploy without any steps, add --no-steps."},
	{CopyFailed, Failed, No, other,
		"The system was not copied completely; {unactivated}.",
		"Fix the error, then run again; paths that have arrived are not sent twice."},
	{BeforeFailed, Failed, No, other,
		"A step before the activation failed; {unactivated}.",
		"Fix the error, then run again; the steps start over."},
	{Unscheduled, Failed, No, other,
		"systemd on the host did not start the switch; {unactivated}.",
		"Fix the error that systemd reports, then run again."},
	{Locked, Failed, No, other,
		"Another switch held the host's lock until the last try, or another deploy is in progress there; {unactivated}.",
		"Wait for the other one to end, or stop it, then run again."},
	{TimedOut, Failed, Maybe, other,
		"The switch ran longer than its limit and was stopped. {boots}",
		"Look at the host's jobs (systemctl list-jobs), fix what hangs, then run again: the switch continues where it stopped. If it is only slow, raise --switch-timeout."},
	{ActivationFailed, Failed, Maybe, Damaged,
		"The activation failed. {boots}",
		"Read the switch's log, fix the system, then run again."},
	{Partial, Failed, Yes, Damaged,
		"The new system was activated, but not all of its units were started. {boots}",
		"Run again: the next switch starts the units that are left."},
	{Rebooted, Failed, Maybe, other,
		"{runs}. The host rebooted before the deploy had succeeded.",
		"Find out why it rebooted, then run again."},
	{Superseded, Failed, Maybe, other,
		"Somebody else has since switched the host to a different system, or another deploy has taken over its lock.",
		"Find out who else deploys to this host; run again only if your system should replace theirs."},
	{Degraded, Failed, Yes, Damaged,
		"{runs}, but not all of its units work. {boots}",
		"Fix these units and run again, or use deploy-ssh rollback."},
	{NoLogin, Failed, Yes, other,
		"{runs}, but new SSH logins fail. {boots}",
		"Fix what blocks SSH logins; if you can't reach the host, {rescue}."},
	{RolledBack, Failed, Maybe, Undone,
		"The host rolled back to its old system by itself, because no new SSH login succeeded in time.",
		"Fix what blocks SSH in the new system. If you changed the address, port, key or password on purpose, turn this rollback off with --confirm-timeout 0. After that deploy, put the new value in the node and run again."},
	{AfterFailed, Failed, Yes, other,
		"{runs}, but a step after the activation failed. {boots}",
		"Fix the error and run again, which repeats the steps after the activation, or roll back."},
	{WentBack, Failed, Maybe, Undone,
		"The activation, a unit or a step after it failed, so the host was rolled back to its old system or secrets.",
		"Fix the new system or secret, then run again."},
	{Unfinalized, Failed, Maybe, other,
		"{runs}. The boot entry for {new} was not completed. {boots}",
		"Fix the error, then run again; a host that already runs this system is not activated twice."},
	{NotRebooted, Failed, Yes, other,
		"The host is set to boot {new}, but the requested reboot did not start.",
		"Fix what kept the host from rebooting, then run again."},
	{Skipped, Neither, No, other,
		"The host is offline, which is no failure for an optional node or with --skip-offline.",
		"Run again when the host is back."},
	{NotStarted, Neither, No, other,
		"The node was not deployed: {unactivated}.",
		"Fix any failure that stopped the run first, then run again."},
	{Unknown, Open, Maybe, other,
		"The outcome is unknown: the deploy may have succeeded, may have failed, or may still be running on the host.",
		"Check the host with deploy-ssh status, or run the same command again: it checks the host first."},
}

// Table returns all verdicts in the order of a deploy, in words that fit any host. The caller owns the slice.
func Table() []Row {
	return lists.Map(table, func(r Row) Row { return r.Verdict.Row() })
}

// Row returns the row of v in words that fit any host. It panics for a verdict that isn't there, which none of
// this package is.
func (v Verdict) Row() Row { return v.On(anyHost) }

// On returns the row of v for a host in this state.
func (v Verdict) On(s State) Row {
	for _, r := range table {
		if r.Verdict == v {
			r.Meaning, r.Next = s.Say(r.Meaning), s.Say(r.Next)
			return r
		}
	}
	panic("verdict: " + string(v) + " is not in the table")
}

// Exists reports whether this release knows v.
func (v Verdict) Exists() bool {
	return slices.ContainsFunc(table, func(r Row) bool { return r.Verdict == v })
}

// Good reports whether the node is as asked.
func (v Verdict) Good() bool { return v.Row().Class == Good }

// Is reports whether the verdict has this outcome. One that isn't in the table, as from a newer release's report, has none.
func (v Verdict) Is(outcome Outcome) bool {
	return slices.ContainsFunc(table, func(r Row) bool { return r.Verdict == v && r.Outcome == outcome })
}

// Exit codes of the program.
const (
	ExitGood        = 0
	ExitFailed      = 1
	ExitUsage       = 2 // usage, map or settings error; no host was changed
	ExitUnknown     = 3
	ExitDegraded    = 4
	ExitDrift       = 5 // only from status: a host is not as wanted
	ExitChanges     = 6 // only from plan --detailed-exitcode: there is something to deploy
	ExitBroken      = 7 // only from status
	ExitReboot      = 8 // only from status --detailed-exitcode
	ExitInterrupted = 130
)

// ExitCode is the exit code of a run in which only this node was deployed.
func (v Verdict) ExitCode() int {
	class := v.Row().Class
	switch {
	case v == Degraded:
		return ExitDegraded
	case class == Good || v == Skipped:
		return ExitGood
	case class == Open:
		return ExitUnknown
	}
	// A node that was not started is not as wanted either.
	return ExitFailed
}

// severity orders the exit codes that a single node can cause.
var severity = []int{ExitGood, ExitReboot, ExitDrift, ExitBroken, ExitDegraded, ExitUnknown, ExitFailed}

// ExitCode is the exit code of a run, given the one that each node alone would cause: the
// most severe, or that of an interrupted run.
func ExitCode(nodes []int, interrupted bool) int {
	if interrupted {
		return ExitInterrupted
	}
	worst := 0
	for _, code := range nodes {
		rank := slices.Index(severity, code)
		if rank < 0 {
			return ExitFailed
		}
		worst = max(worst, rank)
	}
	return severity[worst]
}
