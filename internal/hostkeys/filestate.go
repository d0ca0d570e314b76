package hostkeys

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"golang.org/x/sys/unix"
)

// Find finds the places on this machine. It creates nothing.
func Find(o Origin) Places {
	o = o.checked()
	var all []Link
	for _, state := range o.states() {
		index := filepath.Join(filepath.Dir(state), indexName)
		if !ours(index) {
			continue
		}
		links, _ := os.ReadDir(index)
		for _, link := range links {
			path := filepath.Join(index, link.Name())
			if file, err := os.Readlink(path); err == nil {
				o.Remembered, all = append(o.Remembered, file), append(all, Link{path, file})
			}
		}
	}
	p := Choose(o, o.inspect)
	p.Links = all
	return p
}

// ErrTaken says that other users can now write to the file for new keys. They could not when it
// was chosen, so anybody may have written the keys in it.
var ErrTaken = errors.New("other users can now write to the file for saved host keys")

// Prepare makes the folder of the file that new keys go to. After [ErrTaken] ssh must not read
// that file; after another error keys can't be saved. A file beside a key is
// remembered in the state directory by a link, so that its keys also count for a node
// whose key file moved.
func (p Places) Prepare() error {
	if p.Write == "" {
		return nil
	}
	err := os.MkdirAll(filepath.Dir(p.Write), 0o700)
	switch {
	case !private(p.Write):
		return fmt.Errorf("%w: %s; run again to use another file", ErrTaken, p.Write)
	case err != nil:
		return fmt.Errorf("making the folder of saved host keys: %w", err)
	}
	if p.Index == "" || filepath.Base(p.Write) != besideKey {
		return nil
	}
	sum := sha256.Sum256([]byte(p.Write))
	link := filepath.Join(p.Index, hex.EncodeToString(sum[:8]))
	if err = os.MkdirAll(p.Index, 0o700); err == nil {
		err = os.Symlink(p.Write, link)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("remembering where host keys are saved: %w", err)
	}
	return nil
}

// CanProtect reports whether we can keep others from a file by a chmod of it and its folder. A sticky folder, such as /tmp, must stay open.
func CanProtect(file string) bool {
	for _, path := range []string{file, filepath.Dir(file)} {
		var s unix.Stat_t
		if unix.Stat(path, &s) != nil || !ours(path) || int(s.Uid) != os.Geteuid() || s.Mode&unix.S_ISVTX != 0 {
			return false
		}
	}
	return true
}

// CanSave reports whether ssh can save a key in its own file at path, whoever owns it.
func CanSave(path string) bool {
	if exists(path) {
		return access(path, unix.W_OK)
	}
	dir := filepath.Dir(path)
	if !exists(dir) {
		dir = filepath.Dir(dir) // ssh makes ~/.ssh
	}
	return access(dir, unix.W_OK|unix.X_OK)
}

// Exposed reports whether somebody else may be able to write to a known_hosts file, or to make it.
func Exposed(path string) bool {
	// In a sticky folder, such as the Nix store, others can add files but replace none.
	if dir, err := os.Stat(filepath.Dir(path)); err == nil && dir.Mode()&fs.ModeSticky != 0 && owned(dir) {
		return !Protected(path)
	}
	state := inspect(path)
	return state == Untrusted || state == Absent
}

// inspect finds out what can be done with a file of saved keys.
func inspect(path string) FileState {
	dir := filepath.Dir(path)
	if exists(path) {
		info, err := os.Stat(path)
		switch {
		case err != nil || !info.Mode().IsRegular(), !Protected(path) || !Protected(dir), !access(path, unix.R_OK):
			return Untrusted
		case access(path, unix.W_OK) && !full(dir):
			return Writable
		}
		return ReadOnly
	}
	// We make a missing folder if the part of its path that exists belongs to nobody else.
	base := existingPart(dir)
	isSafe := Protected(dir) || (base != dir && ours(base))
	if isSafe && access(base, unix.W_OK|unix.X_OK) && !full(base) {
		return Free
	}
	return Absent
}

// existingPart returns a folder, or the nearest one above it that is there.
func existingPart(dir string) string {
	for !exists(dir) && dir != "/" {
		dir = filepath.Dir(dir)
	}
	return dir
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// access asks as access(2) does, which knows of read-only file systems and of
// immutable files too.
func access(path string, mode uint32) bool {
	return unix.Faccessat(unix.AT_FDCWD, path, mode, unix.AT_EACCESS) == nil
}

// full reports whether a folder's file system has no room left.
func full(dir string) bool {
	var s unix.Statfs_t
	return unix.Statfs(dir, &s) == nil && !hasRoom(s, os.Geteuid() == 0)
}

// hasRoom counts the reserved blocks only for root. A file system that doesn't count its blocks always has room.
func hasRoom(s unix.Statfs_t, isRoot bool) bool {
	return s.Blocks == 0 || s.Bavail != 0 || (isRoot && s.Bfree != 0)
}

// ours reports whether a file or folder belongs to us or to root, and a link to it too:
// in a shared folder anybody can make a link to a file of ours.
func ours(path string) bool {
	link, err := os.Lstat(path)
	if err != nil {
		return false
	}
	target, err := os.Stat(path)
	return err == nil && owned(link) && owned(target)
}

func owned(info fs.FileInfo) bool {
	stat, ok := info.Sys().(*syscall.Stat_t)
	return ok && (int(stat.Uid) == os.Geteuid() || stat.Uid == 0)
}

// Protected reports whether nobody but us and root can write to a file or folder.
func Protected(path string) bool {
	info, err := os.Stat(path)
	return err == nil && ours(path) && info.Mode().Perm()&0o022 == 0
}

// private reports whether nobody but us and root can change a file, or make it.
func private(path string) bool {
	return (!exists(path) || Protected(path)) && Protected(existingPart(filepath.Dir(path)))
}

// Editor says who can remove a line of a file.
type Editor int

const (
	// ByUs: we can.
	ByUs Editor = iota
	// ByRoot: root can.
	ByRoot
	// ByNobody: the file is on a read-only file system, such as the Nix store.
	ByNobody
)

// Editable reports who can replace a file.
func Editable(path string) Editor {
	dir := filepath.Dir(path)
	err := unix.Faccessat(unix.AT_FDCWD, dir, unix.W_OK|unix.X_OK, unix.AT_EACCESS)
	switch {
	case errors.Is(err, unix.EROFS) || strings.HasPrefix(path, "/nix/store/"):
		return ByNobody
	case err != nil || !access(path, unix.R_OK|unix.W_OK):
		return ByRoot
	}
	return ByUs
}
