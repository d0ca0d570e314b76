package closure

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const (
	// firstBurst is the size of the first burst that measures a link. Each further one has twice that of the last.
	firstBurst = 128 << 10
	mostBursts = 7
	// measureTimeout bounds a measurement.
	measureTimeout = time.Minute
)

// burst is bytes that were sent at once, and how long they took to arrive behind the first one.
type burst struct {
	bytes int64
	took  time.Duration
}

// rate is in bytes per second.
func (b burst) rate() float64 { return float64(b.bytes) / max(b.took, time.Microsecond).Seconds() }

// settled reports whether the last burst shows the speed of a link, as far as it is below enough. One burst can pass a
// shaper at any speed, and TCP's slow start doubles the speed with each round trip. So two must agree.
func settled(bursts []burst, enough float64) bool {
	if len(bursts) < 2 {
		return false
	}
	before, last := bursts[len(bursts)-2], bursts[len(bursts)-1]
	if last.rate() >= enough {
		return before.rate() >= enough || len(bursts) == mostBursts
	}
	// A busy machine can stall a short burst.
	steady := last.took >= 50*time.Millisecond && last.rate() < 1.4*before.rate() && before.rate() < 1.4*last.rate()
	return steady || last.took >= 2*time.Second || len(bursts) == mostBursts
}

// stopwatch times what happens between two lines of a host. It keeps the last line, and the first few times.
type stopwatch struct {
	laps  chan time.Duration
	began time.Time
	last  bytes.Buffer
}

func newStopwatch() *stopwatch { return &stopwatch{laps: make(chan time.Duration, mostBursts)} }

func (s *stopwatch) Write(p []byte) (int, error) {
	for _, b := range p {
		switch {
		case b != '\n':
			s.last.WriteByte(b)
		case s.began.IsZero():
			s.began = time.Now()
		default:
			select {
			case s.laps <- time.Since(s.began):
			default:
			}
			s.began = time.Time{}
		}
	}
	return len(p), nil
}

// linkWatch measures the link of one copy.
type linkWatch struct {
	host   Surveyor
	enough float64

	// The early measurement sets known, and closes judged before it ends. Without one, that is closed from the start.
	early  sync.WaitGroup
	cancel context.CancelFunc
	judged chan struct{}
	known  float64 // 0 after a failure
}

// watchLink begins at once if the host probably lacks much, so that the measurement takes no time of its own.
func (e Engine) watchLink(ctx context.Context, h Surveyor, probablyMissing []narinfo.NarInfo) *linkWatch {
	ctx, cancel := context.WithCancel(ctx)
	l := &linkWatch{host: h, cancel: cancel, judged: make(chan struct{})}
	if e.Packer != nil {
		l.enough = e.fastEnough()
	}
	if e.Delta != nodemap.DeltaAuto || e.Via != nil || !e.thinksOfPatches(probablyMissing) {
		close(l.judged)
		return l
	}
	l.early.Go(func() {
		m := startMeasurement(ctx, h)
		l.known, _ = m.rate(l.enough) // after a failure, rate measures again
		close(l.judged)
		m.wait()
	})
	return l
}

// fast reports whether a rate rules out patches.
func (l *linkWatch) fast(rate float64) bool { return rate > 0 && rate >= l.enough }

// rate is in bytes a second.
func (l *linkWatch) rate(ctx context.Context) (rate float64, err error) {
	<-l.judged
	if l.fast(l.known) {
		return l.known, nil
	}
	if l.early.Wait(); l.known == 0 {
		m := startMeasurement(ctx, l.host)
		defer m.wait()
		l.known, err = m.rate(l.enough)
	}
	return l.known, err
}

// stop ends the early measurement. l may be nil.
func (l *linkWatch) stop() {
	if l != nil {
		l.cancel()
		l.early.Wait()
	}
}

// measurement is a session in which a host times bursts. The bytes that ssh accepts say nothing, because it buffers megabytes.
type measurement struct {
	input *io.PipeWriter
	watch *stopwatch
	ended chan struct{}
	err   error // is set when ended is closed
}

// startMeasurement opens the session. The caller must call wait.
func startMeasurement(ctx context.Context, h Surveyor) *measurement {
	r, w := io.Pipe()
	m := &measurement{input: w, watch: newStopwatch(), ended: make(chan struct{})}
	go func() {
		defer close(m.ended)
		m.err = h.Run(ctx, remote.Script{
			Doing: "measuring the link", Text: program("link.sh", nil),
			Attended: true, AsLogin: true, Argument: true, Input: r, Output: m.watch, Most: 1 << 10, Timeout: measureTimeout,
		})
		_ = r.Close()
	}()
	return m
}

// rate returns how many bytes a second reach the host, or at least enough.
func (m *measurement) rate(enough float64) (float64, error) {
	if bursts := sendBursts(m.input, m.watch.laps, m.ended, enough); settled(bursts, enough) {
		return bursts[len(bursts)-1].rate(), nil
	}
	if limit, ok := errors.AsType[*remote.LimitError](m.err); ok && limit.Late {
		return burst{firstBurst, measureTimeout}.rate(), nil // the slowest links need patches most
	}
	return 0, cmp.Or(m.err, errors.New("measuring the link: the host's answer ends early"))
}

// wait ends the session, which takes a round trip.
func (m *measurement) wait() {
	_, _ = io.WriteString(m.input, "0\n") // the next command notices a lost connection
	_ = m.input.Close()
	<-m.ended
}

// sendBursts sends them until they have settled or the session has ended. The second one doesn't wait for the first, which saves a round trip.
func sendBursts(w io.Writer, laps <-chan time.Duration, ended <-chan struct{}, enough float64) (arrived []burst) {
	for sent := 0; !settled(arrived, enough); {
		for ; sent < max(len(arrived)+1, 2); sent++ {
			// Random, because ssh may compress. A failed write ends the script.
			_, _ = fmt.Fprintln(w, firstBurst<<sent)
			_, _ = io.CopyN(w, rand.Reader, firstBurst<<sent)
		}
		select {
		case took := <-laps:
			arrived = append(arrived, burst{firstBurst << len(arrived), took})
		case <-ended:
			return arrived
		}
	}
	return arrived
}

// measureDownload returns how many bytes of a path's archive a host gets from its own caches in a second; 0 if they
// lack it.
func measureDownload(ctx context.Context, h Surveyor, caches []string, path string) (rate float64, err error) {
	watch := newStopwatch()
	err = h.Run(ctx, remote.Script{
		Doing: "measuring the host's own caches", Text: downloadText(caches, path), Output: watch, Most: 1 << 10, Timeout: measureTimeout,
	})
	size, unread := strconv.ParseInt(strings.TrimSpace(watch.last.String()), 10, 64)
	if err != nil || unread != nil || len(watch.laps) == 0 {
		return 0, err
	}
	return burst{size, <-watch.laps}.rate(), nil
}

func downloadText(caches []string, path string) string {
	return program("download.sh", shell.Vars{"caches": strings.Join(caches, " "), "path": path})
}
