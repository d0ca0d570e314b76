package closure

import (
	"path"
	"strings"
	"sync"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"
)

const (
	// stallLimit is how long nothing may move before a copy leaves the source that it waits for.
	stallLimit = 30 * time.Second
	// busyLimit takes its place if the silence may be healthy.
	busyLimit = 5 * time.Minute
	// slowToStore is the size from which a host may need long to sync or deduplicate a path that it has unpacked.
	slowToStore = 50 << 20
)

// timeToStore is how long a slow host may be silent while it stores, syncs and deduplicates so many bytes that have arrived.
func timeToStore(bytes int64) time.Duration {
	const bytesPerSecond = 500_000
	return busyLimit + time.Duration(bytes/bytesPerSecond)*time.Second
}

// anyCache stands for a source that has stalled without Nix naming it.
const anyCache = "*"

// arrivals is what a host has reported about the paths that it lacked. It ignores all other paths.
// Several goroutines may use it.
type arrivals struct {
	mu         sync.Mutex
	paths      map[string]*arrival // by their names in the store
	moved      time.Time           // when something last happened
	sampled    time.Time           // when the host last listed what it is writing
	staging    staging             // as of that list
	sawWriting bool                // a list has shown where the host's Nix unpacks paths
}

// staging describes the folders /nix/store/tmp-*. Since Nix 2.34.9, each path grows in one of them, whose name doesn't say which
// path that is (LocalStore::addToStore).
type staging struct {
	isUsed   bool
	bytes    int64
	isHidden bool // the user can't look into one
}

// arrival is the state of one path.
type arrival struct {
	stage   stage
	since   time.Time
	source  string // empty once it is stored, and for the deployer, which a copy can't leave
	size    int64
	written int64
}

// mayBeSilent reports whether a healthy download of the path can show no growth for minutes.
func (p *arrival) mayBeSilent() bool {
	isLarge := p.size >= slowToStore
	isUnpacked := isLarge && p.written >= p.size/10*9
	// Nix's S3 client and some proxies take a whole archive before they pass on its first byte.
	mayBeBuffered := p.source != "" && p.written == 0 && (isLarge || strings.HasPrefix(p.source, "s3://"))
	return p.stage == fetching && (isUnpacked || mayBeBuffered)
}

type stage int

const (
	lacked stage = iota
	queried
	fetching
	stored
)

// lacks takes the host's answer to what it lacks. What is on its way from a cache keeps its state.
func (a *arrivals) lacks(missing []narinfo.NarInfo) {
	a.mu.Lock()
	defer a.mu.Unlock()
	now := map[string]*arrival{}
	for name, p := range a.paths {
		now[name] = &arrival{stage: stored, size: p.size}
	}
	for _, info := range missing {
		name := path.Base(info.StorePath)
		now[name] = &arrival{size: narSize(info)}
		if p := a.paths[name]; p != nil && p.source != "" {
			now[name] = p
		}
	}
	a.paths = now
}

// restart forgets how far some paths were, unless they are stored.
func (a *arrivals) restart(paths []narinfo.NarInfo) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.moved = time.Now()
	for _, info := range paths {
		if p := a.paths[path.Base(info.StorePath)]; p != nil && p.stage != stored {
			*p = arrival{size: p.size}
		}
	}
}

// isStored reports whether the host has said that it has stored a path.
func (a *arrivals) isStored(storePath string) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.paths[path.Base(storePath)]
	return p != nil && p.stage == stored
}

// advance notes that a path has reached a stage.
func (a *arrivals) advance(storePath string, to stage, source string, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.moved = now
	p := a.paths[path.Base(storePath)]
	if p == nil {
		return
	}
	*p = arrival{stage: to, since: now, source: source, size: p.size}
}

// wrote notes how many bytes of a path are on the host's disk.
func (a *arrivals) wrote(file string, bytes int64, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if p := a.paths[path.Base(file)]; p != nil && p.stage == fetching && bytes != p.written {
		p.written = bytes
		a.sawWriting = true
		a.moved = now
	}
}

// endSample notes that the host has listed all that it is writing.
func (a *arrivals) endSample(s staging, now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if s.bytes != a.staging.bytes {
		a.moved = now
	}
	a.sampled = now
	a.staging = s
	a.sawWriting = a.sawWriting || s.isUsed
}

// move notes a sign of progress that belongs to no path.
func (a *arrivals) move(now time.Time) {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.moved = now
}

// counts show how far a copy is.
type counts struct {
	paths, allPaths int
	bytes, allBytes int64 // unpacked; bytes includes what is written of unfinished paths
	idle            time.Duration
	isHidden        bool // unfinished paths may grow without that showing here
}

func (a *arrivals) count(now time.Time) counts {
	a.mu.Lock()
	defer a.mu.Unlock()
	c := counts{allPaths: len(a.paths), idle: now.Sub(a.moved), isHidden: a.staging.isHidden}
	var unwritten int64
	for _, p := range a.paths {
		c.allBytes += p.size
		switch p.stage {
		case stored:
			c.paths++
			c.bytes += p.size
		case fetching:
			c.bytes += min(p.written, p.size)
			unwritten += max(0, p.size-p.written)
		}
	}
	c.bytes += min(a.staging.bytes, unwritten)
	return c
}

// awaited returns the source that the host waits for, or [anyCache], and whether it has stalled. Only the
// host's samples prove a stall: without them, our own connection may be what stands still.
func (a *arrivals) awaited() (source string, stalled bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	limit := stallLimit
	var last *arrival // a download before a question, and else the latest
	for _, p := range a.paths {
		if p.mayBeSilent() {
			limit = busyLimit
		}
		switch {
		case p.source == "":
		case last == nil || p.stage > last.stage || p.stage == last.stage && p.since.After(last.since):
			last = p
		}
	}
	idle := a.sampled.Sub(a.moved)
	if last != nil {
		return last.source, idle >= limit
	}
	return anyCache, idle >= busyLimit
}

// mayGrowUnseen reports whether a download may be making progress that the samples don't show. If Nix unpacks paths in no place
// that we know, that counts only for a while, because it looks the same as a cache that never sends a first byte.
func (a *arrivals) mayGrowUnseen() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	mayBeElsewhere := !a.sawWriting && a.sampled.Sub(a.moved) < busyLimit
	for _, p := range a.paths {
		if p.stage == fetching && p.source != "" {
			return a.staging.isHidden || mayBeElsewhere
		}
	}
	return false
}

// isStuck reports whether the host has been silent for longer than it can need to store a path that has arrived.
func (a *arrivals) isStuck(now time.Time) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	var largest int64
	for _, p := range a.paths {
		if p.stage == fetching {
			largest = max(largest, p.size)
		}
	}
	return now.Sub(a.moved) >= timeToStore(largest)
}
