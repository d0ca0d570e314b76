package delta

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"

	"github.com/klauspost/compress/zstd"
	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// encoder is the memory of one worker.
type encoder struct {
	// best packs against a window; the other levels forget most of a large dictionary. plain is for comparison.
	best, plain *zstd.Encoder
	window      []byte
	packed      bytes.Buffer
}

// patch packs parts of a bundle, and has keep store each.
func (e *encoder) patch(ctx context.Context, root string, b Bundle, parts []Part, keep func(Part, []byte) (Frame, error)) (Patch, error) {
	fresh := archives(ctx, root, b, func(p Pair) narinfo.NarInfo { return p.New })
	defer fresh.close()
	old := archives(ctx, root, b, func(p Pair) narinfo.NarInfo { return p.Old })
	defer old.close()
	var patch Patch
	e.window = e.window[:0]
	for i, part := range parts {
		if err := e.slide(old, part.Old); err != nil {
			return Patch{}, err
		}
		whole, err := e.pack(fresh, part.New)
		if err != nil {
			return Patch{}, err
		}
		patch.Size, patch.Whole = patch.Size+int64(e.packed.Len()), patch.Whole+whole
		if i == 0 && !pays(patch, len(parts) > 1) {
			break
		}
		frame, err := keep(part, e.packed.Bytes())
		if err != nil {
			return Patch{}, err
		}
		patch.Frames = append(patch.Frames, frame)
	}
	return patch, nil
}

// pays reports whether the first part of a patch saves enough: half, if more is to be packed. A finished patch only has to beat
// a public cache, whose xz saves about a quarter.
func pays(first Patch, more bool) bool {
	if more {
		return first.Size <= first.Whole/2
	}
	return first.Size <= first.Whole*3/4
}

// slide fills the window with a range of the old archives. It keeps what it has of that.
func (e *encoder) slide(old *stream, to Range) error {
	kept := max(old.at-to.At, 0)
	copy(e.window, e.window[int64(len(e.window))-kept:])
	w := bytes.NewBuffer(slices.Grow(e.window[:kept], int(to.Size-kept)))
	err := old.copy(struct{ io.Writer }{w}, Range{to.At + kept, to.Size - kept}) // ReadFrom would grow a full buffer
	e.window = w.Bytes()
	return err
}

// pack packs a range of the new archives against the window, and returns its size without one.
func (e *encoder) pack(fresh *stream, r Range) (whole int64, err error) {
	// Without an id, zstd takes the dictionary for the file of --patch-from.
	base := zstd.WithEncoderDictRaw(0, e.window)
	if e.best == nil {
		alone, lean := zstd.WithEncoderConcurrency(1), zstd.WithLowerEncoderMem(true)
		if e.plain, err = zstd.NewWriter(nil, alone, lean); err != nil {
			return 0, err
		}
		if e.best, err = zstd.NewWriter(nil, alone, lean, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(1<<WindowLog)); err != nil {
			return 0, err
		}
	}
	e.packed.Reset()
	var plain bytesize.Counter
	e.plain.Reset(&plain)
	if err := e.best.ResetWithOptions(&e.packed, base); err != nil {
		return 0, err
	}
	err = errors.Join(fresh.copy(io.MultiWriter(e.best, e.plain), r), e.best.Close(), e.plain.Close())
	return plain.Load(), err
}

// stream is archives, one after the other. It is read forwards only.
type stream struct {
	r     io.Reader
	at    int64
	close func()
}

// archives streams those of one side of a bundle, until ctx ends.
func archives(ctx context.Context, root string, b Bundle, side func(Pair) narinfo.NarInfo) *stream {
	r, w := io.Pipe()
	stop := context.AfterFunc(ctx, func() { w.CloseWithError(context.Cause(ctx)) })
	var writing sync.WaitGroup
	writing.Go(func() {
		for _, p := range b {
			if err := nar.Write(w, root+side(p).StorePath, side(p).NarSize); err != nil {
				w.CloseWithError(err)
				return
			}
		}
		w.CloseWithError(fmt.Errorf("packing %s: it is shorter than this machine's store says", side(b[len(b)-1]).StorePath))
	})
	return &stream{r: r, close: func() { stop(); _ = r.Close(); writing.Wait() }}
}

func (s *stream) copy(w io.Writer, r Range) error {
	_, err := io.CopyN(io.Discard, s.r, r.At-s.at)
	if err == nil {
		_, err = io.CopyN(w, s.r, r.Size)
	}
	s.at = r.At + r.Size
	return err
}
