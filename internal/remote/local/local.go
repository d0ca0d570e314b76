// Package local is the machine that deploy-ssh runs on, as a host: who it is, and a way to it without ssh.
package local

import (
	"context"
	"fmt"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// Connection runs sessions on this machine, as the user who runs deploy-ssh.
type Connection struct{ shell child.Local }

// ofLogin are the variables that a session inherits. Others can hold secrets, or lead Nix to another store.
var ofLogin = []string{"HOME", "USER", "LOGNAME", "SHELL", "PATH", "LANG", "LOCALE_ARCHIVE", "XDG_RUNTIME_DIR"}

// Open returns a connection whose sessions begin like a login: at home, and with little of env.
func Open(env []string) Connection {
	home := child.Getenv(env, "HOME")
	if own := rootsHomeInsteadOf(home); own != "" {
		home, env = own, withVariable(env, "HOME", own)
	}
	if _, err := os.Stat(home + "/."); err != nil || home == "" {
		home = "/"
	}
	return Connection{child.Local{Dir: home, Env: slices.DeleteFunc(slices.Clone(env), func(entry string) bool {
		name, _, _ := strings.Cut(entry, "=")
		return !slices.Contains(ofLogin, name)
	})}}
}

func (Connection) Alive() bool                                        { return true }
func (Connection) Reopen(context.Context) error                       { return nil }
func (c Connection) Login(context.Context) (remote.Connection, error) { return c, nil }
func (Connection) Close()                                             {}

// Session implements [remote.Connection]. Like sshd, it ends a session by closing its streams: our scripts expect
// that, and a user can't send a signal to what has become root.
func (c Connection) Session(ctx context.Context, s remote.Session) (status int, err error) {
	var work conc.WaitGroup
	var ours, theirs [3]*os.File
	defer func() {
		_ = s.Stdin.Close()
		closeAll(ours)
		closeAll(theirs)
		work.Wait()
	}()
	if ctx.Err() != nil {
		return remote.NoStatus, context.Cause(ctx)
	}
	for i := range ours {
		if ours[i], theirs[i], err = os.Pipe(); err != nil {
			return remote.NoStatus, fmt.Errorf("making a pipe: %w", err)
		}
	}
	ours[0], theirs[0] = theirs[0], ours[0]
	cmd, err := c.shell.Start(context.WithoutCancel(ctx), child.Command{
		Name: "/bin/sh", Args: []string{"-c", s.Command}, Stdin: theirs[0], Stdout: theirs[1], Stderr: theirs[2], Sealed: true,
		EndsWithStreams: true,
	})
	if err != nil {
		return remote.NoStatus, err
	}
	closeAll(theirs)

	ended := make(chan error, 3) // the shell and its two outputs
	// This goroutine belongs to the shell, which can outlast a session that was ended.
	go func() {
		_ = cmd.Wait()
		ended <- nil
	}()
	work.Go(func() {
		_, _ = io.Copy(ours[0], s.Stdin) // the answer shows what did not arrive
		_ = ours[0].Close()
	})
	for i, to := range []io.Writer{s.Stdout, s.Stderr} {
		work.Go(func() {
			_, err := io.Copy(to, ours[i+1])
			ended <- err
		})
	}
	for range cap(ended) {
		select {
		case <-ctx.Done():
			return remote.NoStatus, context.Cause(ctx)
		case err := <-ended:
			if err != nil {
				return remote.NoStatus, err
			}
		}
	}
	return cmd.ProcessState.ExitCode(), nil // after a signal that is NoStatus
}

func closeAll(files [3]*os.File) {
	for _, f := range files {
		_ = f.Close() // it may be closed already, or nil
	}
}

// OutliveTerminal keeps the end of the terminal from interrupting the program from now on.
func OutliveTerminal() {
	signal.Ignore(syscall.SIGHUP)                          // takes it from all who listen
	signal.Notify(make(chan os.Signal, 1), syscall.SIGHUP) // children would inherit an ignored signal
}
