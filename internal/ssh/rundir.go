package ssh

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/tempdir"
)

// maxBase keeps a control socket's path within what a Unix socket allows:
// 108 bytes in sockaddr_un, of which ssh takes 17 for a temporary name.
const maxBase = 40

const runDirPrefix = "deploy-ssh."

// mostSweeps is how many other runs may remove our new directory before it is locked.
const mostSweeps = 100

// RunDir is the private directory of one run: generated configuration, pinned
// keys and control sockets. Its path can be pasted anywhere (see [pasteable]).
type RunDir struct {
	Path string
	lock *os.File
}

// NewRunDir makes a private directory, mode 0700, in the first folder where ssh can work,
// and removes what runs that are dead have left there. Temporary folders come before the
// user's state directory.
func NewRunDir(getenv func(string) string) (*RunDir, error) {
	bases := tempdir.Candidates(getenv)
	temporary := len(bases)
	bases = append(bases, filepath.Join(getenv("XDG_STATE_HOME"), "deploy-ssh"), filepath.Join(getenv("HOME"), ".local/state/deploy-ssh"))
	var why []string
	for i, base := range bases {
		base = filepath.Clean(base)
		if !filepath.IsAbs(base) {
			continue
		}
		made, err := runDirIn(base, i >= temporary)
		if err == nil {
			return made, nil
		}
		why = append(why, fmt.Sprintf("%s: %v", base, unwrapped(err)))
	}
	return nil, fmt.Errorf("there is no usable directory for ssh's configuration and control sockets; set TMPDIR to one\n  %s", strings.Join(why, "\n  "))
}

// NewRunDirIn is [NewRunDir] in a folder of the caller's choice.
func NewRunDirIn(base string) (*RunDir, error) { return runDirIn(base, false) }

func runDirIn(base string, state bool) (*RunDir, error) {
	if !pasteable(base) || len(base) > maxBase {
		return nil, fmt.Errorf("a control socket needs a path of at most %d letters, digits and ./_-", maxBase)
	}
	if state {
		if err := os.MkdirAll(base, 0o700); err != nil {
			return nil, err
		}
	}
	if err := tempdir.Check(base); err != nil {
		return nil, err
	}
	sweep(base)
	for try := 0; ; try++ {
		made, err := makeRunDir(base)
		if swept := errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.EWOULDBLOCK); !swept || try == mostSweeps {
			return made, err
		}
	}
}

// room is what a run of some hundred nodes writes into its directory.
const room = 1 << 20

// usable finds out whether a directory has room, and whether ssh can make its control sockets
// there: it binds one under another name and then links it. Not every file system has that.
func usable(dir string, file *os.File) error {
	_, err := file.Write(make([]byte, room))
	if err := errors.Join(err, file.Truncate(0)); err != nil {
		return err
	}
	trial := filepath.Join(dir, "trial")
	socket, err := net.Listen("unix", trial)
	if err != nil {
		return fmt.Errorf("making a socket: %w", err)
	}
	defer func() { _ = socket.Close() }()
	if err := os.Link(trial, trial+".linked"); err != nil {
		return err
	}
	return os.Remove(trial + ".linked")
}

// makeRunDir makes a locked directory. It fails if another run takes that for a dead run's before it is locked.
func makeRunDir(base string) (*RunDir, error) {
	path, err := os.MkdirTemp(base, runDirPrefix)
	if err != nil {
		return nil, err
	}
	lock, err := os.OpenFile(filepath.Join(path, "lock"), os.O_CREATE|os.O_RDWR, 0o600)
	if err == nil {
		err = unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB)
	}
	if err == nil {
		err = usable(path, lock)
	}
	if err != nil {
		_ = os.RemoveAll(path)
		_ = lock.Close()
		return nil, err
	}
	d := &RunDir{Path: path, lock: lock}
	living.Store(d, nil)
	return d, nil
}

// living are the directories of this process; see [Abandon].
var living sync.Map

// Abandon removes the private directories of this process's runs without waiting
// for anything, for a program that has been told twice to end.
func Abandon() {
	living.Range(func(d, _ any) bool {
		_ = os.RemoveAll(d.(*RunDir).Path)
		return true
	})
}

// Write writes a file, mode 0600, and returns its path.
func (d *RunDir) Write(name, text string) (string, error) {
	path := filepath.Join(d.Path, name)
	// #nosec G703 -- our own name in the run's private directory
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		return "", fmt.Errorf("writing to the run's private directory: %w", err)
	}
	return path, nil
}

// Plain returns a path of target that can be pasted anywhere: target itself, or a
// link to it in this directory. beside are endings of files that ssh looks for
// next to target, such as ".pub"; they are linked along.
func (d *RunDir) Plain(target, name string, beside ...string) (string, error) {
	target, err := filepath.Abs(target)
	if err != nil {
		return "", err
	}
	if pasteable(target) {
		return target, nil
	}
	link := filepath.Join(d.Path, name)
	for _, ending := range append([]string{""}, beside...) {
		if _, err := os.Stat(target + ending); err != nil && ending != "" {
			continue
		}
		if err := os.Symlink(target+ending, link+ending); err != nil && !errors.Is(err, fs.ErrExist) {
			return "", fmt.Errorf("linking %s: %w", target+ending, err)
		}
	}
	return link, nil
}

// Close removes the directory. It may be called twice.
func (d *RunDir) Close() error {
	err := os.RemoveAll(d.Path)
	_ = d.lock.Close()
	living.Delete(d)
	return err
}

// sweep removes directories of runs that are dead: those whose lock is free, and
// those without a lock that are empty or an hour old.
func sweep(base string) {
	left, _ := filepath.Glob(filepath.Join(base, runDirPrefix+"*"))
	for _, dir := range left {
		info, err := os.Lstat(dir)
		if err != nil || !info.IsDir() || int(info.Sys().(*syscall.Stat_t).Uid) != os.Getuid() {
			continue
		}
		lock, err := os.OpenFile(filepath.Join(dir, "lock"), os.O_RDWR, 0)
		if err != nil {
			_ = unix.Rmdir(dir)
			if errors.Is(err, fs.ErrNotExist) && time.Since(info.ModTime()) > time.Hour {
				_ = os.RemoveAll(dir)
			}
			continue
		}
		if unix.Flock(int(lock.Fd()), unix.LOCK_EX|unix.LOCK_NB) == nil {
			_ = os.RemoveAll(dir)
		}
		_ = lock.Close()
	}
}
