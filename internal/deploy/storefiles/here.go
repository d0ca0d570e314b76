package storefiles

import (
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

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// Here is the [files.Store] of the deployer, which may lack the programs that storefiles.sh calls.
type Here struct {
	// Dir is the folder of the store.
	Dir string
	// NoDigests leaves large files unread.
	NoDigests bool
	// Nix is needed only for References.
	Nix child.Runner
}

// resolve returns the real path of something in the store, below Dir even if that is a link itself; else nothing.
func (f Here) resolve(realDir, path string) (string, fs.FileInfo) {
	path, err := filepath.EvalSymlinks(path)
	rest, inside := strings.CutPrefix(path, realDir+"/")
	if err != nil || !inside {
		return "", nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return "", nil
	}
	return f.Dir + "/" + rest, info
}

// List implements [files.Store].
func (f Here) List(ctx context.Context, folders []files.Folder) ([]files.Listing, error) {
	all, room := make([]files.Listing, len(folders)), files.MostListed
	for i, folder := range folders {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		listing, err := listHere(nil, folder.Path, folder.Closed, min(files.MostEntries, room))
		room -= len(listing)
		switch {
		case err == nil:
			all[i] = listing
		case !errors.Is(err, errTooManyFiles) && !errors.Is(err, fs.ErrNotExist):
			return nil, err
		}
	}
	return all, nil
}

var errTooManyFiles = errors.New("too many files")

// listHere appends a path and all that is below it.
func listHere(listing files.Listing, path string, closed []string, most int) (files.Listing, error) {
	if len(listing) >= most {
		return listing, errTooManyFiles
	}
	info, err := os.Lstat(path)
	if err != nil {
		return listing, err
	}
	switch {
	case info.Mode().Type() == fs.ModeSymlink:
		link, err := os.Readlink(path)
		return append(listing, files.Entry{Path: path, Link: link}), err
	case !info.IsDir():
		return append(listing, files.Entry{Path: path, Size: info.Size(), Executable: info.Mode()&0o100 != 0}), nil
	}
	listing = append(listing, files.Entry{Path: path, Folder: true})
	if slices.Contains(closed, path) {
		return listing, nil
	}
	dir, err := os.Open(path) // #nosec G304 -- a folder in the store
	if err != nil {
		return listing, err
	}
	names, err := dir.Readdirnames(most + 1 - len(listing))
	_ = dir.Close()
	if err != nil && !errors.Is(err, io.EOF) {
		return listing, err
	}
	if len(listing)+len(names) > most {
		return listing, errTooManyFiles
	}
	for _, name := range names {
		if listing, err = listHere(listing, path+"/"+name, closed, most); err != nil {
			return listing, err
		}
	}
	return listing, nil
}

// Read implements [files.Store].
func (f Here) Read(ctx context.Context, paths []string, mostText int64) ([]files.Content, error) {
	realDir, err := filepath.EvalSymlinks(f.Dir)
	if err != nil {
		return nil, err
	}
	all := make([]files.Content, len(paths))
	room, digestRoom := int64(files.MostTexts), int64(files.MostDigests)
	for i, path := range paths {
		real, info := f.resolve(realDir, path)
		if info == nil || (!info.IsDir() && (!info.Mode().IsRegular() || info.Mode()&0o004 == 0)) {
			continue
		}
		c := &all[i]
		c.Real, c.Size, c.Folder = real, info.Size(), info.IsDir()
		switch {
		case ctx.Err() != nil:
			err = ctx.Err()
		case c.Folder:
		case c.Size <= min(mostText, room):
			var text []byte
			text, err = os.ReadFile(real) // #nosec G304 -- a file in the store
			c.Whole, c.Text = true, string(text)
			room -= c.Size
		case !f.NoDigests && c.Size <= min(files.MostDigested, digestRoom):
			c.Digest, err = digestOf(real)
			digestRoom -= c.Size
		}
		if err != nil {
			return nil, err
		}
	}
	return all, nil
}

func digestOf(path string) (string, error) {
	file, err := os.Open(path) // #nosec G304 -- a file in the store
	if err != nil {
		return "", err
	}
	defer func() { _ = file.Close() }()
	sum := sha256.New()
	_, err = io.Copy(sum, file)
	return fmt.Sprintf("%x", sum.Sum(nil)), err
}
