package vault

import "golang.org/x/sys/unix"

// guard protects the memory of this process before it reads secrets. Call the returned function when they are read:
// until then, password managers can look at the program that has started them.
func guard() (read func()) {
	withoutCores()
	dumpable(1)
	return func() { dumpable(0) }
}

// withoutCores keeps core dumps of this process empty, and those of the programs that it starts from now on.
func withoutCores() {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_CORE, &limit) == nil {
		limit.Cur = 0
		_ = unix.Setrlimit(unix.RLIMIT_CORE, &limit)
	}
}
