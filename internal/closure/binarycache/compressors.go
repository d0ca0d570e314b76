package binarycache

import (
	"bytes"
	"context"
	"fmt"
	"io"

	"github.com/klauspost/compress/zstd"
)

const (
	// smallNar is the size in bytes up to which a NAR is compressed in memory and then sent, so
	// that a slow connection doesn't keep its compressor busy.
	smallNar = 256 << 10
	// windowSize is how many bytes back the compressor of a large NAR can refer.
	windowSize = 4 << 20
	// sharedCompressors is how many compressors of each kind the copies share, beside one of each
	// kind for every copy. So the size of a closure doesn't change how much memory a run takes.
	sharedCompressors = 3
	// bestLevel is the level from which a compressor takes 40 MiB. Copies share none then.
	bestLevel = 10
)

// Compressors are a stock of compressors: narrow ones for small NARs, and wide ones. Each copy has one
// of each kind for itself, which no slow host can take away, and all copies of a run share some.
type Compressors struct{ narrow, wide chan *compressor }

// ownCompressors makes those of one copy. They save memory, because a run may have a hundred copies.
func ownCompressors() *Compressors {
	return &Compressors{narrow: fill(1, compressor{window: smallNar}), wide: fill(1, compressor{window: windowSize})}
}

// NewCompressors makes those that the copies of a run share.
func NewCompressors(c Compression) *Compressors {
	if c.Level >= bestLevel {
		return &Compressors{}
	}
	return &Compressors{
		narrow: fill(sharedCompressors, compressor{window: smallNar}),
		wide:   fill(sharedCompressors, compressor{window: windowSize, fast: true}),
	}
}

func fill(n int, template compressor) chan *compressor {
	template.home = make(chan *compressor, n)
	for range n {
		c := template
		c.home <- &c
	}
	return template.home
}

// orNone returns an empty stock for nil.
func (p *Compressors) orNone() *Compressors {
	if p == nil {
		return &Compressors{}
	}
	return p
}

// take waits for a compressor from either stock. It prefers a shared one, which is faster and may have its memory already.
func take(ctx context.Context, own, shared chan *compressor) (*compressor, error) {
	select {
	case p := <-shared:
		return p, nil
	default:
	}
	select {
	case p := <-own:
		return p, nil
	case p := <-shared:
		return p, nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

// compressor compresses one NAR at a time.
type compressor struct {
	home   chan *compressor
	window int
	// fast gives the encoder memory for two windows. With less, it moves its whole window after each block of 128 KiB.
	fast bool

	level   int
	encoder *zstd.Encoder // of level; nil until the first use
	nar     bytes.Buffer
}

// done puts the compressor back.
func (p *compressor) done() { p.home <- p }

// ready makes an encoder for the level, unless there is one.
func (p *compressor) ready(level int) (err error) {
	if p.encoder != nil && p.level == level {
		return nil
	}
	p.level = level
	p.encoder, err = zstd.NewWriter(nil, zstd.WithEncoderLevel(zstd.EncoderLevelFromZstd(level)),
		zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(p.window), zstd.WithLowerEncoderMem(!p.fast),
		zstd.WithEncoderCRC(false)) // Nix checks the hash of the NAR
	if err != nil {
		return fmt.Errorf("preparing to compress: %w", err)
	}
	return nil
}

// stream compresses what archive writes and passes it on to w at once.
func (p *compressor) stream(w io.Writer, level int, archive func(io.Writer) error) error {
	if err := p.ready(level); err != nil {
		return err
	}
	p.encoder.Reset(w)
	err := archive(p.encoder)
	if closed := p.encoder.Close(); err == nil {
		err = closed
	}
	p.encoder.Reset(nil) // lets go of w
	return err
}

// whole returns the compressed NAR, or the NAR itself for level 0. The caller may keep it.
func (p *compressor) whole(level int, archive func(io.Writer) error) ([]byte, error) {
	p.nar.Reset()
	if err := archive(&p.nar); err != nil {
		return nil, err
	}
	if level == 0 {
		return bytes.Clone(p.nar.Bytes()), nil
	}
	if err := p.ready(level); err != nil {
		return nil, err
	}
	return p.encoder.EncodeAll(p.nar.Bytes(), nil), nil
}
