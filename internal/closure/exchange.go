package closure

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// exchange has a host fetch what its own caches have, and meanwhile sends it each other path whose references are there.
type exchange struct {
	*transfer
	fetches  map[string]bool // the paths that are left to the host's caches
	patches  *patcher
	download *download // nil while the host fetches nothing
	inTurn   bool      // the host allows too few sessions for both at once
	doing    atomic.Pointer[string]

	triedUnsigned bool // see [exchange.nextStream]
}

// download is a command in which the host fetches from its own caches.
type download struct {
	paths  []narinfo.NarInfo
	cancel context.CancelFunc
	ended  chan struct{}
	err    error // is set when ended is closed
}

// stream is the usual way.
func (t *transfer) stream(ctx context.Context) error {
	b := t.job.From
	switch {
	case b != nil && t.host.notLinux:
		return errors.New("only a Linux host can get its paths from a build host; build them here or on the host itself")
	case b == nil && t.host.noNix: // so we know nothing about its caches
		return whyNot{why: "the host has no nix command"}
	}
	t.paths, t.lacked = sendingOrder(t.paths), sendingOrder(t.lacked)
	t.sent.By = byHostCaches
	x := &exchange{transfer: t, fetches: t.host.mayFetch(), patches: t.newPatcher()}
	defer x.patches.finish(t)
	defer t.meter(ctx, x.describe)()
	err := t.retry(ctx, func() error { return x.try(ctx) }, func(err error) bool { return x.mend(ctx, err) })
	switch {
	case err == nil:
		t.left(nil)
	case errors.Is(err, errNotShort):
		return whyNot{why: "only a Linux host can read a long stream"}
	case !isRefusal(err) || remote.IsLost(err) || ctx.Err() != nil:
	case aboutSignatures(err.Error()) && t.host.untrusted != "":
		return &UnsignedError{User: t.host.untrusted, Reason: err.Error()}
	case aboutSignatures(err.Error()):
		return signatureHint(err.Error())
	case b == nil:
		t.streamError = err
		return whyNot{why: "the host's Nix failed to store the paths"}
	}
	return err
}

// describe completes a line of progress.
func (x *exchange) describe(progress string) string {
	if doing := x.doing.Load(); doing != nil {
		return *doing
	}
	if b := x.job.From; b != nil {
		progress += ", built on " + b.Name
	}
	if sent := x.wire.Load(); sent > 0 {
		return progress + ", sent as " + bytesize.Text(sent)
	}
	return progress
}

// mend reports whether another try over the same connection is worthwhile.
func (x *exchange) mend(ctx context.Context, err error) bool {
	switch {
	case errors.Is(err, remote.ErrRefused) && !x.inTurn:
		x.inTurn = true
		return true
	case x.sourceLost:
		x.sourceLost = false
		return x.job.From.Host.Reopen(ctx) == nil
	}
	if stall, ok := errors.AsType[*stallError](err); ok {
		return stall.source != ownStore
	}
	return isRefusal(err) && !aboutSignatures(err.Error())
}

// try returns nil only when the host's store has said that it has the job's closure.
func (x *exchange) try(ctx context.Context) error {
	if x.dropped && x.fruitless == attempts-1 { // single paths may get through where a bundle doesn't
		x.patches.giveUp(x.lacked, "the connection was lost before a patch was complete")
	}
	if err := x.beginPatches(ctx); err != nil {
		return err
	}
	defer x.endDownload()
	for {
		if d := x.download; d != nil && isClosed(d.ended) {
			x.download = nil
			if d.err == nil {
				return nil
			}
			if err := x.afterDownload(ctx, d); err != nil {
				return err
			}
		}
		x.patches.dropFailed()
		x.beginDownload(ctx)
		paths, packing := x.sendable()
		// While more is to come, a few paths aren't worth a command.
		if isBusy := x.download != nil || packing; isBusy && tiny(paths) || x.download != nil && x.inTurn {
			if x.download == nil {
				x.doing.Store(new("making patches"))
			}
			waited := wait.For(ctx, 50*time.Millisecond)
			x.doing.Store(nil)
			if !waited {
				return context.Cause(ctx)
			}
			continue
		}
		paths = x.nextStream(paths)
		failure := x.send(ctx, paths)
		if failure == nil {
			return nil
		}
		if err := x.afterStream(ctx, paths, failure); err != nil {
			return err
		}
	}
}

// isFetched reports whether a path is to come from the host's own caches.
func (x *exchange) isFetched(path string) bool {
	return x.fetches[path] && len(x.host.caches) > 0 && x.patches.of[path] == nil
}

