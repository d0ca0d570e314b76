package cli

import (
	"sync"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// maxBacklog is how many bytes of progress may wait for a reader: four times what one node can print.
const maxBacklog = 256 << 20

// backlog shows records in order. Between [backlog.start] and [backlog.drain] nobody waits for that: a pager or Ctrl-S
// would delay the fresh logins, and good hosts would go back. It is not safe for concurrent use.
type backlog struct {
	news    chan struct{}
	showing conc.WaitGroup
	dropped int

	mu      sync.Mutex
	waiting []waiting
	size    int
}

type waiting struct {
	show func()
	size int
}

// dispensable is the size of a record that a reader can do without, and 0 for any other.
func dispensable(r report.Record) int {
	const record = 200 // what a line takes beside its text
	if p := r.Progress; p != nil && p.Verdict == "" && !p.Begins {
		return record + len(p.Text)
	}
	return 0
}

func (b *backlog) start() {
	b.news = make(chan struct{}, 1)
	b.showing.Go(func() {
		for range b.news {
			for show := b.next(); show != nil; show = b.next() {
				show()
			}
		}
	})
}

func (b *backlog) next() (show func()) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if len(b.waiting) == 0 {
		return nil
	}
	first := b.waiting[0]
	b.waiting[0] = waiting{}
	b.waiting, b.size = b.waiting[1:], b.size-first.size
	return first.show
}

// add drops what doesn't fit. A size of 0 always fits.
func (b *backlog) add(size int, show func()) {
	if b.news == nil {
		show()
		return
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.size+size > maxBacklog {
		b.dropped++
		return
	}
	b.waiting, b.size = append(b.waiting, waiting{show, size}), b.size+size
	select {
	case b.news <- struct{}{}:
	default:
	}
}

// drain returns when all is shown.
func (b *backlog) drain() {
	if b.news != nil {
		close(b.news)
		b.showing.Wait()
		b.news = nil
	}
}
