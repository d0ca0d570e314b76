package local

import (
	"os"
	"os/user"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// WithOwnFolders keeps root from making files in the home of the user who has run `sudo -E`, where they would be in the
// way of that user's own runs of deploy-ssh and Nix. It moves the caches to root's home, and the state if the user has none yet.
// HOME stays, because keys and secrets are found through it.
func WithOwnFolders(env []string) []string {
	home := child.Getenv(env, "HOME")
	own := rootsHomeInsteadOf(home)
	if own == "" {
		return env
	}
	for _, folder := range []struct{ variable, usual string }{{"XDG_STATE_HOME", ".local/state"}, {"XDG_CACHE_HOME", ".cache"}} {
		dir := child.Getenv(env, folder.variable)
		if !filepath.IsAbs(dir) {
			dir = filepath.Join(home, folder.usual)
		}
		inHome := strings.HasPrefix(filepath.Clean(dir)+"/", filepath.Clean(home)+"/")
		// A state folder that exists has reports, host keys and the key of saved plans, which this run may need.
		_, missing := os.Stat(filepath.Join(dir, "deploy-ssh"))
		inUse := folder.variable == "XDG_STATE_HOME" && missing == nil
		if inHome && !inUse {
			env = withVariable(env, folder.variable, filepath.Join(own, folder.usual))
		}
	}
	// Otherwise `git status` would replace the index of the user's repository with one of root's.
	return withVariable(env, "GIT_OPTIONAL_LOCKS", "0")
}

// rootsHomeInsteadOf returns root's home if this process is root's, and the given home is another user's; otherwise "".
func rootsHomeInsteadOf(home string) string {
	if _, err := os.Stat(home); err != nil || os.Geteuid() != 0 || belongsToRoot(home) {
		return ""
	}
	root, err := user.LookupId("0")
	if err != nil {
		return ""
	}
	return root.HomeDir
}

// LeftByRoot returns the first folder on the way from the user's home to path that belongs to root, as an earlier
// release has left them under `sudo -E`; "" if there is none.
func LeftByRoot(home, path string) string {
	below, err := filepath.Rel(home, path)
	if err != nil || !filepath.IsLocal(below) || os.Geteuid() == 0 || belongsToRoot(home) {
		return ""
	}
	dir := home
	for name := range strings.SplitSeq(below, "/") {
		dir = filepath.Join(dir, name)
		if info, err := os.Lstat(dir); err == nil && info.IsDir() && belongsToRoot(dir) {
			return dir
		}
	}
	return ""
}

func belongsToRoot(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Sys().(*syscall.Stat_t).Uid == 0
}

// withVariable returns a copy of env in which a variable has this value.
func withVariable(env []string, name, value string) []string {
	others := slices.DeleteFunc(slices.Clone(env), func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
	return append(others, name+"="+value)
}
