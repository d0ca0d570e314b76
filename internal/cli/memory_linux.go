package cli

import (
	"fmt"
	"os"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// needsRAMDisk says that [memoryDirs] are on a disk.
const needsRAMDisk = false

// memoryDirs are folders whose files are in memory.
func memoryDirs(getenv func(string) string) []string {
	return lists.Filter([]string{getenv("XDG_RUNTIME_DIR"), fmt.Sprintf("/run/user/%d", os.Getuid()), "/dev/shm"}, func(dir string) bool {
		var fs unix.Statfs_t
		// #nosec G115 -- magic numbers have 32 bits, in a field whose type depends on the CPU
		return dir != "" && unix.Statfs(dir, &fs) == nil && (uint32(fs.Type) == unix.TMPFS_MAGIC || uint32(fs.Type) == unix.RAMFS_MAGIC)
	})
}
