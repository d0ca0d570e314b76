package storefiles

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/klauspost/compress/zstd"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

func initrdText(file string) string {
	return scripts.Program("initrd.sh", shell.Vars{"initrd": file}).String()
}

// Initrd unpacks one on the host. It returns nil for a file that is no archive.
func (f There) Initrd(ctx context.Context, file string) (*danger.Initrd, error) {
	if !strings.HasPrefix(filepath.Clean(file), f.Dir+"/") {
		return nil, nil
	}
	var answer strings.Builder
	if err := f.Host.Run(ctx, remote.Script{Doing: "reading an initrd", Text: initrdText(file), Output: &answer, Most: mostFilesAnswer}); err != nil {
		return nil, err
	}
	initrd, name := &danger.Initrd{}, ""
	for line := range strings.Lines(answer.String()) {
		switch kind, text, _ := strings.Cut(strings.TrimSuffix(line, "\n"), " "); kind {
		case "file":
			name = text
			initrd.AddFile(name)
		case "line":
			initrd.AddText(name, text)
		case "end":
			return initrd, nil
		case "unknown":
			return nil, nil
		}
	}
	return &danger.Initrd{Failure: "the host could not unpack " + file}, nil
}

var errNoArchive = errors.New("it is no cpio archive")

// Initrd unpacks one on this machine. It returns nil for a file that is no archive.
func (f Here) Initrd(ctx context.Context, file string) (*danger.Initrd, error) {
	realDir, err := filepath.EvalSymlinks(f.Dir)
	if err != nil {
		return nil, err
	}
	real, info := f.resolve(realDir, file)
	if info == nil || !info.Mode().IsRegular() {
		return nil, nil
	}
	opened, err := os.Open(real) // #nosec G304 -- a file in the store
	if err != nil {
		return nil, err
	}
	defer func() { _ = opened.Close() }()
	initrd := &danger.Initrd{}
	switch err := unpack(ctx, opened, initrd); {
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case errors.Is(err, errNoArchive):
		return nil, nil
	case err != nil:
		return &danger.Initrd{Failure: err.Error()}, nil
	}
	return initrd, nil
}

// unpack reads what the kernel's buffer-format.rst describes: uncompressed archives, as with microcode, and then a compressed one.
func unpack(ctx context.Context, from io.Reader, into *danger.Initrd) error {
	r := bufio.NewReader(from)
	magic, err := readArchives(ctx, r, into)
	begins := func(prefix string) bool { return strings.HasPrefix(magic, prefix) }
	var inner io.Reader
	switch {
	case err != nil || magic == "":
		return err
	case begins("\x28\xb5\x2f\xfd"):
		decoder, err := zstd.NewReader(r, zstd.WithDecoderConcurrency(1))
		if err != nil {
			return err
		}
		defer decoder.Close()
		inner = decoder
	case begins("\x1f\x8b"):
		if inner, err = gzip.NewReader(r); err != nil {
			return err
		}
	case slices.ContainsFunc([]string{"\xfd7zX", "\x5d\x00", "BZh", "\x02\x21\x4c\x18", "\x89LZO"}, begins):
		return errors.New("it is compressed with neither zstd nor gzip, so `apply` will check it on the host")
	default:
		return errNoArchive
	}
	if magic, err = readArchives(ctx, bufio.NewReader(inner), into); magic != "" {
		return errors.New("its archive is damaged")
	}
	return err
}

// readArchives reads cpio entries and the zeros between them. It returns the first bytes of whatever else follows.
func readArchives(ctx context.Context, r *bufio.Reader, into *danger.Initrd) (string, error) {
	const newc = "070701"
	for ctx.Err() == nil {
		magic, err := r.Peek(len(newc))
		switch {
		case err != nil && !errors.Is(err, io.EOF):
		case len(magic) > 0 && magic[0] == 0:
			_, err = r.Discard(1)
		case string(magic) == newc:
			err = readEntry(r, into)
		default:
			return string(magic), nil
		}
		if err != nil {
			return "", fmt.Errorf("its archive is damaged: %w", err)
		}
	}
	return "", ctx.Err()
}

func readEntry(r io.Reader, into *danger.Initrd) error {
	const headerSize, sizeAt, nameSizeAt = 110, 54, 94
	header := make([]byte, headerSize)
	_, err := io.ReadFull(r, header)
	size, sizeErr := strconv.ParseUint(string(header[sizeAt:][:8]), 16, 32)
	nameSize, nameErr := strconv.ParseUint(string(header[nameSizeAt:][:8]), 16, 16)
	if err := cmp.Or(err, sizeErr, nameErr); err != nil {
		return err
	}
	padded := make([]byte, (headerSize+nameSize+3)&^3-headerSize)
	if _, err := io.ReadFull(r, padded); err != nil {
		return err
	}
	name := strings.TrimRight(string(padded), "\x00")
	var text strings.Builder
	content := io.Discard
	if into.AddFile(name) && size <= files.MostBundle {
		content = &text
	}
	_, err = io.CopyN(content, r, int64(size)) // #nosec G115 -- it has 32 bits
	into.AddText(name, text.String())
	return err
}
