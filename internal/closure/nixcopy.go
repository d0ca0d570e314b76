package closure

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// options are the settings of Nix that the operator gave, as arguments.
func (e Engine) options() []string {
	var args []string
	for _, o := range e.Options {
		args = append(args, "--option", o[0], o[1])
	}
	return args
}

// nix returns the arguments for a command of the program nix.
func (e Engine) nix(command ...string) []string {
	return slices.Concat([]string{"--extra-experimental-features", "nix-command"}, e.options(), command)
}

// nixCopy is the last way, because it has no patches and shows no progress, and ssh compresses slowly.
func (t *transfer) nixCopy(ctx context.Context) error {
	t.sent.By = byNix
	t.job.Progress("copying with nix copy, because " + t.sent.Why)
	err := t.retry(ctx, func() error { return t.whileNixCopies(ctx, t.runNixCopy) }, nil)
	if err != nil && t.streamError != nil {
		return errors.Join(t.streamError, err)
	}
	return err
}

// whileNixCopies calls run, and ends it with a [*stallError] if nothing has moved for too long.
func (t *transfer) whileNixCopies(ctx context.Context, run func(context.Context) error) error {
	var largest int64
	for _, p := range t.lacked {
		largest = max(largest, narSize(p))
	}
	// Nix doesn't say which path it is at, and the megabytes in ssh's window can take minutes to arrive.
	limit := busyLimit + timeToStore(largest)
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	t.arrivals.move(time.Now())
	defer every(ctx, stallLimit, func(ctx context.Context) {
		// The daemon of a lost connection keeps its locks until sshd notices, and nix copy would wait without a word.
		if t.reportLock(ctx) {
			t.arrivals.move(time.Now())
		}
		if t.arrivals.count(time.Now()).idle >= limit {
			cancel(&stallError{ownStore})
		}
	})()
	return orStall(ctx, run(ctx))
}

// runNixCopy sends a closure with `nix copy` and proves that it arrived.
//
// ssh-ng sends many paths at once, where ssh:// makes two round trips for each. For a trusted user
// it skips the signature check: the paths come from the deployer's own store over an authenticated
// connection, and what was built there has no signature.
func (t *transfer) runNixCopy(ctx context.Context) error {
	h, job := t.h, t.job
	h.MakeRoom() // for the daemon's session
	run, attach := h.Run, h.Attach
	if t.Compress.Level > 0 {
		compressed, err := h.Compressed(ctx)
		if err != nil {
			return err
		}
		second := h.Over(compressed)
		defer second.Close()
		run, attach = second.Run, second.Attach
	}
	url, stop, err := serveDaemon(ctx, attach, h.Dir(), func() { t.arrivals.move(time.Now()) })
	if err != nil {
		return err
	}
	args := t.nix("copy", "--to", url)
	if !t.NoSubstitute {
		args = append(args, "--substitute-on-destination")
	}
	if t.host.untrusted == "" {
		args = append(args, "--no-check-sigs")
	}
	for _, what := range installables(job.roots()) {
		if err == nil {
			_, err = t.Runner.Run(ctx, child.Command{Name: "nix", Args: slices.Concat(args, what), Subject: "nix copy"})
		}
	}
	said := stop()
	switch failed, ok := errors.AsType[*child.Error](err); {
	case ok && failed.Cause == nil:
		// Nix has one message for a lost connection and for other failures of ssh.
		if gone := run(ctx, remote.Script{Doing: "nix copy", Text: ":"}); errors.As(gone, new(*remote.Error)) {
			return gone
		}
		return signatureHint("nix copy: " + errorLines(failed.Stderr+"\n"+said))
	case err != nil:
		return err
	}
	err = h.Run(ctx, remote.Script{
		Doing: "checking that the closure arrived", Text: program("arrived.sh", shell.Vars{"roots": job.lines()}),
	})
	if invalid, ok := errors.AsType[*remote.ExitError](err); ok {
		return fmt.Errorf("nix copy succeeded, but not everything is valid on the host: %s", invalid.Words)
	}
	return err
}
