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

// warnOfUntracked names the Nix files in the flake's folder that git neither tracks nor ignores. A flake that imports a
// whole folder leaves them out without an error.
func (s *Session) warnOfUntracked(ctx context.Context) {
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
	listed, _ := f.ask(ctx, f.flakeRoot(), "ls-files", "-z", "--others", "--exclude-standard")
	files := slices.DeleteFunc(strings.Split(listed, "\x00"), func(file string) bool {
		isEditorLock := strings.HasPrefix(filepath.Base(file), ".#")
		return filepath.Ext(file) != ".nix" || isEditorLock
	})
	if more := len(files) - mostUntracked; more > 0 {
		files = append(files[:mostUntracked], fmt.Sprintf("and %d more", more))
	}
	if len(files) > 0 {
		s.warn("Nix ignores untracked files until you git add them: %s", strings.Join(files, ", "))
	}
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
