// Package standin has the shell functions by which scripts run on a Mac, and for a user who isn't root.
//
// What POSIX can say, a script says in POSIX. For the rest, Linux has GNU's coreutils and util-linux, and a Mac has Perl,
// which reaches the same system calls. Each text stands alone, so that a script carries only those that it needs.
package standin

import (
	"embed"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

var (
	//go:embed timeout.sh
	timeout string
	//go:embed accounts.sh
	accounts string
	//go:embed files.sh
	files string
	//go:embed state.sh
	state string
)

var (
	// Timeout defines timeout where it is missing, and exec_timeout.
	Timeout = shell.WithoutComments(timeout)
	// Accounts defines getent where it is missing.
	Accounts = shell.WithoutComments(accounts)
	// Files defines on_linux, and stat and sha256sum where that fails.
	Files = shell.WithoutComments(files)
	// State defines is_root and find_state.
	State = shell.WithoutComments(state)
)

//go:embed *.sh
var scriptFiles embed.FS

// Scripts has these functions for scripts that name them in their headers.
var Scripts = shell.NewLibrary("util/standin", scriptFiles)
