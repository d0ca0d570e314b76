// Package remotetest has a host for tests that answers scripts and commands with functions.
package remotetest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// Host is a connection to a host in memory. What it has no function for is an error.
type Host struct {
	// OnScript runs a script: it writes what the script prints and returns its exit status. An
	// error is a connection that is lost meanwhile.
	OnScript func(ctx context.Context, script string, output io.Writer) (status int, err error)
	// OnCommand does so for a command of [remote.Runner.Exec], which is quoted as by shell.Words.
	OnCommand func(ctx context.Context, command string, stdout, stderr io.Writer) (status int, err error)
	// OnLogin opens one more connection.
	OnLogin func(context.Context) (remote.Connection, error)
	// OnReopen replaces a lost connection, and IsAlive reports whether it is open; nil means always.
	OnReopen func(context.Context) error
	IsAlive  func() bool
	// OnClose may be nil.
	OnClose func()
	// Key returns the host key of the present connection; nil means that nobody knows it.
	Key func() string
}

var _ remote.Connection = (*Host)(nil)

func (h *Host) Alive() bool { return h.IsAlive == nil || h.IsAlive() }

func (h *Host) HostKey() string {
	if h.Key == nil {
		return ""
	}
	return h.Key()
}

func (h *Host) Reopen(ctx context.Context) error {
	if h.OnReopen == nil {
		return errors.New("the test's host is not meant to be connected to again")
	}
	return h.OnReopen(ctx)
}

func (h *Host) Login(ctx context.Context) (remote.Connection, error) {
	if h.OnLogin == nil {
		return nil, errors.New("the test's host is not meant to be logged in to again")
	}
	return h.OnLogin(ctx)
}

func (h *Host) Close() {
	if h.OnClose != nil {
		h.OnClose()
	}
}

// Package remote sends to sh a script or a command between marks, and then perhaps more scripts,
// each after a line with its length. A test fails when these texts change.
const (
	beginMark    = `printf '\n%s begin\n' `
	scriptBegin  = "\n(\n"
	scriptEnd    = " </dev/null\n" // after the last "\n)" and perhaps a redirection
	commandBegin = "\n( exec "
	commandEnd   = " ) 2>&4 4>&-\n"
	textEnd      = "\nexit 0\n}\n"
	// reuse is in the command of a session that takes scripts, each behind its length.
	reuse = "while IFS= read -r size; do"
	// inOctal stands in front of a script that is an argument.
	inOctal = `"$(printf %b "$1")"' sh '`
)

var octal = regexp.MustCompile(`\\0[0-7]{3}`)

// Session implements [remote.Connection].
func (h *Host) Session(ctx context.Context, s remote.Session) (status int, err error) {
	defer s.Stdin.Close()
	defer context.AfterFunc(ctx, func() { _ = s.Stdin.Close() })()
	in := bufio.NewReader(s.Stdin)
	if _, word, ok := strings.Cut(s.Command, inOctal); ok {
		return ended(ctx, h.run(ctx, octal.ReplaceAllStringFunc(word, func(code string) string {
			b, _ := strconv.ParseUint(code[1:], 8, 8)
			return string([]byte{byte(b)})
		}), s))
	}
	if !strings.Contains(s.Command, reuse) {
		var text strings.Builder
		for !strings.HasSuffix(text.String(), textEnd) {
			line, err := in.ReadString('\n')
			if text.WriteString(line); err != nil {
				return ended(ctx, err)
			}
		}
		return ended(ctx, h.run(ctx, text.String(), s))
	}
	var next []byte
	for {
		line, err := in.ReadString('\n')
		if errors.Is(err, io.EOF) {
			return 0, nil
		} else if err != nil {
			return ended(ctx, err)
		}
		size, err := strconv.Atoi(strings.TrimSpace(line))
		if err != nil {
			return remote.NoStatus, fmt.Errorf("the test's host wants the length of a script: %w", err)
		}
		next = slices.Grow(next[:0], size)[:size]
		if _, err := io.ReadFull(in, next); err != nil {
			return ended(ctx, err)
		}
		if err := h.run(ctx, string(next), s); err != nil {
			return ended(ctx, err)
		}
	}
}

func ended(ctx context.Context, err error) (status int, _ error) {
	if ctx.Err() != nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		return remote.NoStatus, err
	}
	return 0, nil
}

// run answers one framed text.
func (h *Host) run(ctx context.Context, text string, s remote.Session) error {
	_, framed, _ := strings.Cut(text, beginMark)
	ofErrors, framed, _ := strings.Cut(framed, " >&2\n")
	_, framed, _ = strings.Cut(framed, beginMark)
	marker, framed, _ := strings.Cut(framed, "\n")
	script, isScript := strings.CutPrefix(framed, scriptBegin[1:])
	if !isScript && strings.Contains("\n"+framed, commandBegin) {
		_, rest, _ := strings.Cut("\n"+framed, commandBegin)
		command, _, _ := strings.Cut(rest, commandEnd)
		if h.OnCommand == nil {
			return fmt.Errorf("the test's host runs no commands: %s", command)
		}
		_, _ = fmt.Fprintf(s.Stdout, "\n%s begin\n", marker)
		_, _ = fmt.Fprintf(s.Stderr, "\n%s begin\n", ofErrors)
		status, err := h.OnCommand(ctx, command, s.Stdout, s.Stderr)
		return end(s.Stderr, ofErrors, status, end(s.Stdout, marker, status, err))
	}
	last := strings.LastIndex(script, scriptEnd)
	if !isScript || last < 0 {
		return fmt.Errorf("the test's host doesn't know how to run this text: %s", text)
	}
	script, after := script[:last], script[last:]
	script = strings.TrimSuffix(script, "\n)")
	if h.OnScript == nil {
		return fmt.Errorf("the test's host runs no scripts: %s", script)
	}
	_, _ = fmt.Fprintf(s.Stdout, "\n%s begin\n", marker)
	status, err := h.OnScript(ctx, script, s.Stdout)
	if err = end(s.Stdout, marker, status, err); !strings.Contains(after, ">&2") {
		return err
	}
	return end(s.Stderr, ofErrors, status, err)
}

// end writes the mark that ends a script on a stream, unless the connection was lost.
func end(stream io.Writer, marker string, status int, err error) error {
	if err == nil {
		_, err = fmt.Fprintf(stream, "%s end %d\n", marker, status)
	}
	return err
}
