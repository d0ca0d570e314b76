package closure

import (
	"bytes"
	"context"
	_ "embed"
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

const (
	// interval is how often the operator reads about progress.
	interval = time.Second
	// quiet is after how long without progress the host is asked for the reason.
	quiet = 10 * time.Second
)

//go:embed lockholder.sh
var lockHolderScript string

// meter reports how far a copy is until stop is called, and nothing after that.
func (t *transfer) meter(ctx context.Context, count func() counts) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	sent, began := t.sent, time.Now()
	var running sync.WaitGroup
	running.Go(func() {
		tick := time.NewTicker(interval)
		defer tick.Stop()
		last, asked := counts{here: -1}, began
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			if now := count(); now != last {
				t.job.Meter(progressText(now, sent, time.Since(began)))
				last, asked = now, time.Now()
			} else if time.Since(asked) >= quiet {
				if why := lockHolder(ctx, t.h); why != "" {
					t.job.Progress(why)
				}
				asked = time.Now()
			}
		}
	})
	return func() {
		cancel()
		running.Wait()
	}
}

// lockHolder asks a host what its store waits for. It returns nothing when that is unknown.
func lockHolder(ctx context.Context, h Host) string {
	var answer bytes.Buffer
	// A failure here doesn't matter to the copy.
	_ = h.Run(ctx, remote.Script{Doing: "asking the host what it waits for", Text: lockHolderScript, Output: &answer, Timeout: quiet})
	holder := strings.TrimSpace(answer.String())
	if holder == "" {
		return ""
	}
	return "the host's store waits for a lock that another process there holds: " + holder
}

// counts show how far a copy is.
type counts struct {
	here, caches int64  // paths from the deployer, and from the host's own caches
	nars, wire   int64  // bytes that the deployer has read, and sent over the network
	patching     string // if not empty, it stands in their place
}

func count(c *binarycache.Cache, o *nixOutput, p *patcher) counts {
	if doing := p.doing.Load(); doing != nil {
		return counts{patching: *doing}
	}
	served := c.Counts()
	return counts{here: served.Paths + p.paths.Load(), caches: o.caches.Load(), nars: served.ReadBytes + p.nars.Load(), wire: served.WireBytes + p.wire.Load()}
}

// progressText is one line of progress. The deployer doesn't know the size of paths from the host's
// own caches, so the time left assumes that they are like the others. A narrow terminal cuts off the end, so
// the details come last.
func progressText(c counts, s Sent, took time.Duration) string {
	if c.patching != "" {
		return c.patching
	}
	text := fmt.Sprintf("%s of %s, %s/s", bytesize.Text(c.nars), bytesize.Text(s.MissingBytes), bytesize.Text(int64(float64(c.nars)/took.Seconds())))
	done := float64(c.nars) / float64(s.MissingBytes)
	if c.caches > 0 {
		done = max(done, float64(c.here+c.caches)/float64(s.Missing))
	}
	if 0 < done && done < 1 {
		text += fmt.Sprintf(", %v left", time.Duration(float64(took)*(1-done)/done).Round(time.Second))
	}
	text += fmt.Sprintf(", %d of %d paths, sent as %s", min(c.here+c.caches, int64(s.Missing)), s.Missing, bytesize.Text(c.wire))
	if c.caches > 0 {
		text += fmt.Sprintf(", %d paths from the host's own caches", c.caches)
	}
	return text
}
