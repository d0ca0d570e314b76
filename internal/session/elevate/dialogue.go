package elevate

import (
	"cmp"
	"io"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// ending is how a dialogue ended.
type ending int

const (
	// open: it goes on.
	open ending = iota
	// elevated: root's shell runs.
	elevated
	// exited: the session has ended before that.
	exited
	// barred: sshd has accepted the login but runs no command, as for a password that has expired.
	barred
	// unanswered: a program wants a password, and we have none that we may send.
	unanswered
	// stranger: a program wants a password on another machine than that of the first session.
	stranger
	// askedAgain: a program has got its password and wants another one.
	askedAgain
	// stalled: a program has got its password, and has neither started its command nor ended.
	stalled
	// cutOff: the connection has ended while a program checked its password.
	cutOff
)

// How long a program must be silent before it counts as asking. Programs print errors in pieces, too.
const (
	beforeFirst  = 25 * time.Millisecond
	beforeSecond = 500 * time.Millisecond
	// withoutPrompt is for a program whose question we don't see.
	withoutPrompt = 3 * time.Second
)

// dialogue is the deployer's side of one elevation; stage.sh is the host's.
type dialogue struct {
	*Elevator
	mark  string
	input io.Writer
	heard *transcript
	// ended is closed when the session has ended.
	ended chan struct{}

	// begun says that the login has started our script, foreign that it runs on another machine than at first.
	begun, foreign bool
	// stage is the one that runs now, and listening says that its program has not asked yet.
	stage     int
	listening bool
	// try ends the try of the stage's password; nil if none was sent. It must end before deadline.
	try      func(result, *remote.Error)
	deadline <-chan time.Time
}

// lead answers the host until root's shell runs, or never will.
func (d *dialogue) lead() (how ending) {
	for how == open {
		select {
		case <-d.heard.news:
			how = d.follow()
		case <-d.ended:
			how = cmp.Or(d.follow(), exited)
		case <-d.asks():
			how = d.answer()
		case <-d.deadline:
			how = stalled
		}
	}
	return how
}

// asks fires when the program counts as asking for a password, unless it prints more before.
func (d *dialogue) asks() <-chan time.Time {
	words := d.heard.words()
	switch _, again := betweenQuestions(words); {
	case d.listening && question(words) != "":
		return time.After(beforeFirst)
	case d.listening && d.triesAgent(d.stage): // the agent may be waiting for a touch
		return time.After(d.limit)
	case d.listening:
		return time.After(withoutPrompt)
	case d.try != nil && again:
		return time.After(beforeSecond)
	}
	return nil
}

// follow acts on the signs that have come.
func (d *dialogue) follow() ending {
	for _, line := range d.heard.signs() {
		switch word, machine, _ := strings.Cut(line, " "); sign(word) {
		case begun:
			d.machine.CompareAndSwap(nil, &machine)
			first := *d.machine.Load()
			d.begun, d.foreign = true, first != "" && first != machine
		case listening:
			d.listening = true
		case wantsPassword:
			if how := d.answer(); how != open {
				return how
			}
		case waiting:
			d.listening = false
			_, _ = io.WriteString(d.input, d.mark+"\n") // if this fails, the session ends
		case passed:
			d.settle(accepted, nil)
			if d.stage++; d.stage == len(d.stages) {
				return elevated
			}
		}
	}
	return open
}

// answer gives a program that asks its password, if it may have it.
func (d *dialogue) answer() ending {
	switch d.listening = false; {
	case d.try != nil:
		return askedAgain
	case d.foreign:
		return stranger
	}
	password := d.passwords[d.stage]
	if d.try = password.send(d.input, d.ended); !password.usable() {
		return unanswered
	}
	d.deadline = time.After(d.limit)
	return open
}

// settle ends the try of a password, if there is one.
func (d *dialogue) settle(r result, why *remote.Error) {
	if d.try != nil {
		d.try(r, why)
		d.try, d.deadline = nil, nil
	}
}

// signalled is the first exit status by which a shell reports a signal.
const signalled = 128

// refused returns the error of a program that did not start its command.
func (d *dialogue) refused(how ending, status int) error {
	why := d.refusal(d.stage, how, status, d.heard.words())
	switch {
	case how == stalled:
		d.settle(late, why)
	case how == exited && status > signalled:
		d.settle(unseen, why)
	default:
		d.settle(rejected, why)
	}
	if first := d.passwords[d.stage].spent.Load(); first != nil {
		return first
	}
	return why
}
