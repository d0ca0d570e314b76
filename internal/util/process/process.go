// Package process names this process, so that a later one can prove that it has ended.
package process

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// scope stands for the processes that share their ids with this one and have its user; empty if that is unknown. Not the
// names of user and machine, because CI jobs in containers or clones share those.
var scope = sync.OnceValue(func() string {
	table := processTable()
	if table == "" {
		return ""
	}
	return fmt.Sprintf("%.12x", sha256.Sum256(fmt.Append(nil, table, " ", os.Getuid())))
})

// Name is that of this process.
func Name() string { return scope() + ":" + strconv.Itoa(os.Getpid()) }

// Ended reports whether the process of that name is known to be gone. Of one on another machine, in another container or
// from before a reboot nothing is known.
func Ended(name string) bool {
	theirs, id, _ := strings.Cut(name, ":")
	pid, err := strconv.ParseInt(id, 10, 32)
	return theirs != "" && theirs == scope() && err == nil && pid > 0 && errors.Is(syscall.Kill(int(pid), 0), syscall.ESRCH)
}
