package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/bench/trial"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

const roundTrip = 50 * time.Millisecond

// row is all copies in one way on one link.
type row struct {
	mbit     int
	way      string
	results  []trial.Result
	hostPeak int64
}

func (r row) failed() bool {
	return slices.ContainsFunc(r.results, func(s trial.Result) bool { return s.Failed != "" })
}

// measure measures one case. On each link the ways take turns, in a new order in each round,
// so that what else the machine does meets all.
func (b *bench) measure(ctx context.Context, name string, next generation) ([]row, error) {
	if slices.Contains(b.ways, cache) {
		if err := b.publish(ctx, next); err != nil {
			return nil, err
		}
	}
	var all []row
	for _, mbit := range b.links {
		var rows []row
		for _, way := range b.ways {
			rows = append(rows, row{mbit: mbit, way: way})
		}
		for round := range b.rounds {
			var due []*row
			for i, r := range rows {
				if !r.failed() {
					due = append(due, &rows[i])
				}
			}
			for i := range due {
				r := due[(i+round)%len(due)]
				if err := b.copy(ctx, r, next); err != nil {
					return nil, fmt.Errorf("%s, %d Mbit/s, %s: %w", name, mbit, r.way, err)
				}
				s := r.results[round]
				fmt.Fprintf(os.Stderr, "%s, %d Mbit/s, %s: %.2f s, %d bytes %s\n", name, mbit, r.way, s.Seconds, wire(s), s.Failed)
			}
		}
		all = append(all, rows...)
	}
	return all, nil
}

// copy adds one copy to a row, and leaves the host with only the old generation again.
func (b *bench) copy(ctx context.Context, r *row, next generation) error {
	relay, err := b.relay(ctx, r.way, r.mbit)
	if err != nil {
		return err
	}
	stop := trial.WatchMemory(ctx, b.rig.Host(trial.Host))
	result, err := trial.Copy(ctx, b.rig, relay, ways[r.way], next.toplevel, b.limit)
	peak, watched := stop()
	if err := errors.Join(err, watched, relay.Close()); err != nil {
		return err
	}
	r.results, r.hostPeak = append(r.results, result), max(r.hostPeak, peak)
	if result.Failed == "" {
		if err := b.verify(ctx, next); err != nil {
			return err
		}
	}
	return b.remove(ctx, next)
}

// relay opens the link that a way uses.
func (b *bench) relay(ctx context.Context, way string, mbit int) (*rig.Relay, error) {
	link := rig.LinkSpec{Latency: roundTrip / 2, BytesPerSecond: mbit * 1e6 / 8}
	if way == cache {
		return b.cacheRelay(ctx, link)
	}
	return b.rig.Relay(ctx, b.rig.Host(trial.Host), 22, link)
}
