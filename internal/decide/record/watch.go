package record

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/secrets"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// StillPasses names a health check that has passed once more after the last step.
type StillPasses string

func (StillPasses) assess(*Record) finding { return finding{} }

// Aftermath judges the readings of a host after its deploy has succeeded.
type Aftermath struct {
	// Checks are the health checks that each reading must answer.
	Checks []nodemap.Step
	// Earlier is the watch of an earlier run that has failed or not finished, if this run has found that system still in place.
	Earlier *host.WatchRecord

	record *Record
	ended  time.Time
	// baseline has the units that the deploy has left failing.
	baseline            verdict.Baseline
	units, down, checks verdict.Symptoms
	// unreadSince is when readings began to fail, and troubledSince when they stopped being healthy; else they are zero.
	unreadSince, troubledSince time.Time
	// lockedSince is when another run was first seen to hold the lock.
	lockedSince time.Time
	// checked has the readings of each health check, by its name.
	checked  map[string]checkHistory
	harmless verdict.Harmless
}

// NewAftermath returns nil if the deploy has left nothing to watch. earlier, which may be nil, finds the node's
// unresolved late failure in the reports.
func NewAftermath(r *Record, ended time.Time, earlier func(node string) *report.LateFailure) *Aftermath {
	if !r.End().Verdict.Good() || !r.Answered() || r.Steps().endedTheWatch() {
		return nil
	}
	p, a := r.plan, &Aftermath{record: r, ended: ended, checked: map[string]checkHistory{}}
	changes := cmp.Or(r.Outcome().changes(), &report.Changes{})
	a.baseline = r.System().leftFailing().WithoutLateFailures(p.OpenWatches()...)
	a.harmless.Touched = r.System().touchedUnits()
	a.resume(earlier)
	for _, step := range p.Node.After {
		if step.Check != nil && !step.Acts() && !step.Unwatched() && (a.resumesCheck(step) || r.Steps().passedAtTheEnd(step)) {
			a.Checks = append(a.Checks, step)
		}
	}
	activatedAny := r.System().HasStarted() || len(r.Profiles().Switched()) > 0 || len(changes.Restarted) > 0
	if !activatedAny && !a.IsMarked() {
		return nil
	}
	return a
}

// endedTheWatch reports whether the node's last action has run, and has `watch = false`.
func (r Steps) endedTheWatch() bool {
	last, ok := r.job.LastAction()
	taken := find(r.Taken(), last.Name)
	return ok && last.Unwatched() && taken != nil && taken.Changed
}

// passedAtTheEnd reports whether a health check has passed, and no later step was meant to change that.
func (r Steps) passedAtTheEnd(step nodemap.Step) bool {
	taken := find(r.Taken(), step.Name)
	rechecked := slices.ContainsFunc(r.entries, func(e entry) bool { return e.event == StillPasses(step.Name) })
	return taken != nil && taken.State == steps.Holds && (rechecked || !r.MayBeTemporary(step))
}

// Reading is one attempt to read a watched host. Without a failure it has an answer for each of [Aftermath.Checks].
type Reading struct {
	At   time.Time
	Host host.Host
	// AllUnits is a second reading, if [Aftermath.NeedsAllUnits].
	AllUnits host.Host
	Answers  []steps.Answer
	Failure  *cause.Failure
}

// WatchRules say what the run expects of a watched host at present.
type WatchRules struct {
	// MustAnswer says that a stop rule relies on the host, so that losing contact is a failure.
	MustAnswer bool
	// IsCanary says that the rollout relies on the host as a canary, which has not passed if somebody rolls it back.
	IsCanary bool
	// OwnDeploys are the ids of all deploys of the run. Several nodes can share a machine.
	OwnDeploys []string
	// Handovers are those of the nodes that name this one in dependsOn.
	Handovers []Handover
}

// Health is what the readings so far say about a host. The zero value means that it is healthy.
type Health struct {
	// Trouble describes what is wrong, but doesn't count as a failure.
	Trouble message.Text
	// Pending says that more readings must show whether the trouble lasts, and Over that they would be useless.
	Pending, Over bool
	// Unread says that the trouble is a failed reading, and Locked that it is another run at work.
	Unread, Locked bool
	// Failed is the event to add to the record if the node has failed.
	Failed *FailedLate
}

// longestTrouble bounds the wait for a host whose symptoms keep changing. One crash is forgotten after five minutes at most.
const longestTrouble = 6 * time.Minute

