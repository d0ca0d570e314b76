package activate

import (
	"context"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// AwaitRollback waits as the login user until the run's rollback timer has ended. It fails unless the host then runs its old system.
func AwaitRollback(ctx context.Context, conn Conn, r Run) error {
	limit := r.RescueTime() + r.Settle + backPatience
	return conn.Run(ctx, remote.Script{Doing: "waiting for the rollback", Text: rolledBackScript(r, limit), AsLogin: true, Timeout: limit + r.silence()})
}

func rolledBackScript(r Run, limit time.Duration) string {
	return Scripts.Program("guard/rolledback.sh", shell.Vars{"unit": r.backUnit(), "old": r.Old, "limit": wholeSeconds(limit)}).String()
}
