package closure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// attempts is after how many tries in a row that bring no path a copy gives up.
const attempts = 3

// retry calls try again over a new connection if the old one is lost, or if mended, unless nil, says so of the error.
// It goes on for as long as the tries bring paths to the host.
func (t *transfer) retry(ctx context.Context, try func() error, mended func(error) bool) error {
	t.fruitless = 0
	for t.sent.Tries = 1; ; t.sent.Tries++ {
		err := try()
		if err == nil || errors.As(err, new(whyNot)) || ctx.Err() != nil {
			return err
		}
		t.fruitless++
		if t.fruitless == attempts && len(t.lacked) == 0 { // there is no progress to ask about
			return err
		}
		isMended := mended != nil && mended(err)
		switch {
		case isMended:
		case !remote.IsLost(err):
			return err
		default:
			t.job.Progress("trying again: " + err.Error())
			if failed := t.reconnect(ctx); failed != nil {
				return fmt.Errorf("%w; connecting again: %w", err, failed)
			}
		}
		if t.madeProgress(ctx) {
			t.fruitless = 0
		}
		if t.fruitless == attempts {
			return err
		}
		if isMended {
			reason, _, _ := strings.Cut(err.Error(), "\n")
			t.job.Progress("trying again: " + reason)
		}
	}
}

// reconnect waits out an outage only if the host has said what it lacks. One that was gone before the copy holds nobody up.
func (t *transfer) reconnect(ctx context.Context) error {
	t.dropped = true
	reopen := t.h.Reopen
	if len(t.lacked) > 0 {
		reopen = t.h.AwaitLink
	}
	if err := reopen(ctx); err != nil {
		return err
	}
	if t.tunnel != nil && t.sent.By != byNix { // this way or a later one needs a new port
		t.tunnel.forward(ctx, t.h)
	}
	return nil
}

// madeProgress asks the host whether it has got any path since the last call. Without an answer, it has not.
func (t *transfer) madeProgress(ctx context.Context) bool {
	if len(t.lacked) == 0 {
		return false
	}
	var answer bytes.Buffer
	text := program("lacking.sh", shell.Vars{"paths": pathLines(t.lacked)})
	if t.h.Run(ctx, remote.Script{Doing: "asking the host what has arrived", Text: text, Output: &answer, Most: mostPaths(t.lacked)}) != nil {
		return false
	}
	before := len(t.lacked)
	t.lacked = only(t.lacked, strings.Fields(answer.String()))
	t.arrivals.lacks(t.lacked)
	return len(t.lacked) < before
}
