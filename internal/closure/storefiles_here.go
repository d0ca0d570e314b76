package closure

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/files"
)

// FilesHere is the [files.Store] of the deployer, which may lack the programs that storefiles.sh calls.
type FilesHere struct {
	// Dir is the folder of the store.
	Dir string
}

// resolve returns the real path of something in the store, below Dir even if that is a link itself; else nothing.
func (f FilesHere) resolve(realDir, path string) (string, fs.FileInfo) {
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
func (f FilesHere) List(ctx context.Context, folders []files.Folder) ([]files.Listing, error) {
	realDir, err := filepath.EvalSymlinks(f.Dir)
	if err != nil {
		return nil, err
	}
	all := make([]files.Listing, len(folders))
	for i, folder := range folders {
		real, info := f.resolve(realDir, folder.Path)
		if info == nil || !info.IsDir() {
			continue
		}
		l := &all[i]
		if l.Real = real; real == folder.Unless {
			continue
		}
		err := filepath.WalkDir(real, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil || d.IsDir():
				return err
			case len(l.Entries) > folder.Most:
				return fs.SkipAll
			}
			e := files.Entry{Name: path[len(real)+1:]}
			if d.Type() == fs.ModeSymlink {
				e.Link, err = os.Readlink(path)
			}
			if strings.HasPrefix(e.Link, f.Dir+"/") {
				target, _ := os.Stat(path)
				e.Folder = target != nil && target.IsDir()
			}
			l.Entries = append(l.Entries, e)
			return err
		})
		if err != nil {
			return nil, err
		}
	}
	return all, ctx.Err()
}

// Read implements [files.Store].
func (f FilesHere) Read(ctx context.Context, paths []string) ([]files.Content, error) {
	realDir, err := filepath.EvalSymlinks(f.Dir)
	if err != nil {
		return nil, err
	}
	all, room := make([]files.Content, len(paths)), int64(files.MostTexts)
	for i, path := range paths {
		real, info := f.resolve(realDir, path)
		if info == nil || !info.Mode().IsRegular() || info.Mode()&0o004 == 0 {
			continue
		}
		c := &all[i]
		switch c.Real, c.Size = real, info.Size(); {
		case ctx.Err() != nil:
			err = ctx.Err()
		case c.Size <= min(files.MostText, room):
			var text []byte
			text, err = os.ReadFile(real) // #nosec G304 -- a file in the store
			c.Whole, c.Text, room = true, string(text), room-c.Size
		case c.Size <= files.MostDigested:
			c.Digest, err = digestOf(real)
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
