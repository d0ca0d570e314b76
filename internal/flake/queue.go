package flake

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// queue divides systems among processes, and learns from how each of them ended.
type queue struct {
	// waiting are the systems that are left, in list order. alone are those that threw: each needs a
	// process of its own, which says why.
	waiting, alone []string
	// most is how many processes may run at once, and running how many do. early of those are from a head start.
	most, running, early int
	// size is how many systems a process may get; 0 means any number. It falls to one when a process
	// fails, and doubles with each one that succeeds.
	size int
}

// share is what one process gets.
type share struct {
	names []string
	// alone says that no other process runs meanwhile.
	alone bool
	// largeHeap says that the process takes more memory than it needs, to be faster.
	largeHeap bool
	// early says that it is from a head start.
	early bool
	// withOthers says that its process has also read other nodes, whose packages it may have borrowed.
	withOthers bool
}

// ending is how a process ended.
type ending int

const (
	// finished: each system has an answer.
	finished ending = iota
	// full: we stopped it because its memory had no room for another system.
	full
	// failed: an error that Nix can't catch ended the process.
	failed
	// killed: there was not enough memory.
	killed
	// stuck: we stopped it because the first system that is left took too long.
	stuck
)

// maxNames bounds the text of the names in a share, since Linux takes 128 KiB for one argument
// (MAX_ARG_STRLEN, execve(2)), and our own expression takes most of that.
const maxNames = 16 << 10

// next returns the share of another process; an empty one if no further process may start now.
func (q *queue) next() share {
	switch {
	case q.running >= q.most:
		return share{}
	case len(q.waiting) > 0:
		idle := min(q.most, q.most-q.running+q.early) // a head start has few systems, so it ends soon
		n := (len(q.waiting) + idle - 1) / idle
		if q.size > 0 {
			n = min(n, q.size)
		}
		count, text := 0, 0
		for ; count < n && text < maxNames; count++ {
			text += len(nixString(q.waiting[count])) + 1
		}
		return q.take(&q.waiting, count)
	case len(q.alone) > 0:
		return q.take(&q.alone, 1)
	}
	return share{}
}

// adopt returns the share of a head start's process, which has begun with some of the waiting systems.
func (q *queue) adopt(names ...string) share {
	q.waiting = lists.Without(q.waiting, names)
	q.running++
	q.early++
	return share{names: names, early: true}
}

func (q *queue) take(from *[]string, n int) share {
	names := (*from)[:n:n]
	*from = (*from)[n:]
	q.running++
	return share{names: names, alone: q.most == 1}
}

// ended takes back what a process has left, and reports whether the first of those systems is hopeless:
// there is no answer for it, and no other way to try.
func (q *queue) ended(how ending, of share, left []string) (hopeless bool) {
	q.running--
	if of.early {
		q.early--
	}
	switch how {
	case finished:
		q.size *= 2
	case failed:
		q.size = 1
		if len(of.names) == 1 && !of.withOthers {
			return true
		}
	case killed:
		q.size = 1
		q.most = max(1, q.most/2)
		if len(of.names) == 1 && of.alone && !of.largeHeap {
			return true
		}
	case stuck:
		hopeless, left = true, left[1:]
	}
	q.waiting = slices.Concat(left, q.waiting)
	return hopeless
}
