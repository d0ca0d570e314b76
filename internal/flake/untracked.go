package flake

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"
)

const (
	// untrackedLimit bounds git's search, which is slow in a repository such as a whole home folder.
	untrackedLimit = 5 * time.Second
	// mostUntracked is how many files fit into the warning.
	mostUntracked = 3
)

// WarnOfUntracked names the files in the flake's folder that look like a part of it, but that git neither tracks nor ignores.
// A flake that takes a whole folder leaves them out without an error. isPrivate gets an absolute path.
func (s *Session) WarnOfUntracked(ctx context.Context, isPrivate func(file string) bool) {
	if s.Revision.Repository == "" || s.request.SettingsOnly {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, untrackedLimit)
	defer cancel()
	f, _ := s.folder(ctx)
	namesCommit := f.parameters.Has("rev") || f.parameters.Has("ref")
	if !f.git || namesCommit {
		return
	}
	root := f.flakeRoot()
	untracked, _ := f.ask(ctx, root, "ls-files", "-z", "--others", "--exclude-standard")
	tracked, _ := f.ask(ctx, root, "ls-files", "-z")
	files := likelySources(strings.Split(untracked, "\x00"), strings.Split(tracked, "\x00"))
	files = slices.DeleteFunc(files, func(file string) bool { return isPrivate(filepath.Join(root, file)) })
	if more := len(files) - mostUntracked; more > 0 {
		files = append(files[:mostUntracked], fmt.Sprintf("and %d more", more))
	}
	if len(files) > 0 {
		s.warn("Nix ignores untracked files until you git add them: %s", strings.Join(files, ", "))
	}
}

// likelySources returns the untracked Nix files, and those below the root that have a tracked one of their type beside them.
func likelySources(untracked, tracked []string) []string {
	kindOf := func(file string) [2]string { return [2]string{filepath.Dir(file), filepath.Ext(file)} }
	trackedKinds := map[[2]string]bool{}
	for _, file := range tracked {
		trackedKinds[kindOf(file)] = filepath.Dir(file) != "."
	}
	return slices.DeleteFunc(untracked, func(file string) bool {
		isSource := filepath.Ext(file) == ".nix" || trackedKinds[kindOf(file)]
		isEditors := strings.HasPrefix(filepath.Base(file), ".#") || strings.HasSuffix(file, "~")
		return !isSource || isEditors
	})
}

// flakeRoot is the folder of flake.nix, which may be above the one that the reference names.
func (f folder) flakeRoot() string {
	for dir := filepath.Join(f.prefix, f.parameters.Get("dir")); filepath.IsLocal(dir) && dir != "."; dir = filepath.Dir(dir) {
		if _, err := os.Stat(filepath.Join(f.top, dir, "flake.nix")); err == nil {
			return filepath.Join(f.top, dir)
		}
	}
	return f.top
}
