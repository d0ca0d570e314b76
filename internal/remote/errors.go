package remote

import (
	"errors"
	"fmt"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Kind is what went wrong between the deployer and an answer.
type Kind int

const (
	// Unreachable: no connection was made.
	Unreachable Kind = iota
	// HostKeyRefused: the host showed a key that is not trusted; no login was tried.
	HostKeyRefused
	// LoginRefused: the host rejected the login.
	LoginRefused
	// ElevationRefused: the login works, but becoming root does not.
	ElevationRefused
	// Noise: the login works, but it runs no script, or the answer can't be read.
	Noise
	// Lost: the connection was open and has ended or fallen silent.
	Lost
)

// Error is a failure to reach a host, as opposed to a failure of a command there.
type Error struct {
	Kind Kind
	// Doing says what was being done, such as "connecting to db".
	Doing string
	// Words are ssh's message, or the unexpected output.
	Words string
	// Printed is the end of Words, if a program on the host may have printed that.
	Printed string
	// Refusal is the beginning of Words if the host refuses root: what happened, with the words of sudo or its like.
	Refusal message.Text
	// Cause is set when something else than ssh ended it, such as a deadline.
	Cause error
	// Final says that a password is used up, so that waiting for the host does not help.
	Final bool
	// Awake says that an sshd answered before the connection failed, so the host is not just offline.
	Awake bool
	// Known is set if the failure has advice of its own.
	Known cause.Cause
}

// Why is for [cause.Of].
func (e *Error) Why() cause.Cause { return e.Known }

func (e *Error) Error() string {
	switch {
	case e.Cause != nil && e.Words != "":
		return fmt.Sprintf("%s: %v: %s", e.Doing, e.Cause, e.Words)
	case e.Cause != nil:
		return fmt.Sprintf("%s: %v", e.Doing, e.Cause)
	}
	return fmt.Sprintf("%s: %s", e.Doing, e.Words)
}

// Quoted is for [message.QuotingError].
func (e *Error) Quoted() message.Text {
	if e.Printed == "" {
		return e.Refusal
	}
	return message.EndingIn(e.Error(), e.Printed)
}

func (e *Error) Unwrap() error { return e.Cause }

// LimitError says that a host took too long or sent too much. Trying again would not help.
type LimitError struct {
	Text string
	// Late says that it took too long.
	Late bool
}

func (e *LimitError) Error() string { return e.Text }

// IsLost reports whether the connection is gone, so that a new one may help.
func IsLost(err error) bool {
	way, ok := errors.AsType[*Error](err)
	return ok && (way.Kind == Lost || way.Kind == Unreachable) && !errors.As(err, new(*LimitError))
}

// ExitError is a script that ran to its end on the host and reported a status.
type ExitError struct {
	Doing  string
	Status int
	// Words is what the script wrote to standard error.
	Words string
}

func (e *ExitError) Error() string { return e.Quoted().Whole() }

// Quoted is for [message.QuotingError].
func (e *ExitError) Quoted() message.Text {
	if e.Words != "" {
		return message.Of(message.Quoting(e.Doing, e.Words))
	}
	return message.Of(fmt.Sprintf("%s: exit status %d", e.Doing, e.Status))
}
