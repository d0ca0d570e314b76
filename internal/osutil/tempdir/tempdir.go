// Package tempdir chooses folders for temporary files in which no other user of the deployer can replace them.
package tempdir

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Candidates are the usual temporary folders, the best first. Each still needs a [Check].
func Candidates(getenv func(string) string) []string {
	all := []string{getenv("TMPDIR"), getenv("XDG_RUNTIME_DIR"), "/tmp", fmt.Sprintf("/run/user/%d", os.Getuid()), "/dev/shm", "/var/tmp"}
	return slices.DeleteFunc(all, func(dir string) bool { return !filepath.IsAbs(dir) })
}

// Save writes a private file that outlives the run, in the first safe folder that has room, and returns its path.
// The pattern is that of [os.CreateTemp].
func Save(getenv func(string) string, pattern string, text []byte) (string, error) {
	return inFirst(getenv, func(dir string) (string, error) { return saveIn(dir, pattern, text) })
}

// Make is [os.MkdirTemp] in the first safe folder.
func Make(getenv func(string) string, pattern string) (string, error) {
	return inFirst(getenv, func(dir string) (string, error) { return os.MkdirTemp(dir, pattern) })
}

// inFirst creates something in the first safe folder where that works. The error is about the best folder.
func inFirst(getenv func(string) string, create func(dir string) (string, error)) (string, error) {
	var why []error
	// A logout empties the runtime folders, so they come last.
	for _, dir := range append([]string{getenv("TMPDIR"), "/tmp", "/var/tmp"}, Candidates(getenv)...) {
		if !filepath.IsAbs(dir) {
			continue
		}
		if err := Check(dir); err != nil {
			why = append(why, err)
			continue
		}
		path, err := create(dir)
		if err == nil {
			return path, nil
		}
		why = append(why, err)
	}
	return "", why[0]
}

func saveIn(dir, pattern string, text []byte) (string, error) {
	file, err := os.CreateTemp(dir, pattern)
	if err != nil {
		return "", err
	}
	_, err = file.Write(text)
	if err := errors.Join(err, file.Close()); err != nil {
		_ = os.Remove(file.Name())
		return "", err
	}
	return file.Name(), nil
}

// mostLinks is how many links Linux follows in one path.
const mostLinks = 40

// Check refuses a folder in which another user could put a file or directory in the place of ours. The owner of a
// folder can do so in spite of the sticky bit, and so can that of any folder or link on the way to it.
func Check(dir string) error {
	if !filepath.IsAbs(dir) {
		return fmt.Errorf("%q is not an absolute path", dir)
	}
	top, err := os.Stat("/")
	if err != nil {
		return err
	}
	owners := []int{0, os.Getuid(), int(ids(top).Uid)} // in a user namespace, root has another number
	at, rest, links := "/", dir, 0                     // at has no link in it
	for rest != "" {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		if at = filepath.Join(at, name); at == "/" {
			continue
		}
		info, err := os.Lstat(at)
		switch {
		case err != nil:
			return err
		case !slices.Contains(owners, int(ids(info).Uid)):
			return fmt.Errorf("%s belongs to another user", at)
		case othersRename(info):
			return fmt.Errorf("others can rename what is in %s; it lacks the sticky bit", at)
		case info.Mode()&fs.ModeSymlink == 0:
			continue
		}
		if links++; links > mostLinks {
			return fmt.Errorf("%s: %w", dir, syscall.ELOOP)
		}
		target, err := os.Readlink(at)
		if err != nil {
			return err
		}
		if at, rest = filepath.Dir(at), target+"/"+rest; filepath.IsAbs(target) {
			at = "/"
		}
	}
	return nil
}

// othersRename reports whether a folder's mode lets other users rename what is in it.
func othersRename(info fs.FileInfo) bool {
	others := fs.FileMode(0o022)
	if group := int(ids(info).Gid); group == 0 || group == os.Getuid() && group == os.Getgid() {
		others = 0o002 // root's group, or one for this user alone
	}
	return info.IsDir() && info.Mode()&others != 0 && info.Mode()&fs.ModeSticky == 0
}

func ids(info fs.FileInfo) *syscall.Stat_t { return info.Sys().(*syscall.Stat_t) }
