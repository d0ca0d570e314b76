package delta

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sourcegraph/conc/pool"
)

// timedSamples is how many samples each worker packs for [Packer.Rate].
const timedSamples = 2

// Rate returns how many bytes of archives a worker packs in a second while the others work, too. The first call times the
// beginnings of the largest bundles, of which there must be one. Later calls get the same answer.
func (p *Packer) Rate(ctx context.Context, bundles []Bundle) (float64, error) {
	if err := acquire(ctx, p.timing); err != nil {
		return 0, err
	}
	defer func() { <-p.timing }()
	if p.rate > 0 {
		return p.rate, nil
	}
	defer p.Hold()()
	fresh := func(b Bundle) int64 { size, _ := b.Sizes(); return size }
	bundles = slices.SortedStableFunc(slices.Values(bundles), func(a, b Bundle) int { return cmp.Compare(fresh(b), fresh(a)) })
	work := pool.NewWithResults[time.Duration]().WithErrors().WithFirstError().WithMaxGoroutines(p.Workers())
	bytes := int64(0)
	for _, b := range bundles[:min(len(bundles), timedSamples*p.Workers())] {
		part := b.part(0, sampleSize, sampleSize)
		bytes += part.New.Size
		work.Go(func() (time.Duration, error) { return p.time(ctx, b, part) })
	}
	all, err := work.Wait()
	if err != nil {
		return 0, err
	}
	took := time.Microsecond
	for _, one := range all {
		took += one
	}
	p.rate = float64(bytes) / took.Seconds()
	return p.rate, nil
}

// time packs a part and drops it. A new worker first gets its memory, which takes as long as a sample, but only once.
func (p *Packer) time(ctx context.Context, b Bundle, part Part) (time.Duration, error) {
	if err := acquire(ctx, p.turns); err != nil {
		return 0, err
	}
	defer func() { <-p.turns }()
	enc := p.take()
	defer p.giveBack(enc)
	drop := func(Part, []byte) (Frame, error) { return Frame{}, nil }
	if enc.best == nil {
		if _, err := enc.patch(ctx, p.root, b, []Part{b.part(0, 1<<10, 1<<10)}, drop); err != nil {
			return 0, err
		}
	}
	began := time.Now()
	_, err := enc.patch(ctx, p.root, b, []Part{part}, drop)
	return time.Since(began), err
}
