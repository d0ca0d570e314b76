package closure

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Via is a binary cache of the operator's. The deployer pushes each closure there once, and every host
// fetches what it lacks from there.
//
// All copies of a run share one Via. They push one after the other, because two at once would both
// send what their closures share.
type Via struct {
	// To is where the deployer pushes closures. From is where the hosts fetch them, if that is
	// another address.
	To, From CacheURL
	// Push, if not empty, is a command that pushes a closure instead of nix copy. Its last argument
	// is the toplevel. To is then only where the hosts fetch it.
	Push []string
	// Keys are public keys that the hosts trust for the one command that fetches. One of them, or a
	// key that the host trusts anyway, must have signed what the cache has.
	Keys []string

	// Store has the closures, in the form of NIX_REMOTE; empty means this machine's store.
	// NixConfig is the operator's NIX_CONFIG, to which a push adds settings.
	Store, NixConfig string

	redactor redact.Redactor // of both addresses

	turn   chan struct{} // has an element while somebody pushes
	pushed map[string]bool
	failed error // of a push, after which there is no other in this run
}

// Ready prepares a Via. It must be called once, before the first copy.
func (v *Via) Ready() *Via {
	v.redactor = redact.NewRedactor(append(v.To.secrets(), v.From.secrets()...)...)
	v.turn, v.pushed = make(chan struct{}, 1), map[string]bool{}
	return v
}

// String is the cache's address without secrets.
func (v *Via) String() string { return v.To.String() }

// from is where the hosts fetch.
func (v *Via) from() CacheURL {
	if v.From.IsZero() {
		return v.To.forReaders()
	}
	return v.From
}

// isAt reports whether hosts fetch from the cache at this address. v may be nil.
func (v *Via) isAt(address string) bool {
	return v != nil && cacheName(v.redactor.Text(v.from().text.Reveal())) == cacheName(address)
}

// SharesPushPassword reports whether hosts would get a secret of the address for pushes, because they have no other.
func (v *Via) SharesPushPassword() bool {
	return v.From.IsZero() && len(v.Push) == 0 && redact.InURL(v.from().text.Reveal())
}

// via is the way through the operator's cache.
func (t *transfer) via(ctx context.Context) error {
	v := t.Via
	if v == nil {
		return whyNot{}
	}
	giveUp := func(why error) error {
		said := v.redactor.Text(why.Error())
		if aboutSignatures(said) {
			said += " (--via-cache-key has the hosts trust that cache's key)"
		}
		return whyNot{note: fmt.Sprintf("%v could not be used: %s; sending from this machine instead", v, said)}
	}
	if err := t.push(ctx, t.job); ctx.Err() != nil {
		return cmp.Or(err, context.Cause(ctx))
	} else if err != nil {
		return giveUp(err)
	}
	t.job.Progress(fmt.Sprintf("the host fetches %d paths from %v", t.sent.Missing, v.from()))
	defer t.meter(ctx, withDetail("from caches"))()
	output := t.newOutput()
	output.redactor = v.redactor
	// The roots lead to all paths, but Nix asks for those that it is given side by side.
	wanted := slices.DeleteFunc(slices.Clone(t.host.missing), isDerivation)
	wanted = append(wanted[:min(len(wanted), mostArguments)], t.job.roots()...)
	fetch := func() error { return t.fetch(ctx, t.lacked, wanted, v.config(t.host, t.cacheLimits(t.lacked)), output) }
	return t.retry(ctx, func() error {
		err := fetch()
		for t.leaveStalled(err) {
			err = fetch()
		}
		if err == nil {
			t.sent.By = byVia
			t.left(nil)
		} else if ctx.Err() == nil && !errors.As(err, new(*remote.Error)) {
			_ = t.look(ctx) // at worst, the next way sends what has arrived already
			return giveUp(err)
		}
		return err
	}, nil)
}

// push pushes a closure, unless this run has done so already.
func (e Engine) push(ctx context.Context, job Job) error {
	v := e.Via
	var half <-chan time.Time // the other half is for a copy without the cache
	if deadline, ok := ctx.Deadline(); ok {
		half = time.After(time.Until(deadline) / 2)
	}
	select {
	case v.turn <- struct{}{}:
	case <-half:
		return errors.New("the pushes for other nodes have taken half of this copy's time")
	case <-ctx.Done():
		return context.Cause(ctx)
	}
	defer func() { <-v.turn }()
	for _, path := range job.roots() {
		if v.failed == nil && !v.pushed[path] {
			if err := e.pushPath(ctx, path, job.Meter); err != nil {
				return err
			}
		}
	}
	return v.failed
}

// pushPath pushes the closure of one path.
func (e Engine) pushPath(ctx context.Context, path string, report func(string)) error {
	v := e.Via
	progress := &pushProgress{to: v.To.String(), report: report}
	c := child.Command{Subject: "pushing to " + v.To.String(), Stderr: &child.Lines{Most: keptWords, Line: progress.line}}
	if len(v.Push) > 0 {
		c.Name, c.Args = v.Push[0], append(slices.Clone(v.Push[1:]), path)
	} else {
		// The address may contain a password, and every user of the machine can read arguments. So
		// the environment makes the cache the default store, and "auto" is this machine's.
		c.Name, c.Args = "nix", append(e.nix("copy", "--from", cmp.Or(v.Store, "auto")), installables([]string{path})[0]...)
		c.Env = []string{"NIX_CONFIG=" + v.NixConfig + "\n" + v.To.pushConfig(e.Compress)}
	}
	report("pushing the closure to " + v.To.String())
	_, err := e.Runner.Run(ctx, c)
	var failed *child.Error
	switch {
	case errors.Is(ctx.Err(), context.DeadlineExceeded): // it would take each other node's time, too
		v.failed = fmt.Errorf("%s: %w", c.Subject, context.Cause(ctx))
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case errors.As(err, &failed) && failed.Cause == nil && failed.Stderr != "":
		v.failed = errors.New(failed.Subject + ": " + v.redactor.Text(errorLines(failed.Stderr)))
	case err != nil:
		v.failed = errors.New(v.redactor.Text(err.Error()))
	default:
		v.pushed[path] = true
	}
	return v.failed
}

// config is the settings of Nix for the one command that fetches the closure. From an untrusted user
// the host's daemon accepts no other settings than these, and only substituters that it trusts.
func (v *Via) config(host preflight, limits downloadLimits) string {
	substituters := append(slices.Clone(host.caches), v.from().text.Reveal())
	if host.untrusted != "" {
		return "substituters = " + strings.Join(substituters, " ") + "\nconnect-timeout = 15"
	}
	// Nix may remember from before the push that the cache lacks a path.
	return fetchSettings(substituters, v.Keys, limits) + "\nnarinfo-cache-negative-ttl = 0"
}

// pushProgress reports how far a push is, by Nix's output.
type pushProgress struct {
	to         string
	report     func(string)
	paths, all int
	reported   time.Time
}

func (p *pushProgress) line(text string) {
	var all int
	if _, err := fmt.Sscanf(text, "copying %d paths", &all); err == nil {
		p.all = all
	}
	if !strings.HasPrefix(text, "copying path '") {
		return
	}
	p.paths++
	if time.Since(p.reported) >= interval {
		p.reported = time.Now()
		p.report(fmt.Sprintf("%d of %d paths pushed to %s", p.paths, max(p.all, p.paths), p.to))
	}
}
