package flake

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/user"
	"path/filepath"
	"regexp"
	"strconv"
	"syscall"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// gitRefusal matches what libgit2 and git say about another user's repository. Nix 2.8 only reports git's exit code.
var gitRefusal = regexp.MustCompile(`not owned by current user|dubious ownership|unsafe repository|'git' failed with exit code 128`)

// explainOwner says what to do if Nix has failed because the flake's git repository belongs to another user.
func (s *Session) explainOwner(ctx context.Context, err error) {
	bad, ok := errors.AsType[*MapError](err)
	if !ok || bad.Cause == nil || !gitRefusal.MatchString(bad.Cause.Error()) {
		return
	}
	f, local := s.folder(ctx)
	if !local {
		return
	}
	top, uid, found := repositoryOf(f.top)
	if !found || uid == os.Geteuid() {
		return
	}
	owner := strconv.Itoa(uid)
	if known, err := user.LookupId(owner); err == nil {
		owner = known.Username
	}
	allow := shell.Line("git", "config", "--global", "--add", "safe.directory", top)
	bad.Cause = fmt.Errorf("%w\nThe git repository %s belongs to %s, and Nix reads only your own. Run deploy-ssh as %[3]s or, if you trust that repository, allow it:\n  %s",
		bad.Cause, top, owner, allow)
}

// repositoryOf returns the top of the git repository that a folder is in, and its owner.
func repositoryOf(dir string) (top string, uid int, found bool) {
	for ; ; dir = filepath.Dir(dir) {
		if info, err := os.Stat(filepath.Join(dir, ".git")); err == nil {
			return dir, int(info.Sys().(*syscall.Stat_t).Uid), true
		}
		if dir == filepath.Dir(dir) {
			return "", 0, false
		}
	}
}
