package local

import (
	"context"
	"os"
	"runtime"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// macLimit bounds the two programs that identify a Mac.
const macLimit = 30 * time.Second

// readMac reports whether this machine is a Mac, and its local host name; that is empty if it can't be read. It asks
// uname, as the scripts on hosts do, and then scutil, as darwin-rebuild does.
var readMac = sync.OnceValues(func() (isMac bool, name string) {
	ctx, cancel := context.WithTimeout(context.Background(), macLimit)
	defer cancel()
	shell := child.Local{Env: []string{"PATH=" + os.Getenv("PATH") + ":/usr/bin:/usr/sbin"}}
	ask := func(program string, args ...string) string {
		result, err := shell.Run(ctx, child.Command{Name: program, Args: args})
		if err != nil {
			return ""
		}
		return strings.TrimSpace(string(result.Stdout))
	}
	if runtime.GOOS != "darwin" && ask("uname", "-s") != "Darwin" {
		return false, ""
	}
	return true, ask("scutil", "--get", "LocalHostName")
})
