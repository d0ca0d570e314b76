package vault

import "golang.org/x/sys/unix"

// guard protects the memory of this process. Call it before it reads secrets.
func guard() {
	withoutCores()
	dumpable(0)
}

// withoutCores keeps core dumps of this process empty, and those of the programs that it starts from now on.
func withoutCores() {
	var limit unix.Rlimit
	if unix.Getrlimit(unix.RLIMIT_CORE, &limit) == nil {
		limit.Cur = 0
		_ = unix.Setrlimit(unix.RLIMIT_CORE, &limit)
	}
}
