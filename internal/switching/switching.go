// Package switching has the scripts that start a transient unit on a host, and that call, repair and stop
// switch-to-configuration. A deploy's activation and the guard's rollback both use them. activate/README.md gives their reasons.
package switching

import (
	"embed"

	"github.com/deploy-ssh/deploy-ssh/internal/loginpath"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed *.sh
var files embed.FS

// Scripts has this package's scripts.
var Scripts = shell.NewLibrary("switching", files, loginpath.Scripts)

// EndProgram is what systemd runs after each of our units, to record how it has ended.
func EndProgram() shell.Program { return Scripts.Program("end.sh", nil) }
