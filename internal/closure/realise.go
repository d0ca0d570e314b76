package closure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// maxArguments is how many bytes of paths go on the host's command line. Linux allows two million.
const maxArguments = 1_200_000

// serve is the usual way: the host fetches what it lacks, from the deployer's cache and from its own ones.
func (t *transfer) serve(ctx context.Context) error {
	switch err := t.host.lacksSignature(t.missing); {
	case err != nil:
		return err
	case t.host.untrusted != "":
		return whyNot{why: "the host's store does not trust the user " + t.host.untrusted}
	case t.host.noNix:
		return whyNot{why: "the host has no nix command"}
	case t.host.sharedStore: // that daemon may be in another network than the forwarded port
		return whyNot{why: "the host is a container that shares its machine's store"}
	case t.host.notLinux: // see ownport.sh
		return whyNot{why: "only Linux shows who holds a forwarded port"}
	case t.tunnel.refused != nil && !errors.As(t.tunnel.refused, new(*remote.Error)):
		return whyNot{why: t.tunnel.refused.Error()}
	}
	sent, patches := &t.sent, t.newPatcher(ctx)
	defer patches.report(sent)
	defer patches.stop()
	output := t.newOutput()
	output.redactor = redact.NewRedactor(t.cache.Token())
	defer t.meter(ctx, func(progress string) string {
		if doing := patches.doing.Load(); doing != nil {
			return *doing
		}
		return progress + ", sent as " + bytesize.Text(t.cache.Counts().WireBytes+patches.wire.Load())
	})()
	err := t.retry(ctx, func() error {
		if t.dropped && t.fruitless == attempts-1 { // single paths may get through where a bundle doesn't
			patches.giveUp("the connection was lost before a patch was complete")
		}
		err := t.tunnel.refused
		if err == nil {
			err = t.leavingStalled(func() error { return t.realise(ctx, patches, output) })
		}
		if errors.Is(err, errForeignPort) {
			return whyNot{why: err.Error()}
		}
		served := t.cache.Counts()
		sent.By, sent.FromHere = byCache, int(served.Paths)+patches.Paths
		sent.NarBytes, sent.WireBytes = served.NARBytes+patches.NarBytes, served.WireBytes+patches.wire.Load()
		if err == nil {
			sent.FromCaches = max(0, sent.Missing-sent.FromHere)
		}
		return err
	}, func(err error) bool { return !remote.IsLost(err) })
	// At a limit that the host has not told us, Nix dies with all kinds of words. `nix copy` adds one path at a time, and needs less.
	if errors.As(err, new(*refusal)) && !remote.IsLost(err) && ctx.Err() == nil {
		t.fetchError = err
		return whyNot{why: "the host's Nix failed to fetch the closure"}
	}
	return err
}

// realise sends the patches, and has the host fetch what it lacks then. output receives what its Nix prints meanwhile.
func (t *transfer) realise(ctx context.Context, patches *patcher, output *nixOutput) error {
	output.own = fmt.Sprintf("http://127.0.0.1:%d/", t.tunnel.port)
	own := []string{output.own + t.cache.Token().Reveal()}
	limits := t.host.capacity.ForDeployer(t.tunnel.took)
	run := func(script remote.Script) error {
		t.cache.Pace(limits, binarycache.Link{RoundTrip: t.tunnel.took, Dropped: t.dropped, Fruitless: t.fruitless > 0})
		return t.runNix(ctx, guarded{t.h, t.tunnel.port}, script, output)
	}

	// One command has one limit for all caches. A tight one would cost a round trip for each of the deployer's paths, so such a
	// host fetches from its own caches first, and from the deployer afterwards.
	fromHere := t.cache.Settings(own, limits)
	fromAll, apart := fromHere, false
	if !t.host.cachesLackAll() {
		shared := t.cacheLimits(t.tunnel.took)
		fromAll, apart = t.cache.Settings(slices.Concat(t.host.caches, own), shared), shared.Tight()
	}
	fetch := func(config string, cue func() bool) error {
		script := t.fetchScript(config)
		script.Cue = cue
		err := run(script)
		if refused, ok := errors.AsType[*refusal](err); ok && aboutSignatures(refused.said) {
			return signatureHint(refused.said)
		}
		return err
	}
	// The session of the fetch opens during the measurement, so a fast link loses no time by it.
	if !apart && t.link.measuring() {
		if err := fetch(fromAll, patches.ruledOut); !errors.Is(err, remote.ErrNotCued) {
			return cmp.Or(err, patches.begin(ctx)) // on a fast link, begin only counts the paths
		}
	}
	if err := patches.send(ctx, run, t.job, fromAll, output); err != nil {
		return err
	}
	if !apart {
		return fetch(fromAll, nil)
	}
	if err := t.fetchFromHostCaches(ctx); !errors.As(err, new(*refusal)) {
		return err
	}
	return fetch(fromHere, nil)
}

// fetchFromHostCaches has the host fetch what its own caches have. The error is a [*refusal] if it still lacks something.
func (t *transfer) fetchFromHostCaches(ctx context.Context) error {
	if t.cachesUsed || len(t.host.caches) == 0 {
		return t.job.refusal("")
	}
	config := binarycache.Settings(t.host.caches, nil, t.cacheLimits(0))
	err := t.runNix(ctx, t.h, t.fetchScript(config), t.newOutput())
	t.cachesUsed = errors.As(err, new(*refusal))
	return err
}

// cacheLimits are the limits for a command that fetches from caches other than the deployer's.
func (t *transfer) cacheLimits(roundTrip time.Duration) binarycache.Limits {
	var sizes []int64
	for _, p := range t.lacked {
		sizes = append(sizes, narSize(p))
	}
	return t.host.capacity.ForCaches(sizes, roundTrip)
}

// refusal is the error of a host that did not fetch everything, in its own words.
type refusal struct{ said string }

func (r *refusal) Error() string { return r.said }

// fetchScript has the host fetch what it lacks. config is settings of Nix, which name the caches. It fails
// when the host still lacks something.
func (t *transfer) fetchScript(config string) remote.Script {
	missing := strings.Join(t.host.missing, "\n")
	if len(missing) > maxArguments {
		missing = ""
	}
	return remote.Script{Doing: "fetching the closure on the host", Text: realiseText(t.job, missing, config, t.host.capacity.Ample())}
}

// runNix runs a script in which the host's Nix fetches paths. The host reads the script from standard input, so
// no command line shows its secrets. Its failure is a [*refusal].
func (t *transfer) runNix(ctx context.Context, h Host, script remote.Script, output *nixOutput) error {
	output.begin()
	redacted := output.redactor.Writer(output)
	script.Output, script.Most, script.Timeout, script.Attended = redacted, -1, -1, true
	err := t.runWatched(ctx, h, script)
	_ = redacted.Close() // output accepts everything
	said := output.end()
	if failed, ok := errors.AsType[*remote.ExitError](err); ok {
		return t.job.refusal(said + "\n" + output.redactor.Text(failed.Words))
	}
	return err
}

func realiseText(job Job, missing, config string, ample bool) string {
	return program("realise.sh", shell.Vars{"toplevel": job.Toplevel, "roots": job.lines(), "missing": missing, "config": config, "ample": ample})
}
