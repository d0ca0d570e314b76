package cli

import "github.com/sourcegraph/conc"

// maxBacklog is how many records may wait for a reader. Then the run waits too.
const maxBacklog = 1 << 16

// backlog shows records in order. Between [backlog.start] and [backlog.drain] nobody waits for that: a pager or Ctrl-S
// would delay the fresh logins, and good hosts would go back. It is not safe for concurrent use.
type backlog struct {
	waiting chan func()
	showing conc.WaitGroup
}

func (b *backlog) start() {
	b.waiting = make(chan func(), maxBacklog)
	b.showing.Go(func() {
		for show := range b.waiting {
			show()
		}
	})
}

func (b *backlog) add(show func()) {
	if b.waiting == nil {
		show()
		return
	}
	b.waiting <- show
}

// drain returns when all is shown.
func (b *backlog) drain() {
	if b.waiting != nil {
		close(b.waiting)
		b.showing.Wait()
		b.waiting = nil
	}
}
