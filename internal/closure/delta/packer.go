package delta

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"runtime"
	"sync"
)

// mostWorkers bounds the memory: a worker takes up to 250 MB.
const mostWorkers = 4

// Packer makes each patch once, for all hosts of a run. Its methods may be called at once.
type Packer struct {
	root, dir string
	turns     chan struct{} // one for each worker
	timing    timing

	mu    sync.Mutex
	made  map[request]*entry
	idle  []*encoder // kept while anybody waits for a patch
	users int
	spool *os.File // has all frames, and no name
	end   int64
}

// request names a patch by its bundle and its first part.
type request struct {
	bundle [sha256.Size]byte
	first  Part
}

type entry struct {
	lock  chan struct{}
	patch *Patch
}

// NewPacker makes a packer that keeps patches in a file in dir, which is gone when the process ends. root stands before
// all store paths; it is empty outside of tests.
func NewPacker(root, dir string) *Packer {
	turns := make(chan struct{}, min(runtime.GOMAXPROCS(0), mostWorkers))
	return &Packer{root: root, dir: dir, turns: turns, timing: timing{lock: make(chan struct{}, 1)}, made: map[request]*entry{}}
}

// Workers is how many patches it makes at once.
func (p *Packer) Workers() int { return cap(p.turns) }

// Patch turns the old archives of a bundle into the new ones.
type Patch struct {
	// Frames are in the order of the new archives. There are none if the first part saves too little.
	Frames []Frame
	// Size is their sum, and Whole the size of the same parts if they are compressed without a base.
	Size, Whole int64
}

// Frame is a part, packed.
type Frame struct {
	Part
	spool  io.ReaderAt
	packed Range
}

// Open returns the frame's bytes.
func (f Frame) Open() *io.SectionReader {
	return io.NewSectionReader(f.spool, f.packed.At, f.packed.Size)
}

// Patch returns the patch of a bundle. It waits for a worker, or for whoever makes the same one.
func (p *Packer) Patch(ctx context.Context, b Bundle) (Patch, error) {
	return p.patch(ctx, b, b.parts(partSize, windowSize))
}

func (p *Packer) patch(ctx context.Context, b Bundle, parts []Part) (Patch, error) {
	e := p.entry(request{b.key(), parts[0]})
	if err := acquire(ctx, e.lock); err != nil {
		return Patch{}, err
	}
	defer func() { <-e.lock }()
	if e.patch != nil {
		return *e.patch, nil
	}
	if err := acquire(ctx, p.turns); err != nil {
		return Patch{}, err
	}
	defer func() { <-p.turns }()
	enc := p.take()
	defer p.giveBack(enc)
	patch, err := enc.patch(ctx, p.root, b, parts, p.keep)
	if err == nil {
		e.patch = &patch
	}
	return patch, err
}

func acquire(ctx context.Context, places chan struct{}) error {
	select {
	case places <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

func (p *Packer) entry(r request) *entry {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.made[r] == nil {
		p.made[r] = &entry{lock: make(chan struct{}, 1)}
	}
	return p.made[r]
}

// Hold keeps the workers' memory from one patch to the next, until release is called.
func (p *Packer) Hold() (release func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.users++
	return func() {
		p.mu.Lock()
		defer p.mu.Unlock()
		if p.users--; p.users == 0 {
			p.idle = nil
		}
	}
}

func (p *Packer) take() *encoder {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.idle) == 0 {
		return &encoder{}
	}
	enc := p.idle[len(p.idle)-1]
	p.idle = p.idle[:len(p.idle)-1]
	return enc
}

func (p *Packer) giveBack(enc *encoder) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.users > 0 {
		p.idle = append(p.idle, enc)
	}
}

// keep writes a packed part to the spool.
func (p *Packer) keep(part Part, packed []byte) (Frame, error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.spool == nil {
		spool, err := os.CreateTemp(p.dir, "deploy-ssh-patches.")
		if err == nil {
			err = os.Remove(spool.Name())
		}
		if err != nil {
			return Frame{}, fmt.Errorf("keeping patches: %w", err)
		}
		p.spool = spool
	}
	n, err := p.spool.WriteAt(packed, p.end)
	if err != nil {
		return Frame{}, fmt.Errorf("keeping patches: %w", err)
	}
	p.end += int64(n)
	return Frame{part, p.spool, Range{p.end - int64(n), int64(n)}}, nil
}
