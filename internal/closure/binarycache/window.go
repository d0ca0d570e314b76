package binarycache

import (
	"slices"
	"time"
)

const (
	// buffered is the most that ssh and the sockets hold of one archive. Whatever they accept beyond it has left this machine.
	buffered = 3 << 20
	// lookAhead is for how long, beyond two round trips, the archives on their way should keep the link busy.
	lookAhead = 500 * time.Millisecond
	// leastWindow lets a small copy travel at once. leastAfterDrop takes its place on a link that has dropped.
	leastWindow    = 1 << 20
	leastAfterDrop = 128 << 10
)

// Link describes the connection to a host.
type Link struct {
	RoundTrip time.Duration
	// Dropped says that an earlier connection was lost, and Fruitless that the last try completed no path. With each,
	// finishing paths matters more, and keeping the link full less.
	Dropped, Fruitless bool
}

// flight is an archive that a host has asked for and not yet stored.
type flight struct {
	path     string
	size     int64 // unpacked
	written  int64 // after compression
	sent     bool  // all of it is written
	admitted chan struct{}
}

func (f *flight) isLarge() bool { return f.size > smallNar }

// window decides which archives may be on their way at once. They share the link, so the more there are, the later each
// is complete, and the more a lost connection wastes.
//
// Small and large archives are counted apart, so that one large path doesn't hold up hundreds of small ones.
type window struct {
	paced  bool // without it, everything is admitted
	limits Limits
	link   Link

	flights   []*flight
	began     time.Time
	confirmed int64 // the written bytes of the paths that the host has stored
	silent    bool  // the host's Nix seems not to report what it stores
}

// admit adds an archive if there is room for it. There is always room for one of each kind.
func (w *window) admit(f *flight, now time.Time) bool {
	if !w.paced {
		return true
	}
	if w.began.IsZero() {
		w.began = now
	}
	if !w.fitsMemory(f) || w.backlog(f.isLarge()) >= w.size(now) {
		return false
	}
	w.flights = append(w.flights, f)
	return true
}

// fitsMemory reports whether the host can unpack one more archive. [Limits.Jobs] bounds the small ones.
func (w *window) fitsMemory(next *flight) bool {
	if !next.isLarge() {
		return true
	}
	var used int64
	for _, f := range w.flights {
		if f.isLarge() {
			used += unpackCost(f.size, windowSize, w.limits.Buffer)
		}
	}
	return used == 0 || used+unpackCost(next.size, windowSize, w.limits.Buffer) <= w.limits.Memory
}

// backlog estimates how many bytes of one kind of archive wait for the link.
func (w *window) backlog(large bool) int64 {
	var total, ending int64
	for _, f := range w.flights {
		switch {
		case f.isLarge() != large:
		case f.sent:
			total += min(f.written, buffered)
			ending = max(ending, min(f.written, buffered))
		case w.link.Dropped:
			total += f.size
		default: // a fast link needs several compressors at work, however large their paths are
			total += min(f.size, buffered)
		}
	}
	if w.link.Fruitless {
		return total
	}
	// The next archive follows one that is about to end, or the link would idle until the host has confirmed that one.
	return total - ending
}

// size is how many bytes may wait for the link, judging by its speed so far.
func (w *window) size(now time.Time) int64 {
	delivered := w.confirmed
	for _, f := range w.flights {
		delivered += max(0, f.written-buffered)
	}
	rate := float64(delivered) / max(now.Sub(w.began), time.Millisecond).Seconds()
	size := int64(rate * (lookAhead + 2*w.link.RoundTrip).Seconds())
	if w.link.Dropped {
		return max(size, leastAfterDrop)
	}
	return max(size, leastWindow)
}

// finish notes that all of an archive is written.
func (w *window) finish(f *flight) {
	f.sent = true
	if w.silent {
		w.forgetSent()
	}
}

// confirm notes that the host has stored a path.
func (w *window) confirm(path string) {
	w.silent = false
	w.confirmed += w.remove(func(f *flight) bool { return f.path == path })
}

// forgetSent stops waiting for complete archives. If the host has never confirmed one, it doesn't wait for later ones either.
func (w *window) forgetSent() {
	forgotten := w.remove(func(f *flight) bool { return f.sent })
	if forgotten > 0 && w.confirmed == 0 {
		w.silent = true
	}
}

// remove drops the matching archives, and returns how much was written of them.
func (w *window) remove(matches func(*flight) bool) (written int64) {
	for _, f := range w.flights {
		if matches(f) {
			written += f.written
		}
	}
	w.flights = slices.DeleteFunc(w.flights, matches)
	return written
}
