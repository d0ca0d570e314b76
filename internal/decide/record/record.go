// Package record has what has happened in the deploy of one node, and judges it. It is pure.
//
// A phase acts and adds events: what it did, and what the host answered. It makes no verdict. The method assess beside each
// event says what the event means after those before it, and [Judge] makes the result of all that.
package record

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Event is something that has happened. Readings of the host are events, too.
type Event interface {
	assess(*Record) finding
}

// news is an event that calls for a new plan.
type news interface {
	update(*job.Known)
}

// finding is what an event means.
type finding struct {
	// secondStarts are the units whose failure in an activation is judged after the restarts.
	secondStarts []string
	// doubtsRollback says that the old system is not known to work, and provesRollback that such restarts have made it work.
	doubtsRollback, provesRollback bool
	// detail is for the record of the phase, and notes are for that and the result.
	detail string
	notes  message.Notes
	// end, if not nil, ends the deploy. It overrules an earlier one, because it rests on more.
	end *verdict.Decision
	// alarm stands in front of the result's reason: something is left that the operator must repair.
	alarm message.Text
	// seen is the host, if the event has read it after a write.
	seen  *host.Host
	marks mark
	// accepted are units whose failure the operator lets pass.
	accepted []string
}

// mark is a fact that later events ask for.
type mark int

const (
	admitted        mark = 1 << iota // the plan counts for this host
	wroteFiles                       // a phase has begun that may change files
	wroteSystem                      // or what the host runs or boots
	activated                        // an activation has ended well
	failedLate                       // units failed while the boot entry was made, or may have
	maintained                       // the boot loader was installed anew, or generations were removed
	reviewed                         // the host has worked after the steps
	harmed                           // or it has not
	profileTouched                   // the activation of a profile may have begun
	secretsWritten                   // secrets may have changed on the host
	secretsProven                    // all are as wanted, and the units work that use changed ones
	secretsAsBefore                  // the host has just those again that the probe found
	secretsLost                      // the old ones could not be brought back
)

type entry struct {
	event Event
	phase job.Phase
	finding
}

// Record is the history of one node's deploy. It only grows.
type Record struct {
	job     job.Job
	plan    *job.Plan
	entries []entry
}

// The record itself only knows the order of events. These views answer what the events mean for one subject each.
type (
	// Steps is about the steps that were taken, are unfinished or must be undone.
	Steps struct{ *Record }
	// Secrets is about the secrets that were placed or must be restored.
	Secrets struct{ *Record }
	// System is about the NixOS system and its units.
	System struct{ *Record }
	// Profiles is about the other profiles.
	Profiles struct{ *Record }
	// Outcome is about how the deploy has ended, and whether it rolls back.
	Outcome struct{ *Record }
)

func (r *Record) Steps() Steps       { return Steps{r} }
func (r *Record) Secrets() Secrets   { return Secrets{r} }
func (r *Record) System() System     { return System{r} }
func (r *Record) Profiles() Profiles { return Profiles{r} }
func (r *Record) Outcome() Outcome   { return Outcome{r} }

// New begins the record of a job.
func New(j job.Job) *Record { return &Record{job: j, plan: job.Begin(j)} }

// Restart begins the record of another job, for a host that has turned out to need that. Nothing may have been written.
func (r *Record) Restart(j job.Job) { r.job, r.plan = j, job.Begin(j) }

// Add appends an event, and reports whether that event lets the deploy go on.
func (r *Record) Add(e Event) bool {
	if n, ok := e.(news); ok {
		known := r.plan.Known
		if n.update(&known); !known.At.IsZero() {
			r.plan = job.Decide(r.job, known)
		} else {
			r.plan = job.Begin(r.job)
			r.plan.Known = known
		}
	}
	added := entry{event: e, phase: r.Phase(), finding: e.assess(r)}
	added.notes = r.withoutAccepted(added.notes)
	if began, ok := e.(Began); ok {
		added.phase = began.Phase
	}
	r.entries = append(r.entries, added)
	return added.end == nil
}

// Would says how an event would end the deploy, without adding it; nil if it would not.
func (r *Record) Would(e Event) *verdict.Decision { return e.assess(r).end }

// Len is the number of events.
func (r *Record) Len() int { return len(r.entries) }

// Plan is the one for all that is known now.
func (r *Record) Plan() *job.Plan { return r.plan }

// Phase is the one that began last.
func (r *Record) Phase() job.Phase {
	if len(r.entries) == 0 {
		return job.Phase{}
	}
	return r.entries[len(r.entries)-1].phase
}

// End is what has ended the deploy; nil while it goes on. A new try to enter the host begins anew.
func (r *Record) End() *verdict.Decision {
	for _, e := range slices.Backward(r.entries) {
		if e.end != nil || is[Connected](e) || is[Probed](e) {
			return e.end
		}
	}
	return nil
}

