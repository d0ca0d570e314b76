package closure

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/nix-community/go-nix/pkg/narinfo"
	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// Copy brings a closure to a host and proves that it is there. The error is an [*remote.Error] when the
// connection was lost for good.
func (e Engine) Copy(ctx context.Context, h Host, job Job) (Sent, error) {
	ctx, cancel := e.withTimeout(ctx)
	defer cancel()
	t := &transfer{Engine: e, h: h, job: job}
	defer t.close()

	bring := t.fromDeployer
	if job.From != nil {
		bring = t.fromBuildHost
	}
	err := bring(ctx)
	if err != nil && t.mayHaveDamagedDerivations(err) {
		err = t.repairAndResume(ctx, err)
	}
	if err != nil && t.sent.By != "" && job.From == nil && !remote.IsLost(err) {
		err = errors.Join(t.damageHere(ctx), err)
	}
	if err == nil && t.needsVerifying() {
		_, err = t.verify(ctx, job.lines())
	}
	return t.sent, err
}

func (e Engine) withTimeout(ctx context.Context) (context.Context, context.CancelFunc) {
	timeout := cmp.Or(e.Timeout, DefaultTimeout)
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("not done within %v", timeout))
}

func (t *transfer) fromDeployer(ctx context.Context) (err error) {
	if t.paths, t.others, err = t.closures(ctx, t.job); err != nil {
		return err
	}
	t.sent.Paths = len(t.paths)
	return t.take(ctx, t.unasked, t.nothingMissing, t.via, t.direct, t.serve, t.nixCopy)
}

func (t *transfer) fromBuildHost(ctx context.Context) (err error) {
	b := t.job.From
	if t.paths, err = b.contents(ctx, t.job); err != nil {
		return err
	}
	t.sent = Sent{Paths: len(t.paths), BuildHost: b.Name, Why: b.Relay}
	return t.retry(ctx, func() error { return t.take(ctx, t.nothingLeft, t.hostCaches, t.login, t.relay) },
		func(error) bool { return t.sourceLost && b.Host.Reopen(ctx) == nil })
}

// transfer is a copy under way.
type transfer struct {
	Engine
	paths []narinfo.NarInfo
	h     Host
	job   Job
	sent  Sent

	host       preflight
	missing    []narinfo.NarInfo
	arrivals   arrivals
	leftovers  bool     // the host has paths from before its boot; see [Engine.Verify]
	stalled    []string // the host's caches that the copy has left
	fetchError error    // how the host's Nix failed to fetch, if it did
	cachesUsed bool     // the host has fetched all that its own caches have

	directFailed bool // sending the paths in one command has failed, and is not tried again
	waitedInVain bool // more time has made none of the host's caches answer

	// These are set by [transfer.retry].
	lacked    []narinfo.NarInfo // what the host lacked before this try
	fruitless int               // how many tries in a row have brought no path
	dropped   bool              // a connection was lost

	// These are for a copy from the deployer. nothingMissing sets the last three.
	others []narinfo.NarInfo // see [Engine.closures]
	cache  *binarycache.Cache
	tunnel *tunnel
	link   *linkWatch

	sourceLost bool // the last try lost the connection to the build host
}

func (t *transfer) close() {
	if t.tunnel != nil {
		t.tunnel.close()
		t.link.stop()
	}
}

// A way returns nil when the host has the closure, and a [whyNot] to leave the rest to the next way. Any other error ends the copy.
type way func(context.Context) error

// whyNot is why a way has not brought the closure; zero if the way is not for this copy.
type whyNot struct {
	why  string // for [Sent.Why]
	note string // for [Sent.Notes]
}

func (w whyNot) Error() string { return cmp.Or(w.note, w.why, "every copy method failed") }

// take takes one way after the other, until one is done.
func (t *transfer) take(ctx context.Context, ways ...way) (err error) {
	for _, way := range ways {
		err = way(ctx)
		not, next := errors.AsType[whyNot](err)
		if !next {
			break
		}
		if t.sent.Why = cmp.Or(not.why, t.sent.Why); not.note != "" {
			t.note(not.note)
		}
	}
	return err
}

// note tells the operator something now, and again in the result.
func (t *transfer) note(text string) {
	t.sent.Notes = append(t.sent.Notes, text)
	t.job.Progress(text)
}

// nothingMissing is the way of a host that has everything: it asks what the host lacks. It opens the tunnel and
// measures the link meanwhile, which saves the later ways their round trips.
func (t *transfer) nothingMissing(ctx context.Context) (err error) {
	if t.cache, err = binarycache.New(t.paths, t.Compress, t.shared); err != nil {
		return err
	}
	t.link = t.watchLink(ctx, t.h, t.others)
	var opening conc.WaitGroup
	var opened *tunnel
	opening.Go(func() { opened = openTunnel(ctx, t.h, t.cache) })
	err = t.ask(ctx)
	opening.Wait()
	t.tunnel = opened
	if errors.Is(err, remote.ErrRefused) { // the measurement may have the only session that the host allows
		t.link.early.Wait()
		err = t.ask(ctx)
	}
	if err := t.retry(ctx, func() error {
		if t.sent.Tries > 1 {
			err = t.ask(ctx)
		}
		if err != nil {
			t.link.stop() // it must not begin over the new connection
		}
		return err
	}, nil); err != nil {
		t.sent = Sent{}
		return err
	}
	if err := t.makeRoom(ctx); err != nil {
		return err
	}
	t.missing = t.host.lacks(t.paths)
	if !t.thinksOfPatches(t.missing) || t.host.untrusted != "" || t.host.noNix || t.host.notLinux || t.host.sharedStore || t.tunnel.refused != nil {
		t.link.stop() // nobody will wait for it, and it takes a session
	}
	return t.admit()
}

// admit counts what the host lacks, notes its dead substituters, and ends the copy if nothing is missing or the host can't take it.
func (t *transfer) admit() error {
	t.sent.Missing, t.sent.MissingBytes = len(t.missing), narBytes(t.missing)
	t.lacked = t.missing
	t.arrivals.lacks(t.missing)
	for _, cache := range t.host.dead {
		t.sent.Notes = append(t.sent.Notes, "the host did not use a substituter that does not answer: "+cache)
	}
	if t.host.readOnly != "" {
		return errors.New(readOnlyStore(t.host.readOnly))
	}
	if !t.NoCheck {
		if err := t.host.tooSmall(t.host.storeNeeds(t.missing)); err != nil {
			return err
		}
	}
	return t.unlessDone(whyNot{})
}

// unlessDone is nil if nothing is missing.
func (t *transfer) unlessDone(not whyNot) error {
	if len(t.missing) == 0 {
		return nil
	}
	return not
}
