package deploy

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Visit is a worker for the verbs that change nothing on the host: status, generations, facts and exec. Planner is one for plan.
type (
	Visit   struct{ *Worker }
	Planner struct{ *Worker }
)

func (w *Worker) Visit() Visit     { return Visit{w} }
func (w *Worker) Planner() Planner { return Planner{w} }

// visit enters the host for a verb that changes nothing there, and has ask find out more, unless the node has ended. It
// returns when it ended, and how long it took.
func (w Visit) visit(ctx context.Context, ask func()) (time.Time, float64) {
	began := time.Now()
	defer w.Session.Close()
	if w.mayEnter() {
		w.Ahead(ctx)
		w.contain(func() {
			w.admit(false) // which node has a machine is known when all hosts have answered
			ask()
		})
	}
	return time.Now(), time.Since(began).Seconds()
}

// mayEnter reports whether the node has not ended, or has ended only in an approach, which [Worker.Ahead] may repeat.
func (w *Worker) mayEnter() bool { return w.Record.End() == nil || w.entry.approached }

// claimLate is [Worker.Claim] when all visits have ended, for a node that has not ended. It adds to the notes.
func (w Visit) claimLate(notes *[]string) bool {
	known := len(w.Record.Notes())
	owns := w.Claim()
	*notes = append(*notes, w.Record.Notes()[known:].Whole()...)
	return owns
}

// outcome is how a visit has ended; empty if it went well.
func (w Visit) outcome() (verdict.Verdict, message.Text) {
	if end := w.Record.End(); end != nil {
		return end.Verdict, advice.Reason(*end)
	}
	return "", nil
}

// wholeOutcome is [Visit.outcome] for the records that no public format shows.
func (w Visit) wholeOutcome() (verdict.Verdict, string) {
	v, reason := w.outcome()
	return v, reason.Whole()
}

// needsRootOnNixOS is [Visit.needsRoot], except that a visit of profiles alone goes on as any user.
func (w Visit) needsRootOnNixOS(because string) bool {
	return w.Record.End() == nil && (w.system == nil || w.needsRoot(because))
}

// needsRoot reports whether the visit goes on, which it does only as root.
func (w Visit) needsRoot(because string) bool {
	if uid := w.Record.Plan().Host.UID; w.Record.End() == nil && uid != 0 {
		why := fmt.Sprintf("%s the login user has uid %d, so pass --sudo or set `elevate` for the node", because, uid)
		w.Record.Add(record.Failed{Failure: cmp.Or(w.Session.RootRefusal(), &cause.Failure{Class: cause.NotRoot, Text: message.Of(why)})})
	}
	return w.Record.End() == nil
}
