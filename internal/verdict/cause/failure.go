package cause

import "github.com/deploy-ssh/deploy-ssh/internal/util/message"

// Class says what kept us from a host, or from its answer.
type Class int

const (
	// NoContact is that of any failure without another class.
	NoContact Class = iota
	// Offline is a host that may be skipped, and gave no sign of life at a run's first try.
	Offline
	KeyRefused
	LoginRefused
	NotRoot
	// BadAnswer means that the login works, but a script failed there, took too long or answered nonsense.
	BadAnswer
	OtherMachine
	NotPinned
	// NotAsPlanned is another machine than the one of the applied plan.
	NotAsPlanned
	// Forbidden is a node whose host must not be contacted.
	Forbidden
)

// Failure is an error as a value, for code that judges it and knows nothing of connections.
type Failure struct {
	Text  message.Text
	Class Class
	Cause Cause
	// Connection says that the way to the host failed, not the work there; Lost, that an open connection broke.
	Connection, Lost bool
	// Exited says that a script ran and failed, and Unanswered that a login worked and then nothing came.
	Exited, Unanswered bool
	// Interrupted says that the operator had ended the run by then.
	Interrupted bool
}

func (f *Failure) Error() string { return f.Text.Whole() }

// Quoted is for [message.QuotingError].
func (f *Failure) Quoted() message.Text { return f.Text }

// IsRefusal reports whether the host itself has turned a login down, which no outage of ours can explain.
func (f *Failure) IsRefusal() bool {
	return f.Class == LoginRefused || f.Class == KeyRefused || f.Class == NotRoot
}

// IsUnapproved reports whether a login lacked our own signature or approval. That says nothing about the host.
func (f *Failure) IsUnapproved() bool {
	return f.Cause.Kind == NoSignature || f.Cause.Kind == LoginHeld
}
