package remote

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const (
	// MostAnswer is how many bytes a script may print that sets no limit. The whole state of a
	// host with a thousand generations takes a tenth of it.
	MostAnswer = 4 << 20
	// maxWords bounds what is kept of a session's standard error.
	maxWords = 1 << 20
)

// Script is a text for sh on the host.
type Script struct {
	// Doing names it in errors, such as "reading the state of db".
	Doing string
	// Text is POSIX shell. Its standard input is empty. No process that it leaves behind may
	// print, because the output of the next script would contain that. It begins with the
	// name and inputs of its program; see [shell.Label].
	Text string
	// Output receives what the script prints, as it comes; nil drops it.
	Output io.Writer
	// Most bounds how many bytes that is, for what is kept in memory; 0 means [MostAnswer],
	// negative no bound. More of them end the script with a [*LimitError].
	Most int64
	// Timeout bounds it; 0 means that of the [Settings], negative no bound.
	Timeout time.Duration
	// Attended gives the script the function attended, see attended.sh.
	Attended bool
	// Input is what an attended script can read from descriptor 3, such as with head -c. The script has
	// to know its length: signs of life follow. It needs Attended; nil is none. A pipe is closed if the
	// script ends before it does.
	Input io.Reader
	// AsLogin runs it as the login user, also where the settings say how to elevate.
	AsLogin bool
	// Argument has the text travel in the session's command. This saves the round trip that sshd takes to
	// ask for standard input. Every user of the host can read such a text. It needs Attended or AsLogin.
	Argument bool
	// Beside says that it runs beside other work on the connection, which it therefore never replaces.
	Beside bool
}

// Run runs a script on the host, as root where the settings say how to elevate.
// An [*ExitError] is the script's own failure. After an [*Error] nobody knows what the
// script did.
func (r *Runner) Run(ctx context.Context, s Script) error {
	if strings.ContainsRune(s.Text, 0) {
		return fmt.Errorf("%s: a string for the host contains a NUL character, which shells can't handle", s.Doing)
	}
	ctx, cancel := limit(ctx, cmp.Or(s.Timeout, r.settings.Timeout))
	defer cancel()
	if prelude := r.prelude.Load(); prelude != nil && !s.AsLogin && !s.Argument {
		s.Text = *prelude + s.Text
	}
	r.trace(s.Doing, s.Text)
	if s.Attended || s.AsLogin {
		return r.runAlone(ctx, s)
	}
	return r.runCompressed(ctx, s)
}

// Prepend puts definitions in front of root's later scripts, in place of earlier ones. Scripts with a login of
// their own, or in an argument, lack them.
func (r *Runner) Prepend(definitions string) { r.prelude.Store(&definitions) }

// RunAfterLogin is Run over a connection of its own, with a login of its own. It shows
// whether anybody can still log in, which an open connection can't.
func (r *Runner) RunAfterLogin(ctx context.Context, s Script) error {
	ctx, cancel := limit(ctx, cmp.Or(s.Timeout, r.settings.LoginTimeout))
	defer cancel()
	connection, err := r.connection.Login(ctx)
	if err != nil {
		var failed *Error
		if errors.As(err, &failed) {
			named := *failed
			named.Doing = s.Doing
			return &named
		}
		return fmt.Errorf("%s: %w", s.Doing, err)
	}
	login := r.Over(connection)
	defer login.Close()
	s.Argument = true
	r.trace(s.Doing, s.Text)
	err = login.runAlone(ctx, s)
	if refusal(err) != nil {
		return fmt.Errorf("%s: %w", s.Doing, err)
	}
	return err
}

func limit(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout < 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, timeout, &LimitError{Late: true, Text: fmt.Sprintf("no answer within %v", timeout)})
}

// runAlone runs a script in a session of its own.
func (r *Runner) runAlone(ctx context.Context, s Script) error {
	for began, renewed := time.Now(), false; ; {
		marker, connection := NewMarker(), r.connections.Load()
		answer, words := r.answerFrame(marker, s), &child.Tail{Limit: maxWords}
		command, script := scriptShell, wrap(marker, s.Text)
		if s.Attended {
			command, script = attendedShell, wrap(marker, attendedScript(r.settings.Patience)+s.Text)
		}
		if s.Argument {
			command, script = command+shell.Argument(script), ""
		}
		stdin := text(script)
		if s.Attended {
			attendance := attend(script, s.Input, r.settings.Patience/6)
			stdin, answer.onBegin = attendance, both(answer.onBegin, attendance.begun)
		}
		status, err := r.session(ctx, !s.AsLogin, Session{Command: command, Stdin: stdin, Stdout: answer, Stderr: words}, answer)
		if r.refused(ctx, err, began) {
			continue
		}
		if !s.Beside && !renewed && lacksShell(answer, words.Bytes(), status, err) && r.renew(ctx, connection) {
			renewed = true
			continue
		}
		return r.judge(ctx, s.Doing, answer, string(words.Bytes()), status, err)
	}
}

