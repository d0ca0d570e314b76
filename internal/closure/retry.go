package closure

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// attempts is after how many tries in a row that bring no path a copy gives up.
const attempts = 3

// retry calls try again over a new connection if the old one is lost, or if mended, unless nil, says so of the error.
// It goes on for as long as the tries bring paths to the host.
func (t *transfer) retry(ctx context.Context, try func() error, mended func(error) bool) error {
	t.fruitless = 0
	for t.sent.Tries = 1; ; t.sent.Tries++ {
		before := len(t.lacked)
		err := try()
		if err == nil || errors.As(err, new(whyNot)) || ctx.Err() != nil {
			return err
		}
		t.fruitless++
		if t.fruitless == attempts && before == 0 { // there is no progress to ask about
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
		if before > 0 {
			_ = t.look(ctx) // without an answer, only what the try has seen counts
		}
		if len(t.lacked) < before {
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
	if len(t.lacked) > 0 {
		return t.h.AwaitLink(ctx)
	}
	return t.h.Reopen(ctx)
}

// look asks the host what it still lacks.
func (t *transfer) look(ctx context.Context) error {
	var answer bytes.Buffer
	text := program("lacking.sh", shell.Vars{"paths": pathLines(t.paths)})
	err := t.h.Run(ctx, remote.Script{Doing: "asking the host what has arrived", Text: text, Output: &answer, Most: mostPaths(t.paths)})
	if err == nil {
		t.left(strings.Fields(answer.String()))
	}
	return err
}

// left notes which paths the host still lacks, and counts where the others came from.
func (t *transfer) left(lacked []string) {
	still := lists.Set(lacked)
	for _, p := range t.lacked {
		switch way := t.sentBy[p.StorePath]; {
		case still[p.StorePath] || t.sent.By == byNix:
		case way == "":
			t.sent.FromCaches++
		case way == byBuildHost:
			t.sent.FromBuildHost++
		default:
			t.sent.FromHere++
			t.sent.NarBytes += narSize(p)
		}
	}
	t.lacked = only(t.paths, lacked)
	t.arrivals.lacks(t.lacked)
}
