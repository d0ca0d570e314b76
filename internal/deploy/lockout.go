package deploy

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// LockOut is a host that accepts no new login, while the deploy's own connection is still open.
type LockOut struct {
	Result  report.Result
	Session *session.Session
}

// IsLastWayIn reports whether a finished deploy's connection is open to a host that has refused its test login.
func (w *Worker) IsLastWayIn() bool {
	end := w.Record.End()
	return end != nil && end.Verdict == verdict.NoLogin && !w.Record.Plan().Here && w.Session.Alive()
}

// OfferShell lets a person use such a connection before it is closed. That can take any time, so the stop rules must not wait for it.
func (w *Worker) OfferShell(ctx context.Context) {
	if w.tools.OfferShell != nil {
		w.tools.OfferShell(ctx, LockOut{Result: w.judge(w.tools.Call), Session: w.Session})
	}
}

// loginAfterUndos tries one more login, so that nobody is sent to the console of a host that the cleanup has repaired.
func (w *Worker) loginAfterUndos(ctx context.Context) {
	if !w.Record.Outcome().UndoMayHaveCuredLogin() {
		return
	}
	login := w.Login
	if w.system != nil {
		login = w.system.TestLoginAfterFailures
	}
	w.Log.Meter(w.Record.Phase().Name, "trying another test login")
	w.Record.Add(record.LoggedInAfterUndo{Failure: login(ctx)})
}
