package delta

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/sourcegraph/conc/pool"
)

const (
	// timedSamples is how many samples each worker packs for [Packer.Rate].
	timedSamples = 2
	// rateAge is how long a measurement counts: builds may have kept the processors busy.
	rateAge = 30 * time.Second
)

// timing is what [Packer.Rate] knows. lock guards the rest.
type timing struct {
	lock  chan struct{}
	rate  float64
	at    time.Time
	hosts int
}

// Rate returns how many bytes of archives a worker serves in a second while the others work, too. Call it once for each host that
// could get patches: a patch mostly serves all of them, so the second one gets twice the measured rate. There must be a bundle.
func (p *Packer) Rate(ctx context.Context, bundles []Bundle) (float64, error) {
	t := &p.timing
	if err := acquire(ctx, t.lock); err != nil {
		return 0, err
	}
	defer func() { <-t.lock }()
	if time.Since(t.at) > rateAge {
		rate, err := p.measure(ctx, bundles)
		if err != nil {
			return 0, err
		}
		t.rate, t.at = rate, time.Now()
	}
	t.hosts++
	return t.rate * float64(t.hosts), nil
}

// measure times the beginnings of the largest bundles.
func (p *Packer) measure(ctx context.Context, bundles []Bundle) (float64, error) {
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
	return float64(bytes) / took.Seconds(), nil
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
