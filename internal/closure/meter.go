package closure

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

const (
	// interval is how often the operator reads about progress.
	interval = time.Second
	// quiet is after how long without progress we say so, and ask the host for the reason.
	quiet = 10 * time.Second
)

// every calls do at intervals until stop is called, and never after that.
func every(ctx context.Context, interval time.Duration, do func(context.Context)) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
				do(ctx)
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// meter reports what the host has until stop is called. describe completes each line for the way that the copy takes.
func (t *transfer) meter(ctx context.Context, describe func(progress string) string) (stop func()) {
	began := time.Now()
	t.arrivals.restart(nil)
	recent := speedometer{{began, t.arrivals.count(began).bytes}}
	var shown string
	return every(ctx, interval, func(context.Context) {
		c := t.arrivals.count(time.Now())
		source, _ := t.arrivals.awaited()
		rate := recent.rate(time.Now(), c.bytes)
		if text := describe(progressText(c, rate, source)); text != shown {
			t.job.Meter(text)
			shown = text
		}
	})
}

// speedometer has the samples of a copy's last seconds, the oldest first. It is never empty.
type speedometer []sample

type sample struct {
	at    time.Time
	bytes int64
}

// rate adds a sample, and returns the bytes a second within the window. After a stall, it measures from the stall's end.
func (s *speedometer) rate(now time.Time, bytes int64) float64 {
	const window = 5 * time.Second
	samples := *s
	first, last := samples[0], samples[len(samples)-1]
	hasStalled := last.bytes == first.bytes && last.at.Sub(first.at) >= window
	startsOver := bytes < last.bytes
	if (hasStalled && bytes > last.bytes) || startsOver {
		samples = speedometer{{last.at, min(last.bytes, bytes)}}
	}
	for len(samples) > 1 && now.Sub(samples[1].at) >= window {
		samples = samples[1:]
	}
	*s = append(samples, sample{now, bytes})
	return float64(bytes-samples[0].bytes) / now.Sub(samples[0].at).Seconds()
}

// withDetail is for a [transfer.meter] whose lines all end with the same words.
func withDetail(detail string) func(string) string {
	return func(progress string) string { return progress + ", " + detail }
}

// progressText is one line of progress. rate is in bytes a second. A narrow terminal cuts off the end, so the details come last.
func progressText(c counts, rate float64, awaited string) string {
	text := fmt.Sprintf("%s of %s, ", bytesize.Text(c.bytes), bytesize.Text(c.allBytes))
	switch {
	case c.idle >= quiet && c.isHidden:
		text += "only root sees unfinished paths"
	case c.idle >= quiet && awaited != "" && awaited != anyCache:
		text += fmt.Sprintf("nothing has arrived for %v from %s", c.idle.Truncate(quiet), awaited)
	case c.idle >= quiet:
		text += fmt.Sprintf("nothing has arrived for %v", c.idle.Truncate(quiet))
	default:
		text += bytesize.Text(int64(rate)) + "/s"
	}
	return text + fmt.Sprintf(", %d of %d paths", c.paths, c.allPaths)
}

// reportLock reports whether the host's store is known to wait for a lock, and tells the operator who holds it.
func (t *transfer) reportLock(ctx context.Context) bool {
	var answer bytes.Buffer
	// A failure here doesn't matter to the copy.
	_ = t.h.Run(ctx, remote.Script{Doing: "asking the host what it waits for", Text: program("lockholder.sh", nil), Output: &answer, Timeout: quiet, Beside: true})
	holder := strings.TrimSpace(answer.String())
	if holder != "" {
		t.job.Progress("the host's store waits for a lock that another process there holds: " + holder)
	}
	return holder != ""
}
