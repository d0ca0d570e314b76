package activate

import (
	"context"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// ClaimCopies does for a reboot what the start of a run does for [Run.Copies].
func ClaimCopies(ctx context.Context, conn Conn, modules []string) error {
	return conn.Run(ctx, remote.Script{Doing: "checking the copied data", Text: claimScript(modules), Timeout: 3 * time.Minute})
}

func claimScript(modules []string) string {
	return Scripts.Program("claim.sh", shell.Vars{"copies": strings.Join(modules, " ")}).String()
}
