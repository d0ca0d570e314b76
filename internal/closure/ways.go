package closure

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/nix-community/go-nix/pkg/narinfo"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// Copy brings a closure to a host and proves that it is there. The error is an [*remote.Error] when the
// connection was lost for good.
func (e Engine) Copy(ctx context.Context, h Host, job Job) (Sent, error) {
	ctx, cancel := e.withTimeout(ctx)
	defer cancel()
	t := &transfer{Engine: e, h: h, job: job, sentBy: map[string]string{}}

	bring := t.fromDeployer
	if job.From != nil {
		bring = t.fromBuildHost
	}
	err := bring(ctx)
	t.link.stop()
	if err != nil && t.mayHaveDamagedDerivations(err) {
		err = t.repairAndResume(ctx, err)
	}
	if err != nil && t.sent.By != "" && job.From == nil && !remote.IsLost(err) {
		err = errors.Join(t.damageHere(ctx), err)
	}
	if err == nil && t.needsVerifying() {
		_, err = t.verify(ctx, job.lines())
	}
	t.sent.WireBytes = t.wire.Load()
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
	return t.take(ctx, t.unasked, t.nothingMissing, t.via, t.stream, t.nixCopy)
}

func (t *transfer) fromBuildHost(ctx context.Context) (err error) {
	b := t.job.From
	if t.paths, err = b.contents(ctx, t.job); err != nil {
		return err
	}
	t.Packer, t.Via = nil, nil // this machine lacks the new paths
	t.sent = Sent{Paths: len(t.paths), BuildHost: b.Name, Why: b.Relay}
	return t.take(ctx, t.nothingMissing, t.stream)
}

// transfer is a copy under way.
type transfer struct {
	Engine
	paths  []narinfo.NarInfo // the closure
	others []narinfo.NarInfo // see [Engine.closures]
	h      Host
	job    Job
	sent   Sent

	host         preflight
	link         *linkWatch
	arrivals     arrivals
	wire         bytesize.Counter  // what the deployer has sent
	lacked       []narinfo.NarInfo // what the host lacked at its last answer, in the order of paths
	sentBy       map[string]string // the way of each path that was put into a stream
	leftovers    bool              // the host has paths from before its boot; see [Engine.Verify]
	waitedInVain bool              // more time has made none of the host's caches answer
	streamError  error             // why nix copy follows the stream, if that has failed
	sourceLost   bool              // the last try lost the connection to the build host

	// These are set by [transfer.retry].
	fruitless int  // how many tries in a row have brought no path
	dropped   bool // a connection was lost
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

// nothingMissing is the way of a host that has everything: it asks what the host lacks, and measures the link meanwhile.
func (t *transfer) nothingMissing(ctx context.Context) (err error) {
	t.link = t.watchLink(ctx, t.h, t.others)
	err = t.ask(ctx)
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
	t.lacked = t.host.lacks(t.paths)
	if !t.mayPatch(t.host, t.lacked) {
		t.link.stop() // nobody will wait for it, and it takes a session
	}
	return t.admit()
}

// admit counts what the host lacks, notes its dead substituters, and ends the copy if nothing is missing or the host can't take it.
func (t *transfer) admit() error {
	t.sent.Missing, t.sent.MissingBytes = len(t.lacked), narBytes(t.lacked)
	t.arrivals.lacks(t.lacked)
	for _, cache := range t.host.dead {
		t.sent.Notes = append(t.sent.Notes, "the host did not use a substituter that does not answer: "+cache)
	}
	if err := t.host.cannotStore(t.lacked, !t.NoCheck); err != nil || len(t.lacked) == 0 {
		return err
	}
	return whyNot{}
}
