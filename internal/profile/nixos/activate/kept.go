package activate

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// RecordKept adds a change to the host's history that has activated nothing.
func RecordKept(ctx context.Context, conn Conn, change string) error {
	return conn.Run(ctx, remote.Script{Doing: "adding to the host's history", Text: keptScript(change)})
}

// ForgetLockOut removes the record of a deploy that the rollback timer has undone cleanly.
func ForgetLockOut(ctx context.Context, conn Conn, id string) error {
	return conn.Run(ctx, remote.Script{Doing: "removing the record of an old lock-out", Text: forgetScript(id)})
}

func keptScript(change string) string {
	return Scripts.Program("history.sh", shell.Vars{"change": change}).Call("record_change", "kept").String()
}

func forgetScript(id string) string {
	return Scripts.Program("forget.sh", shell.Vars{"id": id}).String()
}
