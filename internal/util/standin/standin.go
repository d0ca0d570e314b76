// Package standin has the shell functions by which scripts run on a Mac, and for a user who isn't root.
//
// What POSIX can say, a script says in POSIX. For the rest, Linux has GNU's coreutils and util-linux, and a Mac has Perl,
// which reaches the same system calls. Each text stands alone, so that a script carries only those that it needs.
package standin

import (
	"embed"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed timeout.sh
var timeout string

// Timeout defines timeout where it is missing, and exec_timeout.
var Timeout = shell.WithoutComments(timeout)

//go:embed *.sh
var scriptFiles embed.FS

// Scripts has these functions for scripts that name them in their headers.
var Scripts = shell.NewLibrary("util/standin", scriptFiles)
