package remote

import (
	"bytes"
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// after is a host whose login runs a text before each command.
func after(text string) *here {
	return &here{login: func(command string) string { return text + "\n" + command }}
}

// peer sends a text and keeps the answer.
type peer struct {
	io.ReadCloser
	io.Writer
}

// What a login prints is in no answer and in no error, in whatever way something runs.
func TestLoginPrints(t *testing.T) {
	t.Parallel()
	for _, login := range []string{"echo hello", "printf hello", "echo hello >&2", "printf hello >&2", "seq 20000; seq 20000 >&2"} {
		r, ctx := over(t, after(login)), t.Context()
		const script = "echo out; echo words >&2; exit 3"
		for name, run := range map[string]func(Script) error{
			"in the shell":  func(s Script) error { return r.Run(ctx, s) },
			"attended":      func(s Script) error { s.Attended = true; return r.Run(ctx, s) },
			"after a login": func(s Script) error { return r.RunAfterLogin(ctx, s) },
		} {
			var out bytes.Buffer
			err := run(Script{Doing: "testing", Text: script, Output: &out})
			if exit, ok := errors.AsType[*ExitError](err); !ok || exit.Words != "words" || out.String() != "out\n" {
				t.Errorf("%s, %s: %q, %.200v", login, name, out.String(), err)
			}
		}
		var out, errs, attached bytes.Buffer
		status, err := r.Exec(ctx, Command{Args: []string{"sh", "-c", script}, Stdout: &out, Stderr: &errs})
		if err != nil || status != 3 || out.String() != "out\n" || errs.String() != "words\n" {
			t.Errorf("%s, a command: %q, %q, %d, %v", login, out.String(), errs.String(), status, err)
		}
		// Its last byte could begin a mark, and must not wait for more.
		if r.Attach(ctx, "cat", peer{text("\x00d"), &attached}); attached.String() != "\x00d" {
			t.Errorf("%s, attached: %.200q", login, attached.String())
		}
	}
}

// A greeting doesn't hide why no answer came.
func TestLoginPrintsAndFails(t *testing.T) {
	t.Parallel()
	for login, want := range map[string]string{
		"echo hello; echo go away >&2; exit 1": "testing: the login runs no command; it prints \"hello\"\ngo away",
		"echo hello; exit 127":                 "testing: the login shell can't run /bin/sh (exit status 127): it printed no message",
		"echo hello; kill -KILL $$":            "testing: the connection ended before the answer was complete",
	} {
		if err := over(t, after(login)).Run(t.Context(), Script{Doing: "testing", Text: ":"}); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", login, err, want)
		}
	}
}

// sharing is a host whose server leaves a session in its own process group, and only closes its input at the end.
type sharing struct {
	here
	hit bool // a signal has reached the server
}

func (h *sharing) Session(ctx context.Context, s Session) (int, error) {
	defer context.AfterFunc(ctx, func() { _ = s.Stdin.Close() })()
	s.Command = "trap 'echo the server got a signal' TERM; /bin/sh -c " + shell.Quote(s.Command) + "; echo the server lives"
	var said bytes.Buffer
	s.Stdout = io.MultiWriter(s.Stdout, &said)
	status, err := h.here.Session(context.WithoutCancel(ctx), s)
	if strings.Contains(said.String(), "signal") || !strings.Contains(said.String(), "lives") {
		h.hit = true
	}
	return status, err
}

// ending ends a context at the first output.
type ending context.CancelFunc

func (e ending) Write(p []byte) (int, error) {
	e()
	return len(p), nil
}

// The end of a command reaches its children, and nobody else.
func TestCommandEndsAlone(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "setsid")
	for _, sh := range hostShells(t) {
		host := &sharing{here: here{sh: sh}}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		status, err := over(t, host).Exec(ctx, Command{Args: []string{"sh", "-c", "echo here; sleep 30; :"}, Stdout: ending(cancel), Stderr: io.Discard})
		if cancel(); err != nil || status != 143 || host.hit {
			t.Errorf("%s: status %d, %v; the server was hit: %v", sh, status, err, host.hit)
		}
	}
}
