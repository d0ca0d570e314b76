package binarycache

import (
	"context"
	"slices"
	"sync"
	"time"
)

// gate holds back the archives that a host asks for until its [window] has room for them.
type gate struct {
	mu      sync.Mutex
	window  window
	waiting []*flight // in the order of the requests
}

// Pace limits the archives that are on their way at once, from now on. Call it before each command that fetches from the
// cache, and call [Cache.Arrived] for each path that the host has stored.
func (s *Cache) Pace(limits Limits, link Link) {
	s.gate.update(func(w *window) { *w = window{paced: true, limits: limits, link: link} })
}

// Arrived says that the host has stored a path, which makes room for the next ones.
func (s *Cache) Arrived(path string) {
	s.gate.update(func(w *window) { w.confirm(path) })
}

// Unblock stops waiting for the archives that were sent completely. It is for a host that has said nothing about them for
// long, as when it has rejected one.
func (s *Cache) Unblock() { s.gate.update((*window).forgetSent) }

// enter waits until an archive may be sent.
func (g *gate) enter(ctx context.Context, path string, size int64) (*flight, error) {
	f := &flight{path: path, size: size, admitted: make(chan struct{})}
	g.update(func(w *window) {
		w.remove(func(old *flight) bool { return old.path == path }) // the host has given up on that one
		g.waiting = append(g.waiting, f)
	})
	select {
	case <-f.admitted:
		return f, nil
	case <-ctx.Done():
		g.abandon(f)
		return nil, ctx.Err()
	}
}

// abandon gives up the place of an archive that will not arrive.
func (g *gate) abandon(f *flight) {
	same := func(other *flight) bool { return other == f }
	g.update(func(w *window) {
		w.remove(same)
		g.waiting = slices.DeleteFunc(g.waiting, same)
	})
}

// update changes the window, and admits the archives that fit then. None overtakes an earlier one of its own kind.
func (g *gate) update(change func(*window)) {
	g.mu.Lock()
	defer g.mu.Unlock()
	change(&g.window)
	now := time.Now()
	blocked := map[bool]bool{} // by whether the archives are large
	left := g.waiting[:0]
	for _, f := range g.waiting {
		if !blocked[f.isLarge()] && g.window.admit(f, now) {
			close(f.admitted)
			continue
		}
		blocked[f.isLarge()] = true
		left = append(left, f)
	}
	g.waiting = left
}
