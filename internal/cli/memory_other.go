//go:build !linux

package cli

// needsRAMDisk says that [memoryDirs] are on a disk: macOS has no file system in memory that is always there.
const needsRAMDisk = true

// memoryDirs are the folders in which a RAM disk can be mounted.
func memoryDirs(getenv func(string) string) []string { return []string{getenv("TMPDIR"), "/tmp"} }
