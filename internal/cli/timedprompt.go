package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
)

// promptPatience is how long a question waits for a first key. A script that has a terminal must not hang.
const promptPatience = time.Minute

// timedPrompt asks before a rollback that may undo the wrong change, and before a run closes the last connection to a host.
type timedPrompt struct {
	process  Process
	out      *output
	keyboard *os.File
	// unattended is set once nobody has answered.
	unattended bool
}

// allowQuestions lets a run ask, if a person may be at the terminal.
func allowQuestions(p Process, out *output, run *pipeline.Pipeline) {
	keyboard, _ := p.Stdin.(*os.File)
	watches := p.interactive() && p.display.ci == nil && isTTY(p.direct().Stdout) && isTTY(p.direct().Stderr)
	if !watches {
		return
	}
	prompt := &timedPrompt{process: p, out: out, keyboard: keyboard}
	run.ConfirmRollback = prompt.confirmRollback
	run.OfferShell = prompt.offerShell
}

// timedQuestion is a question, and what happens if nobody answers.
type timedQuestion struct{ text, otherwise string }

// inTurn gives the terminal to a dialogue, unless nobody is there. It takes its turn among the run's records, so there is one at a
// time, and other nodes go on working while their output waits.
func (d *timedPrompt) inTurn(ctx context.Context, dialogue func()) {
	done := make(chan struct{})
	d.out.mu.Lock()
	d.out.backlog.add(0, func() {
		defer close(done)
		// A job in the background would be stopped if it touched the terminal.
		foreground, err := unix.IoctlGetInt(int(d.keyboard.Fd()), unix.TIOCGPGRP)
		if d.unattended || ctx.Err() != nil || err != nil || foreground != unix.Getpgrp() {
			return
		}
		defer d.process.display.pause()()
		dialogue()
	})
	d.out.mu.Unlock()
	<-done
}

func (d *timedPrompt) ask(ctx context.Context, q timedQuestion) promptAnswer {
	fd, terminal := int(d.keyboard.Fd()), d.process.direct().Stderr
	discardInput(d.keyboard)
	before, err := term.MakeRaw(fd)
	if err != nil {
		return noAnswer
	}
	answer := countDown(terminal, q, promptPatience, func() (byte, error) {
		var key [1]byte
		_, err := readSoon(ctx, fd, key[:])
		return key[0], err
	})
	_ = term.Restore(fd, before)
	fmt.Fprintln(terminal)
	switch answer {
	case noAnswer:
		d.unattended = true
		fmt.Fprintln(terminal, "No answer, so the run continues without asking again.")
	case answerInterrupt: // in raw mode the terminal sends no signal
		_ = unix.Kill(-unix.Getpgrp(), unix.SIGINT)
		select {
		case <-ctx.Done():
		case <-time.After(time.Second):
		}
	}
	return answer
}

type promptAnswer int

const (
	noAnswer promptAnswer = iota
	answerYes
	answerNo
	answerInterrupt
)

// keyInterval is how long [readSoon] waits before it returns errNoKey.
const keyInterval = 200 * time.Millisecond

var errNoKey = errors.New("no key was pressed")

// readSoon uses select(2), because poll(2) doesn't work with terminals on macOS.
func readSoon(ctx context.Context, fd int, into []byte) (int, error) {
	for ctx.Err() == nil {
		var readable unix.FdSet
		readable.Set(fd)
		n, err := unix.Select(fd+1, &readable, nil, nil, new(unix.NsecToTimeval(keyInterval.Nanoseconds())))
		switch {
		case errors.Is(err, unix.EINTR):
			continue
		case err != nil:
			return 0, err
		case n == 0:
			return 0, errNoKey
		}
		if n, err = unix.Read(fd, into); n <= 0 {
			return 0, cmp.Or(err, io.EOF)
		}
		return n, nil
	}
	return 0, context.Cause(ctx)
}

// countDown asks on a terminal in raw mode. The first key stops the countdown, and Enter ends the answer.
func countDown(terminal io.Writer, q timedQuestion, left time.Duration, next func() (byte, error)) promptAnswer {
	const (
		ctrlC, ctrlD, backspace = 3, 4, 127
		longestAnswer           = 20
	)
	typed, shown, counting := "", "", true
	for left > 0 {
		line := q.text + " [y/N] " + typed
		if counting {
			line = fmt.Sprintf("%s in %d s; any key stops the countdown. %s", q.otherwise, (left+time.Second-1)/time.Second, line)
		}
		if line != shown {
			fmt.Fprintf(terminal, "\r%*s\r%s", len(shown), "", line)
			shown = line
		}
		key, err := next()
		ended := err != nil || key == ctrlD || key == 0
		switch {
		case errors.Is(err, errNoKey):
			if counting {
				left -= keyInterval
			}
			continue
		case ended && counting && err != nil:
			return noAnswer
		case ended && counting: // script(1) sends this when its own input ends
			continue
		case ended:
			return answerNo
		case key == ctrlC:
			return answerInterrupt
		case (key == '\r' || key == '\n') && !counting:
			if word := strings.ToLower(typed); word == "y" || word == "yes" {
				return answerYes
			}
			return answerNo
		case key == backspace || key == '\b':
			typed = typed[:max(len(typed)-1, 0)]
		case key > ' ' && key < backspace && len(typed) < longestAnswer:
			typed += string(rune(key))
		}
		counting = false
	}
	return noAnswer
}
