package activate

import (
	"context"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// AwaitRollback waits as the login user until the run's rollback timer has ended. It fails unless the host then runs its old system.
func AwaitRollback(ctx context.Context, conn Conn, r Run) error {
	limit := r.RescueTime() + r.Settle + backPatience
	return conn.Run(ctx, remote.Script{Doing: "waiting for the rollback", Text: r.guard().RolledBackScript(limit), AsLogin: true, Timeout: limit + r.silence()})
}
