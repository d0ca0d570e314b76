// Package process names this process, so that a later one can prove that it has ended, and a child can recognise it.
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
	pid, ok := localID(name)
	return ok && errors.Is(syscall.Kill(pid, 0), syscall.ESRCH)
}

// maxAncestors bounds the walk up the process tree, which can change while it is read.
const maxAncestors = 256

// IsAncestor reports whether the process of that name has started this one, directly or through other programs.
func IsAncestor(name string) bool {
	pid, ok := localID(name)
	if !ok {
		return false
	}
	ancestor := os.Getppid()
	for range maxAncestors {
		if ancestor == pid || ancestor <= 1 {
			break
		}
		ancestor = parentOf(ancestor)
	}
	return ancestor == pid
}

// localID returns the process id in a name, if that name was made in this scope.
func localID(name string) (pid int, ok bool) {
	theirs, id, _ := strings.Cut(name, ":")
	n, err := strconv.ParseInt(id, 10, 32)
	return int(n), theirs != "" && theirs == scope() && err == nil && n > 0
}