func both(first, second func()) func() { return func() { first(); second() } }

// session runs a session, and ends it soon after the frame has: a process that the script left behind
// could keep it open.
func (r *Runner) session(ctx context.Context, root bool, s Session, answer *frame) (status int, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answer.onEnd = func() { time.AfterFunc(linger, cancel) }
	return r.open(ctx, root, s)
}

// text is standard input that is there as a whole.
func text(s string) io.ReadCloser { return io.NopCloser(strings.NewReader(s)) }

// answerFrame is the frame of a script's output.
func (r *Runner) answerFrame(marker string, s Script) *frame {
	answer, asked := newFrame(marker, s.Output), time.Now()
	answer.most = cmp.Or(s.Most, MostAnswer)
	if s.Output == nil {
		answer.body, answer.most = io.Discard, -1
	}
	answer.onBegin = func() { r.answer.CompareAndSwap(0, int64(time.Since(asked))) }
	return answer
}

// judge returns the error of a framed script; nil when it succeeded. The answer decides.
// Where that is not whole, the words beside it, the session's status and its error do.
func (r *Runner) judge(ctx context.Context, doing string, answer *frame, words string, status int, err error) error {
	said := withoutBlankLines(strings.ToValidUTF8(afterLogin(answer.marker(), words), "�"))
	noise := answer.noisyLine()
	switch {
	case answer.begun && answer.failed != nil:
		return fmt.Errorf("%s: %w", doing, answer.failed)
	case !answer.begun && strings.Contains(answer.before(), answer.marker()+" begin\r"):
		return &Error{Kind: Noise, Doing: doing, Words: "something on the host changes its output: lines arrive with different line endings"}
	case answer.failed != nil:
		return noisy(doing, "the login shell keeps printing to standard output: ", fmt.Sprintf("%q", noise))
	case answer.ended && answer.status != 0:
		return &ExitError{Doing: doing, Status: answer.status, Words: strings.TrimSpace(said)}
	case answer.ended:
		// The script's own report counts, whatever happened to the session afterwards.
		return nil
	case refusal(err) != nil:
		return refusal(err)
	case context.Cause(ctx) != nil:
		return &Error{Kind: Lost, Doing: doing, Words: said, Printed: said, Cause: context.Cause(ctx)}
	case err != nil:
		return &Error{Kind: Lost, Doing: doing, Words: said, Printed: said, Cause: err}
	}
	if !answer.begun && r.Alive() && (status == 126 || status == 127) {
		// With these a shell reports that it can't run a command.
		return noisy(doing, fmt.Sprintf("the login shell can't run /bin/sh (exit status %d): ", status), cmp.Or(said, "it printed no message"))
	}
	if !answer.begun && nixProtocol.MatchString(said+answer.before()) {
		return &Error{Kind: Noise, Doing: doing, Words: onlyNixProtocol}
	}
	if noise != "" && r.Alive() && status != NoStatus {
		return noisy(doing, "the login runs no command; it prints ", strings.TrimSpace(fmt.Sprintf("%q\n%s", noise, said)))
	}
	return &Error{Kind: Lost, Doing: doing, Words: cmp.Or(said, "the connection ended before the answer was complete"), Printed: said}
}

func noisy(doing, words, printed string) *Error {
	return &Error{Kind: Noise, Doing: doing, Words: words + printed, Printed: printed}
}

// nixProtocol matches what `nix-daemon --stdio` and `nix-store --serve` say when they get a script instead of a request.
var nixProtocol = regexp.MustCompile(`serialised integer \d+ is too large|error: protocol mismatch`)

const onlyNixProtocol = "this login may only run Nix's daemon (a forced command in authorized_keys, or nix.sshServe), but deploy-ssh needs a shell. " +
	"Use another key or user, or let Nix build there: --builders 'ssh-ng://USER@HOST PLATFORM' instead of --build-host"

func withoutBlankLines(text string) string {
	var kept []string
	for line := range strings.Lines(text) {
		if line = strings.TrimRight(line, "\r\n"); strings.TrimSpace(line) != "" {
			kept = append(kept, line)
		}
	}
	return strings.Join(kept, "\n")
}
