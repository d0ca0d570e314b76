package record

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Placed is the writing of secrets, around the activation or after our reboot. The host keeps the old ones.
type Placed struct {
	Names   []string
	Failure *cause.Failure
}

func (e Placed) assess(r *Record) (f finding) {
	switch {
	case r.Phase() == job.Reboot && len(e.Names) == 0:
		return finding{marks: secretsProven} // the reboot has removed what nobody declares
	case r.plan.Secrets.Restores && e.Failure == nil && len(e.Names) == 0:
		f.note("restored " + r.plan.Secrets.DescribeOld())
	case len(e.Names) == 0 && e.Failure == nil:
		return f
	case r.Phase() == job.Reboot: // [Rebooted] has a failure that lasts
	case e.Failure == nil:
		f.detail = "placed " + strings.Join(e.Names, ", ")
		if r.plan.Secrets.Refills {
			f.note("the host had lost " + strings.Join(e.Names, ", ") + ", so it got the node map's current values; a rollback can't bring back older ones")
		}
	case r.Phase() == job.Restart: // [Restarted] has the failure
	case e.Failure.Interrupted:
		f = ends(verdict.NotStarted, "interrupted while placing the secrets")
	default:
		f = ends(verdict.BeforeFailed, e.Failure.Text)
	}
	f.marks = secretsWritten
	return f
}

// Placed reports whether the deploy may have changed secrets on the host.
func (r Secrets) Placed() bool { return r.has(secretsWritten) }

// OldKept reports whether the host may have kept old secrets, for this deploy or for one that has not ended well.
func (r Secrets) OldKept() bool {
	return r.has(secretsWritten) || r.job.PlacesSecrets() && r.plan.Host.SecretsOpen
}

func (r Secrets) involved() bool { return r.has(secretsWritten) || r.plan.Secrets.Due }
func (r Secrets) proven() bool   { return r.at(secretsProven) > r.at(secretsWritten) }

// probedSince reports whether the plan's host was read after this deploy had written secrets.
func (r Secrets) probedSince() bool {
	first := slices.IndexFunc(r.entries, func(e entry) bool { return e.marks&secretsWritten != 0 })
	return first >= 0 && slices.ContainsFunc(r.entries[first:], func(e entry) bool { _, is := e.event.(Probed); return is })
}

// RestartReads says what the restart of units with new secrets must find out: after a reboot, all units that don't run. steady
// says that an activation has just found all services steady, and none failed.
func (r Secrets) RestartReads() (compares, steady bool) {
	compares = happened[Booted](r.Record)
	return compares, r.has(activated) && !compares && len(r.Last().FailedUnits) == 0 && !r.job.Lockstep
}

// Restarted is the restart of the units that use changed secrets. It has only what the host has answered.
type Restarted struct {
	verdict.Renewed
	Failure *cause.Failure
}

func (e Restarted) assess(r *Record) finding {
	switch why := e.Failure; {
	case why == nil:
	case why.Interrupted:
		return ends(verdict.Unknown, "interrupted before deploy-ssh could check that the units work with their changed secrets")
	case why.Lost:
		return ends(verdict.Unknown, why.Text, "; the host ran the new system when it was last seen")
	default:
		return ends(verdict.Degraded, why.Text)
	}
	if r.plan.Secrets.LiveRollback {
		e.After.Secrets = nil // they are not meant to be those of the map
	}
	spared := r.plan.Secrets.Spared
	e.After.Secrets = slices.DeleteFunc(slices.Clone(e.After.Secrets), func(s host.Secret) bool { return slices.Contains(spared, s.Name) })
	e.Wanted = r.System().toRunNow()
	e.Baseline = verdict.Since(r.Last())
	e.Broken = slices.Concat(e.Broken, r.System().SecondStarts())
	e.Blame = r.System().blame()
	if p := r.plan; p.Goal == job.GoalBoot && !p.MakesRun() {
		e.Wanted = p.Host.Running
		// The next boot makes the new users, and gives them the keys that precede an activation.
		e.After.Secrets = slices.DeleteFunc(slices.Clone(e.After.Secrets), func(s host.Secret) bool {
			key := p.Node.Secrets[s.Name]
			return s.State == host.SecretLate && key.Path != "" && !key.AfterActivation
		})
	}
	e.OnlyStale = len(r.System().StaleToRestart()) > 0 && !r.Secrets().involved()
	d := verdict.Renewal(e.Renewed)
	which := "new"
	if r.plan.Secrets.Restores {
		which = "old"
	}
	detail := "restarted with " + which + " secrets: "
	if e.OnlyStale {
		detail = "restarted stale services: "
	}
	names := lists.Map(e.Restarted, func(u verdict.Restarted) string { return u.Name })
	f := finding{seen: &e.After, detail: prefixed(detail, strings.Join(names, ", ")), notes: message.Each(d.Notes...), marks: secretsProven}
	if i := r.at(secretsWritten); i >= 0 && r.entries[i].phase == job.Restart { // the phase has one line for both
		f.detail = r.entries[i].detail + prefixed("; ", f.detail)
	}
	if d.Verdict != verdict.Switched && !f.accepts(r, d) {
		d.Notes, f.end, f.marks = nil, &d, 0
	}
	return f
}

