package binarycache

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
)

func TestWindowAdmits(t *testing.T) {
	const ample, slow, fast = 1 << 40, 1e6, 1e9
	for _, tt := range []struct {
		name               string
		size, rate, memory int64
		sent               bool
		link               Link
		want               int
	}{
		{name: "small paths travel together", size: 10_000, rate: slow, want: 64},
		{name: "but not without limit", size: 200_000, rate: slow, want: 6},
		{name: "a slow link takes one large path", size: 9e6, rate: slow, memory: ample, want: 1},
		{name: "and the next when that is ending", size: 2e6, rate: slow, memory: ample, sent: true, want: 2},
		{name: "unless the last try brought nothing", size: 2e6, rate: slow, memory: ample, sent: true, link: Link{Fruitless: true}, want: 1},
		{name: "after a drop, whole sizes count", size: 300e6, rate: fast, memory: ample, link: Link{Dropped: true}, want: 2},
		{name: "a fast link takes all", size: 9e6, rate: fast, memory: ample, want: 64},
		{name: "as far as the memory goes", size: 9e6, rate: fast, memory: 25e6, want: 3},
		{name: "one always fits", size: 9e9, want: 1},
	} {
		now := time.Now()
		w := window{paced: true, limits: Limits{Memory: tt.memory}, link: tt.link, began: now.Add(-time.Second), confirmed: tt.rate}
		for range 64 {
			f := &flight{size: tt.size}
			if w.admit(f, now) && tt.sent {
				f.written = f.size
				w.finish(f)
			}
		}
		if len(w.flights) != tt.want {
			t.Errorf("%s: admitted %d, want %d", tt.name, len(w.flights), tt.want)
		}
	}
}

// Whatever becomes of some archives, the others get their turn. synctest fails the test if one waits for good.
func TestGateNeverBlocks(t *testing.T) {
	random := rand.New(rand.NewPCG(tooltest.Seed(t), 1))
	for round := range 20 {
		synctest.Test(t, func(t *testing.T) {
			s, silent := &Cache{}, round%4 == 0
			s.Pace(Limits{Memory: random.Int64N(50e6)}, Link{Dropped: round%3 == 0})
			var requests sync.WaitGroup
			for i := range 50 {
				size, fate := int64(1)<<random.IntN(26), random.IntN(4)
				requests.Go(func() {
					ctx, cancel := context.WithCancel(t.Context())
					defer cancel()
					if fate == 0 {
						cancel()
					}
					f, err := s.gate.enter(ctx, fmt.Sprint(i), size)
					if err != nil {
						return
					}
					time.Sleep(time.Second)
					if fate == 1 {
						s.gate.abandon(f)
						return
					}
					s.gate.update(func(w *window) {
						f.written = size
						w.finish(f)
					})
					if !silent {
						s.Arrived(f.path)
					}
				})
			}
			if silent {
				time.Sleep(time.Hour)
				s.Unblock()
			}
			requests.Wait()
		})
	}
}

func TestLimits(t *testing.T) {
	large, small := slices.Repeat([]int64{9e6}, 100), slices.Repeat([]int64{9e3}, 100)
	for _, tt := range []struct {
		name                 string
		host                 Capacity
		sizes                []int64
		fromCaches, fromHere int64
	}{
		{"Nix's defaults", Capacity{FreeMemory: 16e9, Jobs: 16, Connections: 25, Buffer: 64 << 20}, large, 64, 64},
		{"nothing is known", Capacity{}, large, 64, 64},
		{"two jobs", Capacity{FreeMemory: 16e9, Jobs: 2}, small, 2, 16},
		{"one connection", Capacity{FreeMemory: 16e9, Connections: 1}, small, 1, 16},
		{"little memory", Capacity{FreeMemory: 256e6, Buffer: 64 << 20}, large, 4, 32},
		{"little memory, small paths", Capacity{FreeMemory: 256e6}, small, 32, 32},
		{"no memory", Capacity{FreeMemory: 1}, large, 1, 16},
	} {
		caches, here := tt.host.ForCaches(tt.sizes, time.Second), tt.host.ForDeployer(time.Second)
		if caches.Jobs != tt.fromCaches || here.Jobs != tt.fromHere || here.Connections <= here.Jobs || here.Buffer > tt.host.Buffer {
			t.Errorf("%s: %+v from caches, %+v from here", tt.name, caches, here)
		}
	}
}
