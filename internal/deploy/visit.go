package deploy

import (
	"context"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/record"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// visit enters the host for a verb that changes nothing there, and has ask find out more, unless the node has ended. It
// returns when it ended, and how long it took.
func (w *Worker) visit(ctx context.Context, ask func()) (time.Time, float64) {
	began := time.Now()
	defer w.Session.Close()
	if w.End() == nil {
		w.Ahead(ctx)
		w.contain(func() {
			w.admit(false) // which node has a machine is known when all hosts have answered
			ask()
		})
	}
	return time.Now(), time.Since(began).Seconds()
}

// claimLate is [Worker.Claim] when all visits have ended, for a node that has not ended. It adds to the notes.
func (w *Worker) claimLate(notes *[]string) bool {
	known := len(w.Notes())
	owns := w.Claim()
	*notes = append(*notes, w.Notes()[known:]...)
	return owns
}

// outcome is how a visit has ended; empty if it went well.
func (w *Worker) outcome() (verdict.Verdict, string) {
	if end := w.End(); end != nil {
		return end.Verdict, end.Reason
	}
	return "", ""
}

// needsRoot reports whether the visit goes on, which it does only as root.
func (w *Worker) needsRoot(because string) bool {
	if uid := w.Plan().Host.UID; w.End() == nil && uid != 0 {
		why := fmt.Sprintf("%s the login user has uid %d, so pass --sudo or set `elevate` for the node", because, uid)
		w.Add(record.Failed{Failure: &cause.Failure{Class: cause.NotRoot, Text: why}})
	}
	return w.End() == nil
}