// RestartsLeft says that restarts may still be going on under their rollback timer, so that a login now would prove nothing.
type RestartsLeft struct{}

func (RestartsLeft) assess(r *Record) finding {
	return Note("if units have restarted, the host rolls back unless you run the same command again in time").assess(r)
}

// Cleanup is what becomes of secrets or steps when the phases are over.
type Cleanup int

const (
	// Leave needs nothing of the host.
	Leave Cleanup = iota
	// Compare reads the secrets again. Steps and the activation can change them, and keep nobody else from doing so.
	Compare
	// Forget has the host forget the old secrets, or the open steps, because all went well.
	Forget
	// Revert brings back the old secrets, or undoes the steps, because the host is on its old system.
	Revert
	// PlaceAgain gives the host its secrets again, because it has rescued itself by a reboot.
	PlaceAgain
)

// Cleanup says how to end what the deploy has begun with secrets.
func (r Secrets) Cleanup() Cleanup {
	p, v := r.plan, r.End().Verdict
	wereUpToDate := !r.involved() && p.PlacesSecrets() && len(p.Node.Secrets) > 0 && !p.Secrets.LiveRollback
	mayHaveChanged := len(r.Steps().Taken()) > 0 || r.System().HasStarted()
	switch {
	case r.System().rescuedByReboot() && p.PlacesSecrets() && p.Node.LosesSecrets():
		return PlaceAgain
	case v.Good() && wereUpToDate && mayHaveChanged:
		return Compare
	}
	switch r.ending().OldValues() {
	case secrets.Forget:
		return Forget
	case secrets.Restore:
		return Revert
	}
	return Leave
}

func (r Secrets) ending() secrets.Ending {
	p, v := r.plan, r.End().Verdict
	return secrets.Ending{
		Verdict:             v,
		Involved:            r.involved(),
		Written:             r.has(secretsWritten),
		Proven:              r.proven(),
		Rejected:            happened[SecretsRejected](r.Record),
		OnOldSystem:         steps.Reverts(v, p.ToRun(), p.Host.Running, r.Last().Running, p.Host.SecretsOpen),
		LeftTrial:           r.System().leftTrial(),
		OuterDeployNeedsOld: p.Nested && p.Host.SecretsOpen,
		OnlyProfileFailed:   r.Profiles().endedBehindTheSystem(),
		LiveRollback:        p.Secrets.LiveRollback,
	}
}

// ReadLater says that the run goes on after this deploy, and will read its host again.
type ReadLater struct{}

func (ReadLater) assess(*Record) finding { return finding{} }

// KeptForWatch reports whether the host keeps its old values after [Forget], in case the watch finds a failure.
func (r Secrets) KeptForWatch() bool {
	return happened[ReadLater](r.Record) && r.plan.Policy.KeepsOldSecrets
}

// IsRecorded reports whether the host remembers this failure, and so keeps its old secrets.
func (e FailedLate) IsRecorded() bool { return len(e.units)+len(e.checks) > 0 }

// LostByReboot is the note about a host that has no secrets any more.
const LostByReboot Note = "the host has rebooted and lost its secrets; deploy-ssh secrets places them again"

// lost reports whether a reboot that the deploy has not asked for has emptied the folder of the node's secrets.
func (r Secrets) lost() bool {
	if placed, ok := last[SecretsPlacedAgain](r.Record); ok {
		return placed.Failure != nil
	}
	if failed, ok := last[TrialFailed](r.Record); ok {
		return r.job.Node.LosesSecrets() && (failed.Unplaced != nil || !r.job.PlacesSecrets())
	}
	return r.job.Node.LosesSecrets() && !happened[Down](r.Record) && r.Last().BootID != r.plan.Host.BootID
}

// SecretsLeft follows [Leave].
type SecretsLeft struct{}

func (SecretsLeft) assess(r *Record) (f finding) {
	switch {
	case !r.Secrets().involved() && r.Secrets().lost():
		f.note(string(LostByReboot))
	case r.has(secretsWritten) && r.End().Verdict.Row().Class == verdict.Open:
		f.note("the host may have new secrets; it keeps the old ones until a deploy succeeds")
	}
	return f
}

const restIsDone = "; the rest of the deploy is done"

