package delta

import (
	"context"
	"encoding/binary"
	"math/bits"

	"github.com/sourcegraph/conc/pool"
)

const (
	// An estimate packs up to about so many samples of sampleSize bytes, each against sampleWindow bytes.
	samples                  = 32
	sampleSize, sampleWindow = 1 << 20, 4 << 20
	// A sample costs the reading of all before it. An odd number keeps the samples of a large path apart.
	farthestSample = 127 << 20
)

// sample is parts of a bundle that stand for so many bytes.
type sample struct {
	bundle Bundle
	parts  []Part
	weight int64
}

// Estimate returns how many bytes the bundles take as patches and whole. It takes a few seconds however large they are.
func (p *Packer) Estimate(ctx context.Context, bundles []Bundle) (patches, whole int64, err error) {
	defer p.Hold()()
	work := pool.NewWithResults[[2]float64]().WithErrors().WithFirstError().WithMaxGoroutines(p.Workers())
	for _, s := range chooseSamples(bundles) {
		work.Go(func() ([2]float64, error) {
			patch, err := p.patch(ctx, s.bundle, s.parts)
			if len(patch.Frames) == 0 {
				patch.Size = patch.Whole
			}
			times := float64(s.weight) / float64(s.parts[0].New.Size)
			return [2]float64{times * float64(patch.Size), times * float64(patch.Whole)}, err
		})
	}
	all, err := work.Wait()
	for _, sizes := range all {
		patches, whole = patches+int64(sizes[0]), whole+int64(sizes[1])
	}
	return patches, whole, err
}

// chooseSamples takes all of few bytes, and otherwise pieces at equal distances. Their places depend on the bundle, and
// the distance is a power of two, so that hosts with similar closures share most samples.
func chooseSamples(bundles []Bundle) (chosen []sample) {
	total := int64(0)
	for _, b := range bundles {
		fresh, _ := b.Sizes()
		total += fresh
	}
	distance := int64(1) << bits.Len64(uint64(total/samples)) // #nosec G115 -- a sum of sizes
	for _, b := range bundles {
		fresh, _ := b.Sizes()
		if total <= partSize {
			chosen = append(chosen, sample{b, b.parts(partSize, windowSize), fresh})
			continue
		}
		key := b.key()
		for at := int64(binary.BigEndian.Uint64(key[:])>>1) % distance; at < fresh; at += distance {
			chosen = append(chosen, sample{b, []Part{b.part(max(min(at%farthestSample, fresh-sampleSize), 0), sampleSize, sampleWindow)}, 0})
		}
	}
	if total > partSize {
		for i := range chosen {
			chosen[i].weight = total / int64(len(chosen))
		}
	}
	return chosen
}
