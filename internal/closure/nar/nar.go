// Package nar packs store paths as Nix does.
package nar

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"sync"

	"github.com/nix-community/go-nix/pkg/wire"
)

// copyBuffer is how many bytes of a file are read at once.
const copyBuffer = 64 << 10

// buffers are reused, because most store paths are much smaller than one of them.
var buffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, copyBuffer) }}

// Write writes the tree at path as a NAR, Nix's archive format. The writer of go-nix takes
// headers instead of a tree and rejects a file called "..a" as a step up, so this package
// uses only its wire format.
//
// size is that of the archive as the store has recorded it. It decides whether names have Nix's case hack; see [caseHack].
func Write(w io.Writer, path string, size uint64) error {
	hacked := sync.OnceValue(func() bool { return hasCaseHack(path, size) })
	buffered := buffers.Get().(*bufio.Writer)
	// This hides w's ReadFrom from bufio. That of zstd ends a block at each call, which compresses worse.
	buffered.Reset(struct{ io.Writer }{w})
	err := (&archiver{w: buffered, hacked: hacked}).archive(path)
	buffered.Reset(nil) // lets go of w
	buffers.Put(buffered)
	return err
}

func (a *archiver) archive(path string) error {
	a.strings("nix-archive-1")
	if err := a.node(path); err != nil {
		return fmt.Errorf("packing %s: %w", path, err)
	}
	return a.w.Flush()
}

// archiver writes files, folders and links. After its first error, w writes nothing more, and returns that error for each write.
type archiver struct {
	w *bufio.Writer
	// hacked says whether the tree has the case hack. It is asked only at a name that looks like it.
	hacked func() bool
}

func (a *archiver) strings(words ...string) {
	for _, word := range words {
		_ = wire.WriteString(a.w, word) // the end of the node reports it
	}
}

func (a *archiver) node(path string) error {
	info, err := os.Lstat(path)
	if err != nil {
		return err
	}
	a.strings("(", "type")
	switch mode := info.Mode(); {
	case mode.IsRegular():
		a.strings("regular")
		if mode&0o100 != 0 {
			a.strings("executable", "")
		}
		a.strings("contents")
		if err := a.file(path, info.Size()); err != nil {
			return err
		}
	case mode.IsDir():
		a.strings("directory")
		entries, err := a.entries(path)
		if err != nil {
			return err
		}
		for _, entry := range entries {
			a.strings("entry", "(", "name", entry.name, "node")
			if err := a.node(filepath.Join(path, entry.onDisk)); err != nil {
				return err
			}
			a.strings(")")
		}
	case mode&os.ModeSymlink != 0:
		target, err := os.Readlink(path)
		if err != nil {
			return err
		}
		a.strings("symlink", "target", target)
	default:
		return fmt.Errorf("%s is neither file, directory nor link", path)
	}
	return wire.WriteString(a.w, ")")
}

func (a *archiver) file(path string, size int64) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer func() { _ = f.Close() }()
	// #nosec G115 -- a file's size isn't negative
	if err := wire.WriteUint64(a.w, uint64(size)); err != nil {
		return err
	}
	n, err := io.Copy(a.w, io.LimitReader(f, size))
	if err == nil && n != size {
		err = fmt.Errorf("%s has %d bytes, not %d", path, n, size)
	}
	if err == nil {
		_, err = a.w.Write(make([]byte, (8-size%8)%8))
	}
	return err
}