// Next is the first phase of the plan that is still to take, or [job.Done].
func (r *Record) Next() job.Phase {
	if r.End() != nil {
		return job.Done
	}
	for _, p := range r.plan.Phases {
		switch {
		case r.took(p), r.System().skipsRestart(p):
		case p.Name == report.Review && !r.Steps().reviewDue():
		case p == job.Tidy && len(r.plan.Cleanup.Surplus(r.Last().Generation)) == 0:
		default:
			return p
		}
	}
	return job.Done
}

// took reports whether a phase has begun, and still counts. A host can collect garbage at any time, and with it the system.
func (r *Record) took(p job.Phase) bool {
	supplies, missing := p == job.Copy || p == job.Build, false
	brings := job.Copy
	if r.job.BuildsOnHost { // until the build, a probe that doesn't find the system says nothing against the copy
		brings = job.Build
	}
	for _, e := range slices.Backward(r.entries) {
		probed, _ := e.event.(Probed)
		switch {
		case is[Held](e): // it can follow a phase that has done nothing
		case is[Collected](e) && (supplies || e.phase == p), missing && e.phase == brings:
			return false
		case supplies && probed.Host != nil && !probed.Host.Valid:
			missing = true
		case p == job.Wait, is[Preceded](e) && job.Probe.Precedes(p) && !supplies: // the plan has a wait only while one is due
			return false
		case e.phase == p:
			return true
		}
	}
	return false
}

// Answered reports whether the host has answered a probe.
func (r *Record) Answered() bool { return !r.plan.At.IsZero() }

// Last is the last reading of the host.
func (r *Record) Last() host.Host {
	for _, e := range slices.Backward(r.entries) {
		if e.seen != nil {
			return *e.seen
		}
		if probed, _ := e.event.(Probed); probed.Host != nil {
			break
		}
	}
	return r.plan.Host
}

// seenAfter reports whether the last reading shows what the deploy has made of the host.
func (r *Record) seenAfter() bool {
	return slices.ContainsFunc(r.entries, func(e entry) bool { return e.seen != nil })
}

// Written is the point of no return that the phases have passed. It decides whether an old probe is repeated; see [Began].
func (r *Record) Written() job.Writes {
	switch {
	case slices.ContainsFunc(r.sincePreceded(), func(e entry) bool { return e.marks&wroteSystem != 0 }):
		return job.System
	case r.has(wroteFiles):
		return job.Files
	}
	return job.Nothing
}

// Notes are those of all events.
func (r *Record) Notes() message.Notes {
	var all message.Notes
	for _, e := range r.entries {
		all = append(all, e.notes...)
		if e.doubtsRollback && !r.System().isRollbackRepaired() {
			all = all.Add("the old system is not known to work either, so deploying it will activate it again")
		}
	}
	return all
}

// until is the record as it was before the entry at this place.
func (r *Record) until(place int) *Record {
	return &Record{job: r.job, plan: r.plan, entries: r.entries[:place:place]}
}

// at is the place of the last entry with a mark; -1 without one.
func (r *Record) at(m mark) int {
	for i, e := range slices.Backward(r.entries) {
		if e.marks&m != 0 {
			return i
		}
	}
	return -1
}

func (r *Record) has(m mark) bool { return r.at(m) >= 0 }

// last returns the last event of a type.
func last[E Event](r *Record) (e E, ok bool) {
	for i := len(r.entries) - 1; i >= 0 && !ok; i-- {
		e, ok = r.entries[i].event.(E)
	}
	return e, ok
}

// lastOrZero is [last] for callers to whom a missing event is an empty one.
func lastOrZero[E Event](r *Record) E {
	e, _ := last[E](r)
	return e
}

func is[E Event](e entry) bool {
	_, ok := e.event.(E)
	return ok
}

func happened[E Event](r *Record) bool { return slices.ContainsFunc(r.entries, is[E]) }

// ends is the finding of an event that ends the deploy.
func ends(v verdict.Verdict, reason ...any) finding {
	return finding{end: new(v.Because(reason...))}
}

func (f finding) because(kind cause.Kind) finding {
	f.end.Cause.Kind = kind
	return f
}

// note adds those of our own sentences that are not empty.
func (f *finding) note(texts ...string) { f.notes = f.notes.Add(texts...) }

// quote adds a note that may have another program's words; see [message.Of].
func (f *finding) quote(parts ...any) {
	if text := message.Of(parts...); text != nil {
		f.notes = append(f.notes, text)
	}
}

func prefixed(by, text string) string {
	if text == "" {
		return ""
	}
	return by + text
}

// times ends a sentence about something that happened n times.
func times(n int) string {
	if n == 1 {
		return ""
	}
	return fmt.Sprintf(", %d times", n)
}
