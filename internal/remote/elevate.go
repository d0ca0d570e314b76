package remote

import (
	"context"
	"errors"
)

// Elevator makes a login user root.
type Elevator interface {
	// Session is [Connection.Session] as root. After an [*Error] of the kind [ElevationRefused] the host has run
	// nothing of the session.
	Session(context.Context, Connection, Session) (status int, err error)
	// HasPassword reports whether a session may send the host a password.
	HasPassword() bool
}

// Elevates reports whether the login user becomes root.
func (r *Runner) Elevates() bool { return r.settings.Elevator != nil }

// HasPassword reports whether running something as root may send the host a password.
func (r *Runner) HasPassword() bool { return r.Elevates() && r.settings.Elevator.HasPassword() }

// open runs a session as the login user or, where the settings say how, as root.
func (r *Runner) open(ctx context.Context, root bool, s Session) (status int, err error) {
	if r.unvetted.Load() {
		_ = s.Stdin.Close()
		return NoStatus, errUnvetted
	}
	if root && r.Elevates() {
		return r.settings.Elevator.Session(ctx, r.connection, s)
	}
	return r.connection.Session(ctx, s)
}

// refusal returns the error of a refused elevation; nil for any other one.
func refusal(err error) *Error {
	var failed *Error
	if errors.As(err, &failed) && failed.Kind == ElevationRefused {
		return failed
	}
	return nil
}