// Assess takes the next reading.
func (a *Aftermath) Assess(now Reading, rules WatchRules) Health {
	health := a.assess(now, rules)
	if !health.Unread {
		a.unreadSince = time.Time{}
	}
	if !health.Pending {
		a.troubledSince = time.Time{}
		return health
	}
	a.troubledSince = cmp.Or(a.troubledSince, now.At)
	patience := a.record.job.Limits.Reconnect
	for _, step := range a.Checks {
		patience = max(patience, time.Duration(step.Within))
	}
	if now.At.Sub(a.troubledSince) >= patience+longestTrouble {
		return a.fail(FailedLate{}, verdict.Unknown, cause.LateSilence, message.Of("the host does not settle: ", health.Trouble), a.troubledSince)
	}
	return health
}

func (a *Aftermath) assess(now Reading, rules WatchRules) Health {
	if now.Failure != nil {
		return a.unread(now.At, now.Failure.Text, rules)
	}
	h, left := now.Host, a.record.Last()
	switch moved := h.Running != left.Running; {
	case a.lockedByOthers(h, rules):
		return a.assessOthersChange(now, rules, "another run has changed the host")
	case moved && h.Running == "":
		return a.unread(now.At, message.Of("it runs no system, as in the middle of a boot"), rules)
	case moved && h.BootID != left.BootID && h.Profile == left.Profile:
		return a.fail(FailedLate{Host: &h}, verdict.Rebooted, cause.LateReboot, message.Of("the host has rebooted into another system, "+h.Running), now.At)
	case moved:
		return a.assessOthersChange(now, rules, "somebody has switched the host to another system")
	case h.UnitsUnread != "":
		return a.unread(now.At, message.Of(message.Quoting("its units could not be listed", h.UnitsUnread)), rules)
	}
	if lost := secrets.LostSince(a.record.plan.Node, a.record.plan.PlacesSecrets(), left.SecretFacts, h.SecretFacts); len(lost) > 0 { // first, because that may be why units fail
		return a.fail(FailedLate{Host: &h}, verdict.Degraded, cause.LostSecrets, message.Of("the host has lost its secrets: "+report.Some(lost)), now.At)
	}
	if revived, _ := last[Revived](a.record); revived.Failure != nil {
		return a.fail(FailedLate{Host: &h}, verdict.Unknown, cause.LateSilence, revived.Failure.Text, now.At)
	}
	a.harmless.Add(h, a.record.System().blame())
	a.followChecks(now, rules.Handovers)
	health := a.assessServices(now)
	if health.Trouble == nil && health.Failed == nil {
		return a.assessDown(now)
	}
	return health
}

// lockedByOthers reports whether another run has taken the host's lock since the deploy.
func (a *Aftermath) lockedByOthers(h host.Host, rules WatchRules) bool {
	run := h.LastHold.Run
	return run != "" && run != a.record.Last().LastHold.Run && !slices.Contains(rules.OwnDeploys, run)
}

// NeedsHistory reports whether a reading must be repeated with the host's history, which tells a rollback from a deploy.
func (a *Aftermath) NeedsHistory(h host.Host, rules WatchRules) bool {
	return rules.IsCanary && (a.lockedByOthers(h, rules) || h.Running != a.record.Last().Running)
}

// assessOthersChange ends the watch with a note, unless the change is the rollback of a canary, or may turn out to be one.
func (a *Aftermath) assessOthersChange(now Reading, rules WatchRules, what string) Health {
	if rules.IsCanary && a.isRolledBack(now.Host) {
		return a.fail(FailedLate{Host: &now.Host}, verdict.Superseded, cause.LateRollback, message.Of("somebody else has rolled the canary back"), now.At)
	}
	if rules.IsCanary && now.Host.Hold != nil { // a rollback takes the lock and runs its steps before the history shows it
		a.lockedSince = cmp.Or(a.lockedSince, now.At)
		if now.At.Sub(a.lockedSince) < a.record.job.Limits.Reconnect {
			return Health{Pending: true, Locked: true, Trouble: message.Of("another run is changing the host")}
		}
	}
	return Health{Over: true, Trouble: message.Of("no longer watched, because " + what)}
}

// isRolledBack reports whether the host's system, or one of its profiles, has been rolled back from what the deploy left.
func (a *Aftermath) isRolledBack(h host.Host) bool {
	p := a.record.plan
	rollbackLeaves := func(ours string, changes []host.Change) bool {
		return slices.ContainsFunc(changes, func(c host.Change) bool {
			return c.Deploy == h.LastHold.Run && c.Purpose == host.ForRollback && c.System != ours
		})
	}
	for _, t := range p.Targets {
		if rollbackLeaves(t.Wanted, h.ProfileNamed(t.Name).Changes) {
			return true
		}
	}
	runsEarlier := h.Running == p.Host.Running && h.Running != a.record.Last().Running // other tools write no history
	return runsEarlier || rollbackLeaves(p.ToBoot(), h.Changes)
}

