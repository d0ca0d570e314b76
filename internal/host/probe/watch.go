package probe

import (
	_ "embed"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed watch.sh
var watchScript string

// Watch is a script that reads what a host runs and which units have failed, some time after its deploy.
// Services in a crash loop count as failed.
func Watch() string {
	return Functions + UnitFunctions + shell.WithoutComments(watchScript) + Identify
}
