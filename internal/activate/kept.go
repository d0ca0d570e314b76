package activate

import (
	"context"
	"io"

	"github.com/deploy-ssh/deploy-ssh/internal/guard"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// RecordKept adds a change to the host's history that has activated nothing.
func RecordKept(ctx context.Context, conn Conn, change string) error {
	return conn.Run(ctx, remote.Script{Doing: "adding to the host's history", Text: keptScript(change)})
}

// ForgetLockOut removes the record of a deploy that the rollback timer has undone cleanly.
func ForgetLockOut(ctx context.Context, conn Conn, id string) error {
	return conn.Run(ctx, remote.Script{Doing: "removing the record of an old lock-out", Text: guard.ForgetScript(id)})
}

// LeaveUpgrade lets the host finish an activation by itself, with the Boot run entry, unless that may have locked people out.
func LeaveUpgrade(ctx context.Context, conn Conn, test, entry Run) error {
	return conn.Run(ctx, remote.Script{Doing: "telling the host to keep the upgrade", Text: upgradeOf(test, entry).LeaveScript(), Output: io.Discard})
}

func upgradeOf(test, entry Run) guard.Upgrade {
	return guard.Upgrade{
		ID: test.ID, Old: test.Running, New: test.Toplevel, User: test.User, Settle: test.Settle,
		IsFresh: test.FreshBaseline, IsRollback: test.Rollback, EntryScript: startScript(entry, false),
	}
}

func keptScript(change string) string {
	return Scripts.Program("history.sh", shell.Vars{"change": change}).Call("record_change", "kept").String()
}
