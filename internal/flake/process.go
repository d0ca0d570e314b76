package flake

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// nixRun is one run of nix eval that evaluates some systems, one after the other. Nix prints each
// answer as soon as it has it, so none is lost if the process doesn't finish.
type nixRun struct {
	traces    *traces
	largeHeap bool
	pid       atomic.Int64
	stop      context.CancelCauseFunc
	running   conc.WaitGroup
	// ended is closed once result and err are set.
	ended  chan struct{}
	result child.Result
	err    error
}

// startNix starts the evaluation of at most this many systems. The expression gets the mark for its traces. The caller must
// stop the process and wait for it.
func (s *Session) startNix(ctx context.Context, l limits, systems int, expression func(mark string) string) *nixRun {
	env := s.heapFor(l, systems)
	n := &nixRun{traces: newTraces(s.Runner), largeHeap: env != nil, ended: make(chan struct{})}
	ctx, n.stop = context.WithCancelCause(ctx)
	asking := Session{Evaluator: s.Evaluator, request: s.request}
	asking.Runner = n.traces
	args := []string{"--json", "--apply", expression(n.traces.mark)}
	n.running.Go(func() {
		defer close(n.ended)
		n.result, n.err = asking.eval(ctx, child.Command{Env: env, Started: func(id int) { n.pid.Store(int64(id)) }}, args...)
	})
	n.running.Go(func() { n.watchMemory(ctx, l, systems) })
	return n
}

// end is how a process ended.
type end struct {
	how   ending
	share share
	// left are the systems without an answer; Nix was at the first of them.
	left []string
	// good are the answers that can be saved.
	good   map[string]json.RawMessage
	stderr []byte
	// words say why a single system has no answer.
	words string
	// broken is an error that says nothing about the systems.
	broken error
}

// slow is after how long it pays to give up a process of which all systems threw so far. In a file that all
// systems share, an error would otherwise cost each of them two evaluations: one that catches it, and
// one for Nix's own words.
const slow = 2 * time.Second

// long is after how long we say which system Nix is at.
const long = time.Minute

// interval is how often we look for new answers.
const interval = 50 * time.Millisecond

// Why we stop a process.
var (
	errFull  = errors.New("no memory for another system")
	errThrew = errors.New("all systems throw")
	errStuck = errors.New("a system takes too long")
)

// follow sends each answer of a process and then its end.
func (s *Session) follow(ctx context.Context, n *nixRun, share share, events chan<- event) {
	stop := n.stop
	defer stop(nil)
	defer context.AfterFunc(ctx, func() { stop(context.Cause(ctx)) })() // a head start has another context
	e := end{share: share, left: share.names, good: map[string]json.RawMessage{}}
	began := time.Now()
	since, said := began, false // of the system that Nix is at
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for again := true; again; {
		select {
		case <-n.ended:
			again = false
		case <-ticker.C:
		}
		found := n.traces.between(len(share.names)-len(e.left), len(share.names))
		for _, answer := range found {
			name := e.left[0]
			e.left = e.left[1:]
			if string(answer) != "null" {
				e.good[name] = answer
			}
			events <- event{name: name, answer: answer}
			since, said = time.Now(), false
		}
		switch {
		case !again:
		case time.Since(since) > s.limit():
			stop(errStuck)
		case len(e.left) == 0:
		case len(found) == 0:
			if !said && time.Since(since) > long {
				said = true
				fmt.Fprintf(s.request.stderr(), "still evaluating %s\n", cmp.Or(e.left[0], "the combined system"))
			}
		case len(e.good) == 0 && time.Since(began) > slow:
			stop(errThrew)
		}
	}
	n.running.Wait()
	e.stderr = n.result.Stderr
	e.judge(n.err, s.limit())
	events <- event{end: &e}
}

// judge says how the process ended, from its error.
func (e *end) judge(err error, limit time.Duration) {
	var nix *child.Error
	switch {
	case len(e.left) == 0:
		// An error after the last answer changes nothing.
	case err == nil:
		e.broken = fmt.Errorf("nix eval gave no answer about the system of %s", e.left[0])
	case errors.Is(err, errFull):
		e.how = full
	case errors.Is(err, errStuck):
		e.how, e.words = stuck, fmt.Sprintf("the evaluation of the system took longer than %v (--eval-timeout)", limit)
	case errors.Is(err, errThrew):
		e.how = failed
	case outOfMemory(err):
		e.how = killed
		e.words = "this machine has too little free memory to evaluate the system, even alone: " + err.Error()
	case errors.As(err, &nix) && nix.Cause == nil:
		e.how, e.words = failed, words(nix)
	default:
		e.broken = err
	}
}

// outOfMemory reports whether a process ended for lack of memory: the kernel killed it, or Nix says so.
func outOfMemory(err error) bool {
	var nix *child.Error
	if !errors.As(err, &nix) {
		return false
	}
	if nix.Cause != nil {
		return nix.Killed()
	}
	killedBehindWrapper := nix.ExitCode == 128+int(syscall.SIGKILL)
	return killedBehindWrapper || allocationFailed.MatchString(nix.Stderr)
}

// allocationFailed matches the last words of Nix or its garbage collector when they get no memory, as under `ulimit -v`.
var allocationFailed = regexp.MustCompile(`(error: out of memory|error: std::bad_alloc|Can't start up: not enough memory)$`)
