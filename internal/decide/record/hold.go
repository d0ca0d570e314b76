package record

import (
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the events between two deploys of one host.

// Held says that the deploy has asked for the hold, and was not refused.
type Held struct{}

func (Held) update(k *job.Known) { k.Holds = true }

func (Held) assess(r *Record) (f finding) {
	switch p := r.plan; {
	case !p.Lock.TakesOver:
	case p.Orphaned:
		f.note("took over the lock from " + p.Host.Hold.String() + ", whose process has exited")
	default:
		f.note("took over the lock from " + p.Host.Hold.String())
	}
	return f
}

// Preceded says that a phase has done nothing, because another deploy has taken the host since the probe.
type Preceded struct{}

func (Preceded) update(k *job.Known)    { k.Preceded = true }
func (Preceded) assess(*Record) finding { return finding{} }

// sincePreceded are the entries that count for what the deploy has done. Before those it had changed nothing.
func (r *Record) sincePreceded() []entry {
	for i, e := range slices.Backward(r.entries) {
		if is[Preceded](e) {
			return r.entries[i:]
		}
	}
	return r.entries
}

// Waited ends the wait for another deploy. In vain, that one is still at work.
type Waited struct {
	Time   time.Duration
	For    string
	InVain bool
}

func (e Waited) assess(r *Record) (f finding) {
	text := fmt.Sprintf("waited %v for %s", e.Time, e.For)
	if !e.InVain {
		return Note(text).assess(r)
	}
	if f = ends(verdict.Locked, text); r.plan.Host.Hold != nil && !r.plan.Lock.TakesOver {
		f.note("to wait longer, raise --lock-attempts; rollback --force-unlock does not wait")
	}
	return f
}

// Ousted says that a deploy which did not end well has lost its hold. Whatever it has seen may be the other one's doing, and
// no advice or cleanup of ours may get in that one's way.
type Ousted struct {
	Host    host.Host
	Failure *cause.Failure
}

func (e Ousted) assess(r *Record) finding {
	by := "another deploy"
	if e.Host.Hold != nil {
		by = e.Host.Hold.String()
	} else if isTakenBack(r.plan.Host, e.Host) {
		by = "the guard of an earlier deploy"
	}
	f := ends(verdict.Superseded, by+" has taken over the host's lock, so this deploy stopped without changing or undoing anything more")
	if f.quote(r.End().Reason.After("this deploy's own result was: ")); e.Failure == nil {
		f.seen = &e.Host
	}
	return f
}
