package closure

import (
	"context"
	"errors"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// ownStore is the source of a stall in which the host itself doesn't take a stream.
const ownStore = ""

// relayLimit is how long a build host may send nothing to the deployer. The host waits a minute for a piece of the stream, and
// can't say whose fault that is.
const relayLimit = 50 * time.Second

// stallError ends a command whose source has stopped sending.
type stallError struct{ source string }

func (e *stallError) Error() string {
	switch e.source {
	case anyCache:
		return "the host's caches stopped answering"
	case ownStore:
		return "the host's Nix stopped storing paths, and has been silent for minutes"
	}
	return e.source + " stopped sending"
}

// downloadStall returns the stall of a command in which the host fetches from caches, or nil.
func (t *transfer) downloadStall() *stallError {
	source, stalled := t.arrivals.awaited()
	isBuildHost := t.job.From != nil && source == t.job.From.Name
	if !stalled || isBuildHost || t.arrivals.mayGrowUnseen() {
		return nil
	}
	return &stallError{source}
}

// streamStall returns the stall of a stream, or nil.
func (t *transfer) streamStall(s stream) *stallError {
	if source, stalled := t.arrivals.awaited(); stalled && source == s.source {
		return &stallError{source}
	}
	if t.arrivals.isStuck(time.Now()) {
		return &stallError{ownStore}
	}
	return nil
}

// runWatched runs a script that brings paths, and ends it with the error of findStall, unless the store waits for a lock.
// findStall may be nil.
func (t *transfer) runWatched(ctx context.Context, script remote.Script, findStall func() *stallError) error {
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
		if findStall == nil || time.Since(locked) < stallLimit {
			return
		}
		if stall := findStall(); stall != nil {
			cancel(stall)
		}
	})()
	return orStall(ctx, t.h.Run(ctx, script))
}

// orStall returns the stall that has cancelled ctx, if that is why a command has failed, and otherwise the command's error.
func orStall(ctx context.Context, err error) error {
	if stall, ok := errors.AsType[*stallError](context.Cause(ctx)); ok && err != nil {
		return stall
	}
	return err
}

// whileSending calls send, and ends it with a [*stallError] if it writes nothing for [relayLimit].
func whileSending(ctx context.Context, source string, to io.Writer, send func(context.Context, io.Writer) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	silence := time.AfterFunc(relayLimit, func() { cancel(&stallError{source}) })
	defer silence.Stop()
	return orStall(ctx, send(ctx, watchedWriter{to, silence}))
}

// watchedWriter restarts a timer after each write. The time in which a write waits for the receiver doesn't count.
type watchedWriter struct {
	to      io.Writer
	silence *time.Timer
}

func (w watchedWriter) Write(p []byte) (int, error) {
	w.silence.Stop()
	defer w.silence.Reset(relayLimit)
	return w.to.Write(p)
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
