package record

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// UndoMayHaveCuredLogin reports whether the cleanup has undone steps or restored secrets since the test login that has failed last.
func (r Outcome) UndoMayHaveCuredLogin() bool {
	if r.End().Verdict != verdict.NoLogin {
		return false
	}
	for _, e := range slices.Backward(r.entries) {
		switch {
		case is[LoggedIn](e), is[Over](e):
			return false
		case is[Undone](e), is[SecretsRestored](e):
			return true
		}
	}
	return false
}

// LoggedInAfterUndo is the test login that [Outcome.UndoMayHaveCuredLogin] calls for. The host runs its old system by then.
type LoggedInAfterUndo struct{ Failure *cause.Failure }

func (e LoggedInAfterUndo) assess(r *Record) finding {
	if e.Failure != nil {
		return finding{}
	}
	end, undone := *r.End(), "the old secrets were restored"
	end.Verdict, end.Cause = verdict.WentBack, cause.Cause{Kind: cause.LockOutSentBack}
	if lastOrZero[Activated](r).Return != nil {
		end.Verdict = verdict.RolledBack
	}
	if len(r.Steps().Undone()) > 0 {
		end.Cause.Kind, undone = cause.StepsUndone, "the steps were undone"
	}
	end.Reason = message.Of("new logins failed until "+undone+"\n", end.Reason)
	return finding{end: &end}
}
