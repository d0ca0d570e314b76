package closure

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// stallError ends a command whose source has stopped sending.
type stallError struct{ source string }

func (e *stallError) Error() string {
	if e.source == anyCache {
		return "the host's caches stopped answering"
	}
	return e.source + " stopped sending"
}

// runWatched runs a script that brings paths, and ends it with a [*stallError] if a source stalls that is its own.
func (t *transfer) runWatched(ctx context.Context, script remote.Script, isOwn func(source string) bool) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var checked, locked time.Time
	defer every(ctx, interval, func(ctx context.Context) {
		if t.arrivals.count(time.Now()).idle < quiet {
			return
		}
		if time.Since(checked) >= quiet {
			if t.reportLock(ctx) {
				locked = time.Now()
			}
			checked = time.Now()
		}
		source, stalled := t.arrivals.awaited()
		if stalled && isOwn != nil && isOwn(source) && time.Since(locked) >= stallLimit {
			cancel(&stallError{source})
		}
	})()
	err := t.h.Run(ctx, script)
	if stall, ok := errors.AsType[*stallError](context.Cause(ctx)); ok && err != nil {
		return stall
	}
	return err
}

// leaveStalled reports whether err is a stall of one of the host's caches. The copy then goes on without that one.
func (t *transfer) leaveStalled(err error) bool {
	stall, ok := errors.AsType[*stallError](err)
	if !ok || len(t.host.caches) == 0 {
		return false
	}
	if t.Via.isAt(stall.source) && !slices.ContainsFunc(t.host.caches, t.Via.isAt) {
		return false // the operator's cache, and none of the host's
	}
	stalled := cachesAt(t.host.caches, stall.source)
	t.host.caches = slices.DeleteFunc(slices.Clone(t.host.caches), func(cache string) bool { return slices.Contains(stalled, cache) })
	t.note(stall.Error() + ", so the host takes the remaining paths from the next source")
	return true
}

// cachesAt returns the caches that Nix means by a source in its messages, or all if none has that address.
func cachesAt(caches []string, source string) []string {
	named := slices.DeleteFunc(slices.Clone(caches), func(cache string) bool { return cacheName(cache) != source })
	if len(named) == 0 {
		return caches
	}
	return named
}

var userInfo = regexp.MustCompile(`://[^/]*@`)

// cacheName is the address of a cache without credentials and parameters, which Nix prints only in part.
func cacheName(address string) string {
	address, _, _ = strings.Cut(address, "?")
	return strings.TrimRight(userInfo.ReplaceAllString(address, "://"), "/")
}
