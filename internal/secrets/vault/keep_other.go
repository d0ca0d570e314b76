//go:build !linux

package vault

func dumpable(uintptr) {}