// degraded is the finding about a deploy that is good but for its secrets.
func (r Secrets) degraded(kind cause.Kind, why ...any) (f finding) {
	if f.accepts(r.Record, verdict.Degraded.Because(why...)) {
		return f
	}
	return ends(verdict.Degraded, message.Of(why...), restIsDone).because(kind)
}

// SecretsCompared follows [Compare]. Its host has only the secrets.
type SecretsCompared struct {
	Host    host.Host
	Failure *cause.Failure
}

func (e SecretsCompared) assess(r *Record) finding {
	if e.Failure != nil {
		return ends(verdict.Unknown, "the last check of the secrets got no answer: ", e.Failure.Text, restIsDone).because(cause.UnseenSecrets)
	}
	if why := verdict.SecretsAmiss(e.Host); why != "" {
		return r.Secrets().degraded(cause.LostSecrets, why)
	}
	return finding{}
}

// SecretsKept is a failure of [Forget]. The host compares the secrets before it removes the old ones; Foreign says that it
// has found others than ours.
type SecretsKept struct {
	Failure *cause.Failure
	Foreign bool
}

func (e SecretsKept) assess(r *Record) finding {
	switch {
	case e.Foreign:
		return r.Secrets().degraded(cause.LostSecrets, e.Failure.Text)
	case len(r.job.Node.Secrets) > 0 && e.Failure.Lost:
		return SecretsCompared{Failure: e.Failure}.assess(r)
	}
	return Quoted(message.Of("old secrets, and any that the map no longer has, are still on the host; the next deploy removes them: ", e.Failure.Text)).assess(r)
}

// SecretsRestored follows [Revert]. Restart is nil unless the old secrets are back and their units have restarted.
type SecretsRestored struct {
	Restart *verdict.Renewed
	Failure *cause.Failure
}

// broken are the units that don't work with the old secrets.
func (e SecretsRestored) broken(r *Record) []verdict.Restarted {
	if e.Restart == nil || e.Failure != nil {
		return nil
	}
	return slices.DeleteFunc(slices.Clone(e.Restart.Restarted), func(u verdict.Restarted) bool { return u.Works(e.Restart.After) || r.job.Node.Ignores(u.Name) })
}

func (e SecretsRestored) assess(r *Record) finding {
	if e.Restart == nil {
		return finding{alarm: message.Of("NOT RESTORED: the old secrets of the host: ", e.Failure.Text), marks: secretsLost}
	}
	before, now := r.plan.Host, e.Restart.After
	f := r.System().rollbackAfter(*e.Restart)
	if end := r.End(); end.Verdict.Is(verdict.Undone) && now.Running != r.Last().Running {
		f.end = left(r.Last(), now, message.Of(end.Reason, "; the host rolled back"))
	}
	// Those that were missing may be there now.
	gone := func(s host.Secret) bool { return s.State != host.SecretMissing && !slices.Contains(now.Secrets, s) }
	switch {
	case e.Failure != nil: // only their copies are left
		f.alarm = message.Of("NOT RESTORED: the old secrets of the host: ", e.Failure.Text)
		return f
	case now.BootID != before.BootID:
		if r.job.Node.LosesSecrets() || len(r.job.Node.Secrets) == 0 {
			f.note(string(LostByReboot))
		}
		if slices.ContainsFunc(before.Secrets, func(s host.Secret) bool { return r.job.Node.Secrets[s.Name].Lasts() && gone(s) }) {
			f.alarm, f.marks = message.Of("NOT RESTORED: the host has rebooted, which has removed the old contents of the keys on its disk"), secretsLost
		}
		return f
	case !before.SecretsOpen && slices.ContainsFunc(before.Secrets, gone):
		f.alarm, f.marks = message.Of("NOT RESTORED: the host's secrets differ from those before the deploy"), secretsLost
		return f
	case before.SecretsOpen && r.Secrets().probedSince(): // that probe has seen our own
	case !slices.ContainsFunc(now.Secrets, func(s host.Secret) bool { return !slices.Contains(before.Secrets, s) }):
		f.marks = secretsAsBefore
	}
	note := "the host has its old secrets again"
	switch {
	case before.SecretsOpen:
		note += "; this may also undo the changes of an earlier deploy that did not succeed"
	case f.marks == 0:
		note += ", and keeps the newly added ones"
	}
	for _, u := range e.broken(r) {
		note += fmt.Sprintf("; %s does not run with them (%s)", u.Name, u.After)
	}
	f.notes = message.Each(append([]string{note}, verdict.UnprovenNote(now)...)...)
	if end := r.End(); happened[SecretsRejected](r) && now.Running == r.plan.ToRun() && now.UnitsUnread == "" && len(e.broken(r)) == 0 {
		f.end = &verdict.Decision{Verdict: verdict.WentBack, Reason: end.Reason, Units: end.Units, Cause: cause.Cause{Kind: cause.RejectedSecrets}}
	}
	return f
}
