package remotetest

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// Here is this machine as a host, without ssh.
type Here struct{}

var _ remote.Connection = Here{}

func (Here) Alive() bool                                      { return true }
func (Here) Reopen(context.Context) error                     { return nil }
func (Here) Login(context.Context) (remote.Connection, error) { return Here{}, nil }
func (Here) Close()                                           {}

// Session implements [remote.Connection]. As with sshd, what runs in a session that was ended hears only the
// end of its standard input.
func (Here) Session(ctx context.Context, s remote.Session) (status int, err error) {
	defer func() { _ = s.Stdin.Close() }()
	// A child's end is not the end of a file, while a pipe would be waited for.
	in, input, err := os.Pipe()
	if err != nil {
		return remote.NoStatus, err
	}
	defer func() { _ = input.Close() }()
	go func() {
		_, _ = io.Copy(input, s.Stdin)
		_ = input.Close()
	}()
	stdout, stderr, ended := &stream{to: s.Stdout}, &stream{to: s.Stderr}, make(chan error, 1)
	go func() {
		defer func() { _ = in.Close() }()
		_, err := child.Local{Env: os.Environ()}.Run(context.WithoutCancel(ctx), child.Command{
			Name: "/bin/sh", Args: []string{"-c", s.Command}, Stdin: in, Stdout: stdout, Stderr: stderr,
		})
		ended <- err
	}()
	select {
	case <-ctx.Done():
		stdout.end()
		stderr.end()
		return remote.NoStatus, context.Cause(ctx)
	case err = <-ended:
	}
	var failed *child.Error
	if errors.As(err, &failed) && failed.Cause == nil {
		return failed.ExitCode, nil
	}
	if err != nil {
		return remote.NoStatus, err
	}
	return 0, nil
}

// stream passes on what is written until it ends.
type stream struct {
	mu sync.Mutex
	to io.Writer
}

func (s *stream) Write(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.to.Write(p)
}

func (s *stream) end() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.to = io.Discard
}
