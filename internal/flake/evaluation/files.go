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

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// maxFiles bounds how many files a source may have.
const maxFiles = 500_000

var errTooMany = fmt.Errorf("its folders have more than %d files", maxFiles)

// state is a fingerprint of a source in the file system. When it is the same before and after, nobody wrote to the source in
// between: no program can set the time of a file's last change of status.
type state struct {
	// files is about those that Nix would copy. around is about what can change that list or the revision.
	files, around [sha256.Size]byte
}

// stateOf also returns the time of the latest write. In a repository, it looks at no file that Git doesn't track.
func stateOf(ctx context.Context, run child.Runner, s source) (state, time.Time, error) {
	files, around := sha256.New(), sha256.New()
	var l looker
	for _, tree := range s.trees {
		root, err := filepath.EvalSymlinks(tree) // people may also point a link to another tree
		if err == nil && slices.Contains(s.repositories, tree) {
			err = l.repository(ctx, run, files, around, root)
		} else if err == nil {
			err = l.walk(ctx, files, root)
		}
		if err != nil {
			return state{}, time.Time{}, err
		}
	}
	return state{[sha256.Size]byte(files.Sum(nil)), [sha256.Size]byte(around.Sum(nil))}, l.lastWrite, nil
}

// looker adds the status of files to hashes.
type looker struct {
	count     int
	lastWrite time.Time
}

func (l *looker) file(ctx context.Context, h io.Writer, path string) error {
	if l.count++; l.count > maxFiles {
		return errTooMany
	}
	var status unix.Stat_t
	if err := unix.Lstat(path, &status); err != nil {
		return &fs.PathError{Op: "lstat", Path: path, Err: err}
	}
	fmt.Fprintf(h, "%q %d %d %o %d %v %v\n", path, status.Dev, status.Ino, status.Mode, status.Size, status.Mtim, status.Ctim)
	if changed := time.Unix(status.Ctim.Unix()); changed.After(l.lastWrite) {
		l.lastWrite = changed
	}
	return context.Cause(ctx)
}

func (l *looker) repository(ctx context.Context, run child.Runner, files, around io.Writer, root string) error {
	names, err := tracked(ctx, run, root)
	if err != nil {
		return err
	}
	for _, name := range names {
		path := filepath.Join(root, name)
		for err = l.file(ctx, files, path); errors.Is(err, fs.ErrNotExist); err = l.file(ctx, around, path) {
			path = filepath.Dir(path) // only its folder shows that a deleted file was back for a while
		}
		if err != nil {
			return err
		}
	}
	if _, missing := os.Lstat(filepath.Join(root, ".git")); missing == nil { // a bare repository has none
		root = filepath.Join(root, ".git")
	}
	if err := l.walk(ctx, around, root); !errors.Is(err, fs.ErrNotExist) { // Git's temporary files come and go
		return err
	}
	return nil
}

func (l *looker) walk(ctx context.Context, h io.Writer, root string) error {
	return filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		// Git creates and removes lock files in its own folders, and objects never change. The other files there count.
		switch inGit := slices.Contains(strings.Split(path, "/"), ".git"); {
		case err != nil:
			return err
		case inGit && entry.IsDir() && entry.Name() == "objects":
			return fs.SkipDir
		case inGit && (entry.IsDir() || strings.HasSuffix(path, ".lock")):
			return nil
		}
		if err := l.file(ctx, h, path); err != nil || entry.Name() != ".git" || !entry.Type().IsRegular() {
			return err
		}
		repository, err := worktree(path)
		if err != nil {
			return err
		}
		return l.walk(ctx, h, repository)
	})
}

// tracked lists the files of a repository and its submodules, with ignored ones that somebody has added.
func tracked(ctx context.Context, run child.Runner, tree string) ([]string, error) {
	result, err := run.Run(ctx, child.Command{
		Name: "git", Args: []string{"-C", tree, "-c", "core.fsmonitor=", "ls-files", "-z", "--cached", "--recurse-submodules"}, Subject: "git ls-files",
	})
	if err != nil {
		return nil, err
	}
	return strings.FieldsFunc(string(result.Stdout), func(r rune) bool { return r == 0 }), nil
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
// one is marked as assume-unchanged or skip-worktree, or when a submodule has another commit.
func contentOf(ctx context.Context, run child.Runner, repositories, folders []string) (content [sha256.Size]byte, _ error) {
	h := sha256.New()
	for _, tree := range repositories {
		names, err := tracked(ctx, run, tree)
		if err != nil {
			return content, err
		}
		for _, name := range names {
			if err := cmp.Or(context.Cause(ctx), hashFile(h, tree, name)); err != nil {
				return content, err
			}
		}
	}
	for _, folder := range folders {
		root, err := filepath.EvalSymlinks(folder)
		if err != nil {
			return content, err
		}
		err = filepath.WalkDir(root, func(path string, _ fs.DirEntry, err error) error {
			if err := cmp.Or(err, context.Cause(ctx)); err != nil {
				return err
			}
			return hashFile(h, root, strings.TrimPrefix(path, root))
		})
		if err != nil {
			return content, err
		}
	}
	return [sha256.Size]byte(h.Sum(nil)), nil
}

// hashFile adds those properties of a file to h that its copy in the store has, too.
func hashFile(h io.Writer, tree, name string) error {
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
