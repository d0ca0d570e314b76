package ssh

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"
)

// checkBase refuses a folder in which another user could put a directory in the place of ours, and so write ssh's
// configuration. The owner of a folder can do so in spite of the sticky bit, and so can that of a folder or link above it.
func checkBase(base string) error {
	resolved, err := filepath.EvalSymlinks(base)
	if err != nil {
		return err
	}
	top, err := os.Stat("/")
	if err != nil {
		return err
	}
	ids := func(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }
	owners := []int{0, os.Getuid(), int(ids(top).Uid)} // in a user namespace, root has another number
	for _, path := range slices.Compact([]string{base, resolved}) {
		for ; path != filepath.Dir(path); path = filepath.Dir(path) {
			info, err := os.Lstat(path)
			if err != nil {
				return err
			}
			others := fs.FileMode(0o022)
			if group := int(ids(info).Gid); group == 0 || group == os.Getuid() && group == os.Getgid() {
				others = 0o002 // root's group, or one for this user alone
			}
			switch {
			case !slices.Contains(owners, int(ids(info).Uid)):
				return fmt.Errorf("%s belongs to another user", path)
			case info.IsDir() && info.Mode()&others != 0 && info.Mode()&fs.ModeSticky == 0:
				return fmt.Errorf("others can rename what is in %s; it lacks the sticky bit", path)
			}
		}
	}
	return nil
}
