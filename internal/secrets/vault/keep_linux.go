package vault

import "golang.org/x/sys/unix"

// dumpable(0) keeps other processes of the same user from reading this one's memory, and the kernel from passing it to a
// program that keeps core dumps, which doesn't ask for the limit. Programs that are started are not affected.
func dumpable(value uintptr) { _ = unix.Prctl(unix.PR_SET_DUMPABLE, value, 0, 0, 0) }
