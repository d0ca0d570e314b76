package scripttest

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// Files describes files by their paths. A value is the file's text, "-> TARGET" for a link, [Folder] or [Absent].
type Files map[string]string

// These values of [Files] are not texts.
const (
	Folder = "(folder)"
	Absent = "(absent)"
)

// Put makes the files as described, in place of those that are there. No path may lead through an absolute link.
func (h *Host) Put(files Files) {
	h.t.Helper()
	for _, path := range slices.Sorted(maps.Keys(files)) {
		content := files[path]
		target, isLink := strings.CutPrefix(content, "-> ")
		switch {
		case isLink:
			h.Link(path, target)
		case content == Folder:
			h.Mkdir(path)
		case content == Absent:
			h.Remove(path)
		default:
			h.Write(path, content)
		}
	}
}

// Expect fails the test unless the files are as described.
func (h *Host) Expect(files Files) {
	h.t.Helper()
	for _, path := range slices.Sorted(maps.Keys(files)) {
		if got := h.Describe(path); got != files[path] {
			h.t.Errorf("%s: expected %q, got %q", path, files[path], got)
		}
	}
}

// Describe returns what is at a path, as a value of [Files].
func (h *Host) Describe(path string) string {
	h.t.Helper()
	info, err := os.Lstat(h.Path(path))
	if errors.Is(err, fs.ErrNotExist) {
		return Absent
	}
	h.must(err)
	switch info.Mode().Type() {
	case 0:
		return h.Read(path)
	case fs.ModeDir:
		return Folder
	case fs.ModeSymlink:
		target, err := os.Readlink(h.Path(path))
		h.must(err)
		return "-> " + h.moveOut(target)
	}
	return "(special file)"
}

// Path returns the real path of one of the host's files.
func (h *Host) Path(path string) string { return filepath.Join(h.Dir, path) }

// Exists reports whether anything is at a path, even a broken link.
func (h *Host) Exists(path string) bool {
	_, err := os.Lstat(h.Path(path))
	return err == nil
}

// Read returns the text of a file, or "" if there is none.
func (h *Host) Read(path string) string {
	h.t.Helper()
	text, err := os.ReadFile(h.Path(path))
	if !errors.Is(err, fs.ErrNotExist) {
		h.must(err)
	}
	return h.moveOut(string(text))
}

// Mode returns the permissions of a file.
func (h *Host) Mode(path string) fs.FileMode {
	h.t.Helper()
	info, err := os.Stat(h.Path(path))
	h.must(err)
	return info.Mode().Perm()
}

// Write makes a file and the folders above it.
func (h *Host) Write(path, text string) {
	h.t.Helper()
	h.write(path, h.moveIn(text), 0o644)
}

func (h *Host) write(path, text string, mode fs.FileMode) {
	h.t.Helper()
	h.makeRoom(path)
	// If another test's child inherited the open file, nobody could execute it; see https://go.dev/issue/22315.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	h.must(h.files.WriteFile(relative(path), []byte(text), mode))
	h.must(h.files.Chmod(relative(path), mode)) // whatever the umask is
	h.own(path)
}

// Link makes a symbolic link and the folders above it.
func (h *Host) Link(path, target string) {
	h.t.Helper()
	h.makeRoom(path)
	if filepath.IsAbs(target) {
		target = h.Path(target)
	}
	h.must(h.files.Symlink(target, relative(path)))
	h.own(path)
}

// Mkdir makes folders and those above them.
func (h *Host) Mkdir(paths ...string) {
	h.t.Helper()
	for _, path := range paths {
		if h.Exists(path) {
			continue
		}
		h.Mkdir(filepath.Dir(path))
		h.must(h.files.Mkdir(relative(path), 0o755))
		h.own(path)
	}
}

// Remove removes whatever is at a path.
func (h *Host) Remove(path string) {
	h.t.Helper()
	if h.Exists(path) {
		h.must(h.files.RemoveAll(relative(path)))
	}
}

func (h *Host) makeRoom(path string) {
	h.t.Helper()
	h.Mkdir(filepath.Dir(path))
	h.Remove(path)
}

func (h *Host) own(path string) { h.must(h.files.Lchown(relative(path), h.UID, h.GID)) }

func relative(path string) string { return filepath.Join(".", path) }
