// Package remote runs scripts and commands on a host. All it needs of the host is a
// [Connection]: one function that takes a command line and its three streams and returns
// an exit status.
package remote

import (
	"cmp"
	"context"
	"errors"
	"io"
	"sync"
	"sync/atomic"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

// Session is one command line that the login shell of a host runs, with its streams.
type Session struct {
	Command string
	// Stdin is closed by the connection when the session has ended. That must end a Read.
	Stdin          io.ReadCloser
	Stdout, Stderr io.Writer
}

// NoStatus is the exit status of a session that ended without one, as after a signal.
const NoStatus = -1

// ErrRefused is a session that the host did not open. Others may be open.
var ErrRefused = errors.New("refused")

// Connection is an open way to a host.
type Connection interface {
	// Session runs a session to its end and returns its exit status or [NoStatus]. An error
	// says why the end was not seen: the host may have run nothing, all or some of it. The
	// end of ctx ends the session.
	Session(context.Context, Session) (status int, err error)
	// Alive reports whether the connection is open, as far as is known without asking the host.
	Alive() bool
	// Reopen replaces a connection that was lost.
	Reopen(context.Context) error
	// Login opens another connection to the same host, which shares nothing with this one.
	Login(context.Context) (Connection, error)
	Close()
}

// Settings are what a host needs for scripts and commands to run there.
type Settings struct {
	// Elevator makes the login user root; nil when there is no need.
	Elevator Elevator
	// Timeout bounds each script that has no limit of its own; 0 means 2 min.
	Timeout time.Duration
	// LoginTimeout bounds a script with a login of its own; 0 means 150 s.
	LoginTimeout time.Duration
	// Patience is how long an attended command goes on without a sign from the deployer; 0 means 30 s.
	Patience time.Duration
	// Trace, if not nil, gets the scripts and the log of the connection, from several goroutines.
	Trace func(source, text string) `json:"-"`
}

const (
	defaultTimeout      = 2 * time.Minute
	defaultLoginTimeout = 150 * time.Second
	defaultPatience     = 30 * time.Second
)

// Runner runs scripts and commands on one host. Several goroutines may use it.
type Runner struct {
	connection Connection
	settings   Settings
	// vet is what a later connection must pass, see [Runner.Vet]; unvetted says that the present one has not.
	vet      func(context.Context, *Runner) error
	unvetted atomic.Bool
	// connections counts how often the connection was made.
	connections atomic.Int64
	// answer is how long the host took to begin with the first script; 0 before that.
	answer atomic.Int64
	// prelude is that of [Runner.Prepend].
	prelude atomic.Pointer[string]
	// cannotUnpack is set once the host has failed to unpack a script; see [Runner.runCompressed].
	cannotUnpack atomic.Bool

	renewing sync.Mutex // see [Runner.renew]

	mu   sync.Mutex
	idle *shellSession // waits for the next script; nil when none does
}

// New returns a runner over an open connection, which the runner closes.
func New(c Connection, s Settings) *Runner {
	s.Timeout = cmp.Or(s.Timeout, defaultTimeout)
	s.LoginTimeout = cmp.Or(s.LoginTimeout, defaultLoginTimeout)
	s.Patience = cmp.Or(s.Patience, defaultPatience)
	return &Runner{connection: c, settings: s}
}

// Over returns a runner for the same host over another connection, which that runner closes.
func (r *Runner) Over(c Connection) *Runner { return New(c, r.settings) }

// Alive reports whether the connection is open, as far as is known without asking the host.
func (r *Runner) Alive() bool { return !r.unvetted.Load() && r.connection.Alive() }

// Patience is how long an attended command goes on without a sign from the deployer.
func (r *Runner) Patience() time.Duration { return r.settings.Patience }

// FirstAnswer is how long the host took to begin with the first script; 0 before that.
func (r *Runner) FirstAnswer() time.Duration { return time.Duration(r.answer.Load()) }

// Vet has each connection that [Runner.Reopen] makes pass a check, which gets a runner of its own. Until then the
// connection carries nothing else, and counts as lost. Call it before the runner is used.
func (r *Runner) Vet(check func(context.Context, *Runner) error) { r.vet = check }

// errUnvetted is the failure of a session over a connection that has not passed its check.
var errUnvetted = errors.New("the connection was lost, and reconnecting did not reach the same machine")

// Reopen replaces a connection that was lost. Scripts that run over the old one are lost, too.
func (r *Runner) Reopen(ctx context.Context) error {
	r.unvetted.Store(r.vet != nil)
	r.connections.Add(1)
	r.endIdleShell()
	if err := r.connection.Reopen(ctx); err != nil || r.vet == nil {
		return err
	}
	trial := r.Over(r.connection)
	defer trial.endIdleShell()
	err := r.vet(ctx, trial)
	r.unvetted.Store(err != nil)
	return err
}

// Reconnect replaces a lost connection. It tries once a second until that succeeds, ctx ends or
// again returns false for the error of the last try. The error is that of the last try which ctx
// did not end half-way, because it says more.
func Reconnect(ctx context.Context, c interface{ Reopen(context.Context) error }, again func(error) bool) error {
	var failed error
	for {
		err := c.Reopen(ctx)
		if err == nil {
			return nil
		}
		if failed == nil || ctx.Err() == nil {
			failed = err
		}
		if !again(err) {
			return failed
		}
		if !wait.For(ctx, time.Second) {
			return failed
		}
	}
}

// Close ends the connection.
func (r *Runner) Close() {
	r.endIdleShell()
	r.connection.Close()
}

func (r *Runner) endIdleShell() {
	if s := r.takeShell(); s != nil {
		s.close()
	}
}
