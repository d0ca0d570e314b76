package vault

import (
	"sync"

	"golang.org/x/sys/unix"
)

// guard protects the memory of this process. Call it before it reads secrets.
func guard() {
	withoutCores()
	dumpable(0)
}

// shown counts the callers of [showToChildren] that are not done.
var shown struct {
	sync.Mutex
	to int
}

// showToChildren lifts the guard of the memory until done is called: password managers look at the program that has started them.
func showToChildren() (done func()) {
	change := func(by int) {
		shown.Lock()
		defer shown.Unlock()
		if shown.to += by; shown.to > 0 {
			dumpable(1)
		} else {
			dumpable(0)
		}
	}
	change(1)
	return func() { change(-1) }
}

// withoutCores keeps core dumps of this process empty, and those of the programs that it starts from now on.
func withoutCores() {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_CORE, &limit) == nil {
		limit.Cur = 0
		_ = unix.Setrlimit(unix.RLIMIT_CORE, &limit)
	}
}
