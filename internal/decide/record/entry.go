package record

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/colleagues"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the events on the way into a host, for every verb, and those that bring the closure there.

// Failed is an error before anything was changed on the host.
type Failed struct{ Failure *cause.Failure }

var byClass = map[cause.Class]verdict.Verdict{
	cause.NoContact: verdict.Unreachable, cause.Offline: verdict.Skipped,
	cause.KeyRefused: verdict.HostKeyRefused, cause.LoginRefused: verdict.LoginRefused, cause.NotRoot: verdict.ElevationRefused,
	cause.BadAnswer: verdict.Unusable, cause.OtherMachine: verdict.WrongHost,
	cause.NotPinned: verdict.Unpinned, cause.NotAsPlanned: verdict.Stale, cause.Forbidden: verdict.Refused,
}

func (e Failed) assess(r *Record) (f finding) {
	switch why := e.Failure; {
	case why == nil:
	case why.Interrupted && r.Outcome().touched():
		f = ends(verdict.NotStarted, "interrupted before the activation")
	case why.Interrupted:
		f = ends(verdict.NotStarted, "interrupted before the host was changed")
	default:
		f = ends(byClass[why.Class], why.Text)
		if f.end.Cause = why.Cause; why.Unanswered {
			f.end.Cause.Kind = cause.LoginHangs
		}
	}
	return f
}

// Connected is a try to connect.
type Connected struct {
	// System is what the wanted system says about itself, if the deployer has read it.
	System  host.System
	Detail  string
	Notes   []string
	Failure *cause.Failure
}

func (e Connected) update(k *job.Known) { k.System = e.System }

func (e Connected) assess(r *Record) finding {
	return finding{detail: e.Detail, notes: message.Each(e.Notes...), end: r.Would(Failed{e.Failure})}
}

// Probed is a probe. A host that is not the node's own has an answer and a failure.
type Probed struct {
	Host    *host.Host
	At      time.Time
	Failure *cause.Failure
	// Orphaned and Nested are those of [lock.Tenure].
	Orphaned, Nested bool
}

func (e Probed) update(k *job.Known) {
	if e.Host != nil {
		k.Host, k.At, k.Orphaned, k.Preceded = *e.Host, e.At, e.Orphaned, false
		k.Nested, k.FirstProbe = e.Nested, cmp.Or(k.FirstProbe, e.Host)
	}
}

func (e Probed) assess(r *Record) finding { return Failed{e.Failure}.assess(r) }

// Traced is what the deployer has found out about the systems that the deploy replaces.
type Traced map[string]colleagues.Lineage

func (e Traced) update(k *job.Known)  { k.Lineage = e }
func (Traced) assess(*Record) finding { return finding{} }

// Claimed says whether the machine that answered is the node's, after a comparison with the other nodes of the run.
type Claimed struct {
	// Refusal is why it is another one's; empty if it isn't.
	Refusal string
	Notes   []string
}

func (e Claimed) assess(*Record) (f finding) {
	if e.Refusal != "" {
		f = ends(verdict.WrongHost, e.Refusal)
	}
	f.notes = message.Each(e.Notes...)
	return f
}

// Admitted says that the node's turn has come, so that the plan counts. A deploy first waits for another one; a Visit doesn't.
type Admitted struct{ Visit bool }

func (e Admitted) assess(r *Record) finding {
	p := r.plan
	if p.Takes(job.Wait) && !e.Visit {
		return finding{detail: "another deploy is in progress"}
	}
	f := finding{end: p.End, marks: admitted, detail: p.Detail, notes: p.Notes}
	if p.IsUpToDate && p.Goal != job.GoalSecrets && (p.End == nil || p.End.Verdict.Good()) {
		f.seen = &p.Host
	}
	return f
}

// Copied is the copy of the closure, or of the derivation's if the host builds.
type Copied struct {
	Detail  string
	Notes   []string
	Sent    *report.Copied
	Failure *cause.Failure
}

func (e Copied) assess(r *Record) (f finding) {
	switch why := e.Failure; {
	case why == nil:
		f.detail = e.Detail
	case why.Interrupted:
		f = ends(verdict.NotStarted, "interrupted during the copy"+r.Outcome().unchanged())
	case why.Class == cause.OtherMachine:
		f = ends(verdict.WrongHost, why.Text)
	case why.Class == cause.NotRoot:
		f = ends(verdict.ElevationRefused, why.Text)
		f.end.Cause = why.Cause
	default:
		f = ends(verdict.CopyFailed, why.Text)
		f.end.Cause = why.Cause
	}
	f.notes = message.Each(e.Notes...)
	return f
}

// Built is the build on the host, and what the system says about itself there.
type Built struct {
	Detail  string
	System  host.System
	Failure *cause.Failure
}

func (e Built) update(k *job.Known) {
	if e.Failure == nil {
		k.System = e.System
	}
}

func (e Built) assess(r *Record) (f finding) {
	switch why := e.Failure; {
	case why == nil:
		f.end = r.plan.End
		if f.end == nil {
			f.detail = e.Detail
			// The system may rename the host, or rule out a trial boot.
			said := r.Notes().Whole()
			f.notes = slices.DeleteFunc(slices.Clone(r.plan.Notes), func(note message.Text) bool { return slices.Contains(said, note.Whole()) })
		}
		return f
	case why.Interrupted:
		return ends(verdict.NotStarted, "interrupted during the build on the host; the host was not changed")
	case why.Class == cause.OtherMachine || why.Class == cause.Forbidden:
		return Failed{why}.assess(r)
	case why.Connection:
		return ends(verdict.CopyFailed, "the connection was lost during the build on the host: ", why.Text)
	}
	return ends(verdict.BuildFailed, e.Failure.Text)
}

// Collected says that a run on the host did not start, because the host has lost the closure since its probe.
type Collected struct{}

func (Collected) update(k *job.Known)    { k.Host.Valid = false }
func (Collected) assess(*Record) finding { return finding{} }

// SuppliesAgain reports whether a host that has lost the closure gets it again. It does once. In a rollback the host has
// named the system, so a copy would give it whatever it likes of the deployer's store.
func (r *Record) SuppliesAgain() bool { return r.job.Policy.Supplies && !happened[Collected](r) }
