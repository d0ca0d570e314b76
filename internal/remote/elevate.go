package remote

import (
	"context"
	"errors"
	"io"

	"github.com/deploy-ssh/deploy-ssh/internal/util/bug"
)

// Elevator makes a login user root.
type Elevator interface {
	// Session is [Connection.Session] as root. After an [*Error] of the kind [ElevationRefused] the host has run
	// nothing of the session.
	Session(context.Context, Connection, Session) (status int, err error)
	// HasPassword reports whether a session may send the host a password.
	HasPassword() bool
	// Renamed says that the machine with the id was has the id now, and may still get passwords.
	Renamed(was, now string)
	// RetryPasswords allows one more try in the whole run for each password that the host has accepted and later rejected.
	// If there is such a password, it calls restored, which must find out that it may work again. It reports whether it has allowed a try.
	RetryPasswords(restored func() bool) bool
}

// RetryPasswords is that of the [Elevator], if there is one.
func (r *Runner) RetryPasswords(restored func() bool) bool {
	return r.Elevates() && r.settings.Elevator.RetryPasswords(restored)
}

// Renamed is that of the [Elevator], if there is one.
func (r *Runner) Renamed(was, now string) {
	if r.Elevates() {
		r.settings.Elevator.Renamed(was, now)
	}
}

// Elevates reports whether the login user becomes root.
func (r *Runner) Elevates() bool { return r.settings.Elevator != nil }

// DropElevation has everything run as the login user from now on. Call it only while nothing runs, and before anything has run
// as root.
func (r *Runner) DropElevation() { r.settings.Elevator = nil }

// HasPassword reports whether running something as root may send the host a password.
func (r *Runner) HasPassword() bool { return r.Elevates() && r.settings.Elevator.HasPassword() }

// open runs a session as the login user or, where the settings say how, as root.
func (r *Runner) open(ctx context.Context, root bool, s Session) (status int, err error) {
	if r.unvetted.Load() {
		_ = s.Stdin.Close()
		return NoStatus, errUnvetted
	}
	status, s.Stdout, s.Stderr = NoStatus, containedWriter{s.Stdout}, containedWriter{s.Stderr}
	err = contain(func() (err error) {
		if root && r.Elevates() {
			status, err = r.settings.Elevator.Session(ctx, r.connection, s)
		} else {
			status, err = r.connection.Session(ctx, s)
		}
		return err
	})
	if status == NoStatus {
		_ = s.Stdin.Close() // whoever writes there must not wait for a session that has panicked
	}
	return status, err
}

// contain makes an error of a panic. Sessions and the readers of a host's answers run in goroutines of their own, and a bug
// that one host brings out must not end the deploys of the others.
func contain(work func() error) (err error) {
	if caught := bug.Catch(func() { err = work() }); caught != nil {
		return errors.New("deploy-ssh has a bug; please report it: " + caught.String())
	}
	return err
}

type containedWriter struct{ to io.Writer }

func (w containedWriter) Write(p []byte) (n int, err error) {
	err = contain(func() (err error) {
		n, err = w.to.Write(p)
		return err
	})
	return n, err
}

// refusal returns the error of a refused elevation; nil for any other one.
func refusal(err error) *Error {
	if failed, ok := errors.AsType[*Error](err); ok && failed.Kind == ElevationRefused {
		return failed
	}
	return nil
}
