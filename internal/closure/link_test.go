package closure

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/delta"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

func TestSettled(t *testing.T) {
	const enough = 10e6
	for _, tt := range []struct {
		name string
		ms   []time.Duration // of each burst; the first has 128 kB
		want bool
	}{
		{"one burst", []time.Duration{5000}, false},
		{"fast", []time.Duration{1, 2}, true},
		{"too fast for the clock", []time.Duration{0, 0}, true},
		{"slow", []time.Duration{100, 210}, true},
		{"slow start", []time.Duration{100, 100, 100}, false},
		{"after slow start", []time.Duration{100, 100, 190}, true},
		{"a shaper lets the first one pass", []time.Duration{1, 200}, false},
		{"a stall, then fast", []time.Duration{100, 2}, false},
		{"too short to believe", []time.Duration{20, 40}, false},
		{"very slow", []time.Duration{10, 2000}, true},
		{"the last one, slow", []time.Duration{1, 100, 1, 100, 1, 1, 1500}, true},
		{"the last one, fast", []time.Duration{1, 100, 1, 100, 1, 1500, 1}, true},
	} {
		var bursts []burst
		for i, ms := range tt.ms {
			bursts = append(bursts, burst{firstBurst << i, ms * time.Millisecond})
		}
		if got := settled(bursts, enough); got != tt.want {
			t.Errorf("%s: settled is %t", tt.name, got)
		}
	}
}

// timedHost plays link.sh behind a link. Its sessions take a second to begin, and an hour to end.
type timedHost struct {
	Surveyor
	bytesPerSecond int64
	failures       int // of its first sessions
}

func (h *timedHost) Run(ctx context.Context, s remote.Script) error {
	time.Sleep(time.Second)
	if h.failures--; h.failures >= 0 {
		return errors.New("no session")
	}
	in := bufio.NewReaderSize(s.Input, 16)
	for {
		var size int64
		if _, err := fmt.Fscanln(in, &size); err != nil || size == 0 {
			break
		}
		fmt.Fprintln(s.Output)
		_, _ = io.CopyN(io.Discard, in, size)
		time.Sleep(time.Duration(size) * time.Second / time.Duration(h.bytesPerSecond))
		fmt.Fprintln(s.Output)
	}
	select {
	case <-time.After(time.Hour):
	case <-ctx.Done():
	}
	return nil
}

func TestLinkWatch(t *testing.T) {
	for _, tt := range []struct {
		name    string
		host    timedHost
		missing uint64
		waits   bool
	}{
		{name: "fast", host: timedHost{bytesPerSecond: 1 << 33}, missing: worthPatching},
		{name: "slow", host: timedHost{bytesPerSecond: 1 << 17}, missing: worthPatching, waits: true},
		{name: "after a failure", host: timedHost{bytesPerSecond: 1 << 17, failures: 1}, missing: worthPatching, waits: true},
		{name: "more is missing than we thought", host: timedHost{bytesPerSecond: 1 << 17}, missing: 1, waits: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				e, began := Engine{Delta: nodemap.DeltaAuto, Packer: delta.NewPacker("", t.TempDir())}, time.Now()
				link := e.watchLink(t.Context(), &tt.host, []narinfo.NarInfo{{NarSize: tt.missing}})
				defer link.stop()
				rate, err := link.rate(t.Context())
				if ratio := rate / float64(tt.host.bytesPerSecond); err != nil || ratio < 0.99 || ratio > 1.01 {
					t.Errorf("the rate is %v, want %v: %v", rate, tt.host.bytesPerSecond, err)
				}
				if waited := time.Since(began) > time.Hour; waited != tt.waits {
					t.Errorf("waited for the session's end: %t", waited)
				}
			})
		})
	}
}
