package remote

import (
	"context"
	"errors"
	"io"
	"strconv"
	"sync"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// shellSession is root's shell on the host. It runs one script after the other. To begin a
// session takes three round trips (the channel, the command, and only then does sshd
// take input, since a session's window is empty until it has a command), a process of
// sshd's and perhaps a sudo; the second script in an open one takes one round trip.
//
// A shell that has lost a script, or was told to give one up, is never used again.
type shellSession struct {
	connection int64          // the number of the one over which it was opened
	in         *io.PipeWriter // what the host's sh reads
	out, err   outlet
	end        context.CancelFunc
	ended      chan struct{} // closed when the session is over, with what follows then
	status     int
	failure    error
}

// scripts is what the host's sh does: it reads a line with a number of bytes, then as many of a
// script, in turn. One that is cut short lacks its last line and is not run.
// It is an argument, because bash would read a script from a pipe byte by byte.
// Its own variables go first: what the login has exported is inherited by all that a
// script starts, and one that holds a script would be too big for that.
// Like [CleanShell], the text has no single quote and no newline.
const scripts = `unset size script status; while IFS= read -r size; do script=$(head -c "$size"); ` +
	`case $script in *"` + lastLine + `") eval "$script" ;; *) exit 1 ;; esac; done; exit 0`

// leaveTimeout bounds the polite end of an idle shell, which takes a round trip.
const leaveTimeout = 2 * time.Second

const lastLine = "# whole"

// begins prints the begin on both streams.
func begins(marker string) string {
	return "printf '\\n%s begin\\n' " + ofErrors(marker) + " >&2\n" +
		"printf '\\n%s begin\\n' " + marker + "\n"
}

// numbered is a script as a shell session takes it: after its length, between its marks, and in a subshell without our input.
func numbered(marker, script string) string {
	head := begins(marker) + "(\n"
	tail := "\n) </dev/null\n" +
		"status=$?\n" +
		"printf '%s end %s\\n' " + marker + " $status\n" +
		"printf '%s end %s\\n' " + ofErrors(marker) + " $status >&2\n" +
		lastLine
	return strconv.Itoa(len(head)+len(script)+len(tail)) + "\n" + head + script + tail // copies the script only once
}

// newShell begins a session. It has nothing to run before the first script is sent.
func (r *Runner) newShell() *shellSession {
	in, out := io.Pipe()
	// It lives as long as the connection. Each script has a time limit of its own.
	life, end := context.WithCancel(context.Background())
	s := &shellSession{connection: r.connections.Load(), in: out, end: end, ended: make(chan struct{})}
	go func() {
		defer close(s.ended)
		s.status, s.failure = r.open(life, true, Session{Command: scriptShell + " -c '" + scripts + "'", Stdin: in, Stdout: &s.out, Stderr: &s.err})
	}()
	return s
}

// run sends a text and waits until both frames have ended, or the session has. again is
// whether the shell takes another script.
func (s *shellSession) run(ctx context.Context, text string, out, errs *frame) (again bool) {
	answered, told := make(chan struct{}), make(chan struct{})
	out.onEnd, errs.onEnd = func() { close(answered) }, func() { close(told) }
	s.out.set(out)
	s.err.set(errs)
	var writing conc.WaitGroup
	writing.Go(func() { _, _ = io.WriteString(s.in, text) }) // a failure shows in the answer
	again = s.wait(ctx, answered, told)
	writing.Wait()
	s.out.set(nil)
	s.err.set(nil)
	return again
}

// wait waits for the ends of both frames. One of them may never come, where the login
// sends a stream elsewhere: then the end of the session tells that all has come.
func (s *shellSession) wait(ctx context.Context, answered, told <-chan struct{}) (again bool) {
	var late <-chan time.Time
	again = true
	for waiting := 2; waiting > 0; {
		select {
		case <-answered:
			answered = nil
		case <-told:
			told = nil
		case <-late:
			if answered != nil {
				_ = s.in.Close() // whatever of the answer is on its way comes first
				again, late = false, nil
				continue
			}
			s.leave()
			return false
		case <-s.ended:
			return false
		case <-ctx.Done():
			s.close()
			return false
		}
		waiting--
		if again {
			late = time.After(linger)
		}
	}
	return again
}

// over reports whether the session has ended.
func (s *shellSession) over() bool {
	select {
	case <-s.ended:
		return true
	default:
		return false
	}
}

// leave has the host end the session, so that it counts there no more, and waits for that.
func (s *shellSession) leave() {
	_ = s.in.Close()
	select {
	case <-s.ended:
	case <-time.After(leaveTimeout):
	}
	s.close()
}

// close ends the session and waits for that.
func (s *shellSession) close() {
	s.end()
	<-s.ended
	_ = s.in.Close()
}

// outlet passes output on to the present script's frame, and drops it between two scripts.
type outlet struct {
	mu sync.Mutex
	to *frame
}

func (o *outlet) set(to *frame) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.to = to
}

func (o *outlet) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.to == nil {
		return len(p), nil
	}
	return o.to.Write(p)
}

// takeShell takes the shell that waits for a script; nil when there is none.
func (r *Runner) takeShell() *shellSession {
	r.mu.Lock()
	defer r.mu.Unlock()
	s := r.idle
	r.idle = nil
	if s != nil && (s.over() || s.connection != r.connections.Load()) {
		s.close()
		return nil
	}
	return s
}

// keepShell keeps a shell for the next script.
func (r *Runner) keepShell(s *shellSession) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.idle == nil && !s.over() {
		r.idle = s
		return
	}
	s.close()
}

// MakeRoom ends the session that is kept open for the next script, because a host may open
// only a few, and reports whether there was one.
func (r *Runner) MakeRoom() bool {
	s := r.takeShell()
	if s != nil {
		s.leave()
	}
	return s != nil
}

// roomLimit is how long a host may count sessions that have ended.
const roomLimit = 3 * time.Second

// refused reports whether err is a session that the host refused and may open by now, since began is
// not long ago. It has run nothing of it.
func (r *Runner) refused(ctx context.Context, err error, began time.Time) (again bool) {
	switch {
	case !errors.Is(err, ErrRefused):
		return false
	case r.MakeRoom():
		return true
	case time.Since(began) > roomLimit:
		return false
	}
	return wait.For(ctx, 50*time.Millisecond)
}

// runInShell runs a script in a shell that is open, or else in a new one.
func (r *Runner) runInShell(ctx context.Context, s Script) error {
	for began, renewed := time.Now(), false; ; {
		marker, words := NewMarker(), &child.Tail{Limit: maxWords}
		answer, errs := r.answerFrame(marker, s), newFrame(ofErrors(marker), words)
		errs.begun = true
		sh := r.takeShell()
		if answer.reused = sh != nil; sh == nil {
			sh = r.newShell()
		}
		status, failure := NoStatus, error(nil)
		if sh.run(ctx, numbered(marker, s.Text), answer, errs) {
			r.keepShell(sh)
		} else {
			sh.close()
			status, failure = sh.status, sh.failure
		}
		if !renewed && !s.Beside && !answer.reused && lacksShell(answer, words.Bytes(), status, failure) && r.renew(ctx, sh.connection) {
			renewed = true
			continue
		}
		// A shell marks the begin of each script. Where that mark is missing, the shell had ended while
		// it waited. After a new connection a missing mark proves nothing.
		ended := answer.reused && !answer.begun && !errs.ended && ctx.Err() == nil && sh.connection == r.connections.Load() && r.Alive()
		if !ended && !r.refused(ctx, failure, began) {
			return r.judge(ctx, s.Doing, answer, string(words.Bytes()), status, failure)
		}
	}
}