// beginDownload has the host fetch the paths that need nothing from us, unless it is fetching already.
func (x *exchange) beginDownload(ctx context.Context) {
	if x.download != nil {
		return
	}
	paths := unblocked(x.lacked, func(path string) bool { return !x.isFetched(path) })
	if len(paths) == 0 {
		return
	}
	d := &download{paths: paths[:min(len(paths), mostArguments)], ended: make(chan struct{})}
	for _, p := range d.paths {
		delete(x.sentBy, p.StorePath) // its patch has failed
	}
	config := fetchSettings(x.host.caches, nil, x.cacheLimits(d.paths))
	ctx, d.cancel = context.WithCancel(ctx)
	go func() {
		defer close(d.ended)
		defer d.cancel()
		d.err = x.fetch(ctx, d.paths, pathNames(d.paths), config, x.newOutput())
	}()
	x.download = d
}

func (x *exchange) endDownload() {
	if d := x.download; d != nil {
		d.cancel()
		<-d.ended
		x.download = nil
	}
}

// afterDownload leaves to the stream what the caches have failed to deliver. After a stall, the other caches get a try first.
func (x *exchange) afterDownload(ctx context.Context, d *download) error {
	if isRefusal(d.err) {
		for _, p := range d.paths {
			delete(x.fetches, p.StorePath)
		}
	} else if !x.leaveStalled(d.err) {
		return d.err
	}
	return x.look(ctx)
}

// unconfirmed returns the paths that the host has not reported as stored.
func (x *exchange) unconfirmed(paths []narinfo.NarInfo) []narinfo.NarInfo {
	return lists.Filter(paths, func(p narinfo.NarInfo) bool { return !x.arrivals.isStored(p.StorePath) })
}

// sendable returns the paths that the host can take now, and whether a patch is still being made.
func (x *exchange) sendable() (paths []narinfo.NarInfo, packing bool) {
	lacked := x.lacked
	if x.download != nil {
		lacked = x.unconfirmed(lacked)
	}
	held := x.patches.unfinished()
	packing = len(held) > 0
	for {
		paths = unblocked(lacked, func(path string) bool { return x.isFetched(path) || held[x.patches.of[path]] })
		// A bundle waits until all of its paths can go, or its patch would travel twice.
		before, ready := len(held), lists.Set(pathNames(paths))
		for _, p := range lacked {
			if b := x.patches.of[p.StorePath]; b != nil && !ready[p.StorePath] {
				held[b] = true
			}
		}
		if len(held) == before {
			return paths, packing
		}
	}
}

// nextStream chooses which of the sendable paths travel together. If the store may refuse unsigned paths, a small one goes ahead,
// because the daemon reads a whole path before it refuses it.
func (x *exchange) nextStream(sendable []narinfo.NarInfo) []narinfo.NarInfo {
	if !x.triedUnsigned {
		if unsigned := x.host.unsigned(leaves(sendable)); len(unsigned) > 0 {
			x.triedUnsigned = true
			return []narinfo.NarInfo{slices.MinFunc(unsigned, func(a, b narinfo.NarInfo) int { return cmp.Compare(a.NarSize, b.NarSize) })}
		}
	}
	if x.host.behindDaemon {
		return forwardable(sendable)
	}
	return sendable
}

// send sends one stream. Without paths, that only asks the store for its proof.
func (x *exchange) send(ctx context.Context, paths []narinfo.NarInfo) error {
	if len(paths) == 0 {
		return x.upload(ctx, stream{}, nil)
	}
	if x.job.From == nil {
		x.credit(paths, byDirect)
		return x.upload(ctx, stream{paths: paths, onlyShort: x.host.notLinux}, x.patches.among(paths))
	}
	if x.sent.Why == "" && x.sent.By != byBuildHost && tiny(x.lacked) {
		x.sent.Why = "little was missing"
	}
	return x.fromBuilder(ctx, paths)
}

// credit notes the way in which some paths are about to travel.
func (t *transfer) credit(paths []narinfo.NarInfo, way string) {
	t.sent.By = way
	for _, p := range paths {
		t.sentBy[p.StorePath] = way
	}
}

// afterStream returns nil if the exchange can go on after a stream that has not completed the closure: all of its paths have
// arrived, or there is another method for the first one that hasn't.
func (x *exchange) afterStream(ctx context.Context, paths []narinfo.NarInfo, failure error) error {
	if !isRefusal(failure) && !errors.As(failure, new(*stallError)) {
		return failure
	}
	// A copy can have dozens of streams, so the daemon's word is enough for all but the last one.
	hasArrived := len(paths) > 0 && len(x.unconfirmed(paths)) == 0
	if rest := x.unconfirmed(x.lacked); hasArrived && len(rest) > 0 {
		x.left(pathNames(rest))
		return nil
	}
	if err := x.look(ctx); err != nil {
		return err
	}
	switch left := only(paths, pathNames(x.lacked)); {
	case len(paths) == 0 || len(x.lacked) == 0 || aboutSignatures(failure.Error()):
		return failure
	case len(left) == 0:
	case x.sent.By == byBuildHost:
		x.giveUpLogin(failure)
	case x.patches.of[left[0].StorePath] != nil:
		x.patches.rejected(left[0].StorePath, x.lacked, failure)
	default:
		return failure
	}
	return nil
}
