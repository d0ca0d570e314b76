package elevate

import (
	"io"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// ending is how a dialogue ended.
type ending int

const (
	// elevated: root's shell runs.
	elevated ending = iota
	// exited: the session has ended before that.
	exited
	// unanswered: a program wants a password, and we have none that we may send.
	unanswered
	// askedAgain: a program has got its password and wants another one.
	askedAgain
	// stalled: a program has got its password, and has neither started its command nor ended.
	stalled
	// cutOff: the connection has ended while a program checked its password.
	cutOff
)

// pause is how long a program must be silent before an unfinished line counts as a question.
const pause = 500 * time.Millisecond

// dialogue is the deployer's side of one elevation; stage.sh is the host's.
type dialogue struct {
	*Elevator
	mark  string
	input io.Writer
	heard *transcript
	// ended is closed when the session has ended.
	ended chan struct{}

	// begun says that the login has started our script.
	begun bool
	// stage is the one that runs now.
	stage int
	// try ends the try of the stage's password; nil if none was sent.
	try func(result, *remote.Error)
}

// lead answers the host until root's shell runs, or never will.
func (d *dialogue) lead() ending {
	var limit, silence <-chan time.Time
	for {
		over := false
		select {
		case <-d.heard.news:
			silence = time.After(pause)
		case <-d.ended:
			over = true
		case <-limit:
			return stalled
		case <-silence:
			if _, again := betweenQuestions(d.heard.words()); again && d.try != nil {
				return askedAgain
			}
		}
		for _, sign := range d.heard.signs() {
			switch sign {
			case begun:
				d.begun = true
			case wantsPassword:
				if d.try != nil {
					return askedAgain
				}
				if d.try = d.passwords[d.stage].send(d.input, d.ended); d.try != nil {
					limit = time.After(d.limit)
				} else if !d.passwords[d.stage].usable() {
					return unanswered
				}
			case waiting:
				_, _ = io.WriteString(d.input, d.mark+"\n") // if this fails, the session ends
			case passed:
				d.settle(accepted, nil)
				if d.stage, limit = d.stage+1, nil; d.stage == len(d.stages) {
					return elevated
				}
			}
		}
		if over {
			return exited
		}
	}
}

// settle ends the try of a password, if there is one.
func (d *dialogue) settle(r result, why *remote.Error) {
	if d.try != nil {
		d.try(r, why)
		d.try = nil
	}
}

// signalled is the first exit status by which a shell reports a signal.
const signalled = 128

// refused returns the error of a program that did not start its command.
func (d *dialogue) refused(how ending, status int) error {
	why := d.refusal(d.stage, how, status, d.heard.words())
	if how == stalled || how == exited && status > signalled {
		d.settle(undecided, why)
	} else {
		d.settle(rejected, why)
	}
	if first := d.passwords[d.stage].spent.Load(); first != nil {
		return first
	}
	return why
}
