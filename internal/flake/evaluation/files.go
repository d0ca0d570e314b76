package evaluation

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// maxFiles bounds how many files a source may have.
const maxFiles = 500_000

var errTooMany = fmt.Errorf("its folders have more than %d files", maxFiles)

// stateOf is a fingerprint of the trees in the file system. When it is the same before and
// after, nobody wrote to them in between: no program can set the time of a file's last change
// of status. lastWrite is the latest of these times.
func stateOf(ctx context.Context, trees []string) (state [sha256.Size]byte, lastWrite time.Time, err error) {
	h := sha256.New()
	count := 0
	var look func(root string) error
	look = func(root string) error {
		return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			if count++; count > maxFiles {
				return errTooMany
			}
			if count%1000 == 0 && ctx.Err() != nil {
				return context.Cause(ctx)
			}
			// Git creates and removes lock files in its own folders, and objects never change.
			// The other files there count.
			if inGit := slices.Contains(strings.Split(path, "/"), ".git"); inGit {
				switch {
				case entry.IsDir() && entry.Name() == "objects":
					return fs.SkipDir
				case entry.IsDir() || strings.HasSuffix(path, ".lock"):
					return nil
				}
			}
			var status unix.Stat_t
			if err := unix.Lstat(path, &status); err != nil {
				return &fs.PathError{Op: "lstat", Path: path, Err: err}
			}
			fmt.Fprintf(h, "%q %d %d %o %d %v %v\n", path, status.Dev, status.Ino, status.Mode, status.Size, status.Mtim, status.Ctim)
			if changed := time.Unix(status.Ctim.Unix()); changed.After(lastWrite) {
				lastWrite = changed
			}
			if entry.Name() == ".git" && entry.Type().IsRegular() {
				repository, err := worktree(path)
				if err != nil {
					return err
				}
				return look(repository)
			}
			return nil
		})
	}
	for _, tree := range trees {
		// People may also point a link to another tree.
		target, err := filepath.EvalSymlinks(tree)
		if err == nil {
			err = look(target)
		}
		if err != nil {
			return state, lastWrite, err
		}
	}
	return [sha256.Size]byte(h.Sum(nil)), lastWrite, nil
}

// worktree is the folder in which Git keeps the HEAD of a tree whose .git is a file, as in a
// linked worktree or a submodule.
func worktree(file string) (string, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	place, ok := strings.CutPrefix(strings.TrimSpace(string(content)), "gitdir: ")
	if !ok {
		return "", fmt.Errorf("%s names no repository", file)
	}
	if !filepath.IsAbs(place) {
		place = filepath.Join(filepath.Dir(file), place)
	}
	return place, nil
}

// contentOf is a hash of all files in the folders, and of those that Git tracks, as they are in the
// trees. Nix has a hash of its own, but newer versions (seen with 2.34) remember it by revision when
// Git calls a tree clean. They still evaluate the files in the tree, which differ from the revision when
// one is marked as assume-unchanged or skip-worktree, or when a submodule has another commit. state is a
// fingerprint like that of [stateOf], but of these files only.
func contentOf(ctx context.Context, run child.Runner, repositories, folders []string) (content, state [sha256.Size]byte, err error) {
	h, states := sha256.New(), sha256.New()
	for _, tree := range repositories {
		result, err := run.Run(ctx, child.Command{
			Name: "git", Args: []string{"-C", tree, "-c", "core.fsmonitor=", "ls-files", "-z", "--cached", "--recurse-submodules"}, Subject: "git ls-files",
		})
		if err != nil {
			return content, state, err
		}
		for name := range strings.SplitSeq(strings.TrimSuffix(string(result.Stdout), "\x00"), "\x00") {
			if ctx.Err() != nil {
				return content, state, context.Cause(ctx)
			}
			if err := hashFile(h, states, tree, name); err != nil {
				return content, state, err
			}
		}
	}
	for _, folder := range folders {
		root, err := filepath.EvalSymlinks(folder)
		if err != nil {
			return content, state, err
		}
		err = filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err := cmp.Or(err, context.Cause(ctx)); err != nil {
				return err
			}
			return hashFile(h, states, root, strings.TrimPrefix(path, root))
		})
		if err != nil {
			return content, state, err
		}
	}
	return [sha256.Size]byte(h.Sum(nil)), [sha256.Size]byte(states.Sum(nil)), nil
}

// hashFile adds those properties of a file to h that its copy in the store has, too, and its status to states.
func hashFile(h, states io.Writer, tree, name string) error {
	path := filepath.Join(tree, name)
	info, err := os.Lstat(path)
	if errors.Is(err, fs.ErrNotExist) {
		fmt.Fprintf(h, "%q is gone\n", name)
		return nil
	}
	if err != nil {
		return err
	}
	fmt.Fprintf(h, "%q %v %v %d\n", name, info.Mode().Type(), info.Mode()&0o100 != 0, info.Size())
	var status unix.Stat_t
	if err := unix.Lstat(path, &status); err != nil {
		return &fs.PathError{Op: "lstat", Path: path, Err: err}
	}
	fmt.Fprintf(states, "%d %v\n", status.Ino, status.Ctim)
	switch {
	case info.Mode()&fs.ModeSymlink != 0:
		target, err := os.Readlink(path)
		fmt.Fprintf(h, "%q\n", target)
		return err
	case info.Mode().IsRegular():
		file, err := os.Open(path)
		if err != nil {
			return err
		}
		defer func() { _ = file.Close() }()
		_, err = io.Copy(h, file)
		return err
	}
	return nil
}