func (a *Aftermath) unread(at time.Time, why message.Text, rules WatchRules) Health {
	a.unreadSince = cmp.Or(a.unreadSince, at)
	lasted, limit := at.Sub(a.unreadSince), a.record.job.Limits.Reconnect
	why = why.FirstLine().Edit(func(line string) string { return strings.TrimSuffix(line, ".") })
	if rules.MustAnswer && lasted >= limit {
		reason := message.Of(fmt.Sprintf("the host could not be read for %v (--reconnect-timeout): ", limit), why)
		return a.fail(FailedLate{}, verdict.Unknown, cause.LateSilence, reason, a.unreadSince)
	}
	return Health{Trouble: message.Of("can't read the host any more: ", why), Unread: true, Pending: rules.MustAnswer || lasted < min(limit, verdict.Grace)}
}

func (a *Aftermath) assessServices(now Reading) Health {
	var troubles []string
	failed := a.record.System().blame().Failures(a.baseline, now.Host)
	if len(failed) > 0 {
		troubles = append(troubles, "failing since the deploy: "+strings.Join(failed, ", "))
	}
	if a.record.job.AcceptDegraded {
		failed = nil
	}
	if units, since := a.units.Update(now.At, verdict.UnitSymptoms(failed, now.Host)); len(units) > 0 {
		return a.fail(FailedLate{Host: &now.Host, units: units}, verdict.Degraded, cause.LateUnits, message.Of(verdict.FailedUnits(units)), since)
	}

	var symptoms []verdict.Symptom
	var failures message.List
	for i, step := range a.Checks {
		answer := now.Answers[i]
		if answer.Err != nil {
			answer = steps.Answer{Saw: answer.Err.Error()}
		}
		if !answer.Holds && a.checked[step.Name].excusedBy == "" {
			symptoms = append(symptoms, verdict.Symptom{Name: step.Name, Grace: max(verdict.Grace, time.Duration(step.Within))})
			failures = append(failures, message.Quoting(fmt.Sprintf("the check %q did not pass", step.Name), answer.Saw))
		}
	}
	trouble := message.Join("; ", append(message.Each(troubles...), failures.Notes()...)...)
	if checks, since := a.checks.Update(now.At, symptoms); len(checks) > 0 {
		return a.fail(FailedLate{Host: &now.Host, checks: checks}, verdict.AfterFailed, cause.LateCheck, trouble, since)
	}
	return Health{Trouble: trouble, Pending: len(failed)+len(symptoms) > 0}
}

func (a *Aftermath) fail(e FailedLate, v verdict.Verdict, kind cause.Kind, reason message.Text, since time.Time) Health {
	e.resumed = a.Earlier != nil
	e.after = since.Sub(a.ended)
	when := fmt.Sprintf("first seen %v after the deploy", e.after.Round(time.Second))
	switch {
	case len(e.units)+len(e.checks) == 0 && kind != cause.LostSecrets:
	case a.hasRebooted(*e.Host):
		when = "the host has rebooted since the deploy; " + when
	case a.Earlier != nil && a.Earlier.State == host.WatchFailed:
		when = "still failing since an earlier deploy of this system"
	case a.Earlier != nil:
		when = "the watch after an earlier deploy of this system had not finished"
	}
	separator := "\n" // the reason may end in a program's own words
	if len(e.units) > 0 {
		separator = "; "
	}
	e.decision = verdict.Decision{Verdict: v, Reason: message.Of(reason, separator+when), Units: e.units, Cause: cause.Cause{Kind: kind}}
	return Health{Over: true, Failed: &e}
}

// FailedLate overrules the good end of a deploy.
type FailedLate struct {
	// Host is the reading that shows the failure; nil if there is none.
	Host *host.Host

	decision      verdict.Decision
	units, checks []string
	resumed       bool
	after         time.Duration
}

func (e FailedLate) assess(r *Record) finding {
	f := finding{end: &e.decision}
	if e.Host != nil {
		seen := r.Last().UpdatedBy(*e.Host)
		if e.decision.Cause.Kind == cause.LateRollback { // which was read in full, and may have another default
			seen.Systems = e.Host.Systems
		}
		f.seen = &seen
	}
	return f
}

// Judge describes the failure, once the record has its [FailedLate].
func (a *Aftermath) Judge(call advice.Call) *report.LateFailure {
	e, _ := last[FailedLate](a.record)
	result := Judge(a.record, call)
	if step, ok := a.record.job.LastAction(); ok && e.decision.Cause.Kind == cause.LateSilence {
		result.Next += fmt.Sprintf(" If the step %q takes the host offline on purpose, give it `watch = false`.", step.Name)
	}
	return &report.LateFailure{
		Node: result.Node, Verdict: result.Verdict, AfterSeconds: e.after.Seconds(), Units: e.units, Checks: e.checks,
		Reason: result.Reason, Meaning: result.Meaning, Next: result.Next, Commands: result.Commands, To: result.To, Messages: result.Messages,
	}
}
