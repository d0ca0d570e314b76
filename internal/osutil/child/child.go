// Package child runs programs on the deployer: Nix and OpenSSH.
//
// Every child is non-interactive by construction:
// it leads a session of its own and so has no controlling terminal,
// its standard input is /dev/null unless the caller gives one,
// and git and ssh are told to never ask (see [Local]).
// What needs a person therefore fails at once instead of waiting for ever.
//
// Children don't outlive this process, even if it is killed (see [watchdog]).
package child

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/internal/util/input"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// Grace is how long a cancelled child may take to end after SIGTERM
// before it and its process group are killed.
const Grace = 5 * time.Second

const maxStderr = 1 << 20

// Command describes one run of a program.
// Only Name is required.
type Command struct {
	// Name is a path, or a name that is looked up in the PATH of the deployer.
	Name string
	// Args are the arguments after the program's name. No shell reads them.
	Args []string
	// Env is added to the environment of the runner; a later entry wins.
	Env []string
	// Dir is the working directory; empty means the runner's.
	Dir string
	// Stdin is what the child reads; nil means /dev/null.
	Stdin io.Reader
	// Stdout receives standard output as it comes. Nil means that it is
	// returned in [Result] instead.
	Stdout io.Writer
	// Limit bounds the standard output that is returned in [Result]; zero means [input.Output].
	// A child that prints more is stopped at once, and the cause of its error is an [*input.TooLarge].
	Limit input.Limit
	// Stderr receives a copy of standard error as it comes; nil means none.
	// The end of it is in [Result] either way.
	Stderr io.Writer
	// Subject is how errors name the command, such as "nix eval".
	// Empty means Name.
	Subject string
	// Sealed keeps from the child the descriptors that this process has inherited. Others get them, because an argument
	// can be <(…).
	Sealed bool
	// EndsWithStreams says that the child ends in order when its streams close. It gets no signal if this process dies.
	EndsWithStreams bool
	// Started is called with the child's process id, which is valid until Run returns; nil means
	// that nobody asks.
	Started func(pid int)
}

// Result is what a finished child left behind.
type Result struct {
	// Stdout is empty when [Command.Stdout] was given.
	Stdout []byte
	// Stderr is the last mebibyte of standard error.
	Stderr []byte
}

// Runner runs one command to its end.
// A child that ends with anything but exit code 0 is an [*Error].
type Runner interface {
	Run(ctx context.Context, c Command) (Result, error)
}

// Error is a child that could not be started or that did not end well.
type Error struct {
	// Subject names the command.
	Subject string
	// ExitCode is the child's exit code; -1 when it was killed or never ran.
	ExitCode int
	// Stderr is the end of what the child said, with surrounding blanks removed.
	Stderr string
	// Cause is why there is no ordinary exit code, such as a start that
	// failed or a deadline; nil when the child simply failed.
	Cause error
}

// Error is the child's own words where it left any.
func (e *Error) Error() string {
	switch {
	case e.Cause != nil && e.Stderr != "":
		return fmt.Sprintf("%s: %v\n%s", e.Subject, e.Cause, e.Stderr)
	case e.Cause != nil:
		return fmt.Sprintf("%s: %v", e.Subject, e.Cause)
	case e.Stderr != "":
		return fmt.Sprintf("%s: %s", e.Subject, e.Stderr)
	}
	return fmt.Sprintf("%s: exit status %d", e.Subject, e.ExitCode)
}

// Unwrap gives the cause, so that a caller can tell a cancelled child
// ([context.Canceled]) or a missing program ([exec.ErrNotFound]) from a failed one.
func (e *Error) Unwrap() error { return e.Cause }

// Killed reports whether somebody killed the child with SIGKILL. The kernel does so when memory runs
// out, and [Local] when a child doesn't end after SIGTERM; then the Cause is that of the context.
func (e *Error) Killed() bool {
	exit, ok := errors.AsType[*exec.ExitError](e.Cause)
	if !ok {
		return false
	}
	status, ok := exit.Sys().(syscall.WaitStatus)
	return ok && status.Signaled() && status.Signal() == syscall.SIGKILL
}

// Local runs children on this machine.
type Local struct {
	// Env is the base environment, as from [os.Environ].
	Env []string
	// Dir is the working directory of children that name none.
	Dir string
}

// never are the variables that keep ssh and git from asking anybody anything.
// An inherited askpass program would open a window on somebody's screen.
var never = []string{
	"GIT_TERMINAL_PROMPT=0",
	"GIT_ASKPASS=",
	"SSH_ASKPASS=",
	"SSH_ASKPASS_REQUIRE=never",
}

// Process is a child that has started.
type Process struct{ *exec.Cmd }

// Wait is [exec.Cmd.Wait].
func (p *Process) Wait() error {
	defer orphans.forget(p.Process.Pid)
	return p.Cmd.Wait()
}

// Start begins a command and returns without waiting for it.
// The caller must call Wait on the returned command once;
// when ctx ends first, the child's process group gets SIGTERM and,
// after [Grace], SIGKILL.
func (l Local) Start(ctx context.Context, c Command) (*Process, error) {
	program, err := l.Find(c.Name)
	if err != nil {
		return nil, &Error{Subject: c.subject(), ExitCode: -1, Cause: err}
	}
	// #nosec G204 -- starting programs is this package's job; no shell is added
	cmd := exec.CommandContext(ctx, program, c.Args...)
	cmd.Env = slices.Concat(l.Env, never, c.Env)
	cmd.Dir = cmp.Or(c.Dir, l.Dir)
	cmd.Stdin = c.Stdin
	cmd.Stdout = c.Stdout
	cmd.Stderr = c.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	if c.Sealed {
		seal(cmd)
	}
	cmd.Cancel = func() error {
		// The whole group: a build tool's own children must hear it too.
		return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM)
	}
	// WaitDelay also bounds the wait for pipes that a grandchild,
	// such as a ProxyCommand, has inherited and keeps open.
	cmd.WaitDelay = Grace
	orphans.prepare()
	if err := cmd.Start(); err != nil {
		return nil, &Error{Subject: c.subject(), ExitCode: -1, Cause: err}
	}
	if !c.EndsWithStreams {
		orphans.watch(cmd.Process.Pid)
	}
	return &Process{cmd}, nil
}

// seal keeps from a child the descriptors that this process has inherited.
func seal(cmd *exec.Cmd) {
	cmd.ExtraFiles = make([]*os.File, max(lastInherited()-2, 0)) // nil closes one
}

// lastInherited is the highest descriptor that a child would inherit. Go opens its own with O_CLOEXEC.
func lastInherited() (last int) {
	dir, err := os.Open("/dev/fd")
	if err != nil {
		return 0
	}
	defer func() { _ = dir.Close() }()
	// Not ReadDir, because it asks for the type where a folder doesn't tell it, and stops at a descriptor that has none.
	open, _ := dir.Readdirnames(0)
	for _, name := range open {
		fd, _ := strconv.Atoi(name)
		if flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFD, 0); err == nil && flags&unix.FD_CLOEXEC == 0 { // #nosec G115 -- a descriptor
			last = max(last, fd)
		}
	}
	return last
}

// Getenv returns a variable of an environment as from [os.Environ]. The last entry counts; empty
// means that there is none.
func Getenv(env []string, name string) string {
	for _, entry := range slices.Backward(env) {
		if value, ok := strings.CutPrefix(entry, name+"="); ok {
			return value
		}
	}
	return ""
}

// Find looks a program up in the PATH of the runner's own environment, which need
// not be that of this process. A name with a slash is a path.
func (l Local) Find(name string) (string, error) {
	if strings.Contains(name, "/") {
		return name, nil
	}
	for _, dir := range filepath.SplitList(Getenv(l.Env, "PATH")) {
		// As a shell would, but for the empty entry: nothing is run out of a folder
		// that only happens to be the present one.
		if !filepath.IsAbs(dir) {
			continue
		}
		if found, err := exec.LookPath(filepath.Join(dir, name)); err == nil {
			return found, nil
		}
	}
	return "", &exec.Error{Name: name, Err: exec.ErrNotFound}
}

// Run implements [Runner].
func (l Local) Run(ctx context.Context, c Command) (Result, error) {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	stdout := &capture{limit: cmp.Or(c.Limit, input.Output), stop: stop}
	if c.Stdout == nil {
		c.Stdout = stdout
	}
	stderr := &Tail{Limit: maxStderr}
	if c.Stderr == nil {
		c.Stderr = stderr
	} else {
		c.Stderr = io.MultiWriter(stderr, c.Stderr)
	}
	cmd, err := l.Start(ctx, c)
	if err != nil {
		return Result{}, err
	}
	if c.Started != nil {
		c.Started(cmd.Process.Pid)
	}
	err = cmd.Wait()
	if err != nil {
		// Whatever of the group outlived its leader goes with it.
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL)
	}
	if stdout.err != nil {
		return Result{Stderr: stderr.Bytes()}, &Error{Subject: c.subject(), ExitCode: -1, Stderr: stderr.Text(), Cause: stdout.err}
	}
	result := Result{Stdout: stdout.buf.Bytes(), Stderr: stderr.Bytes()}
	if err == nil {
		return result, nil
	}
	failed := &Error{Subject: c.subject(), ExitCode: -1, Stderr: stderr.Text(), Cause: err}
	var exit *exec.ExitError
	switch {
	case context.Cause(ctx) != nil:
		failed.Cause = context.Cause(ctx)
	case errors.As(err, &exit) && exit.Exited():
		failed.ExitCode = exit.ExitCode()
		failed.Cause = nil
	}
	return result, failed
}

func (c Command) subject() string {
	return cmp.Or(c.Subject, c.Name)
}

// capture keeps a child's output, and stops the child when that passes the limit. Closing the pipe would not be
// enough: a shell loop goes on after its commands die of SIGPIPE.
type capture struct {
	limit input.Limit
	stop  context.CancelCauseFunc
	buf   bytes.Buffer
	err   error
}

func (c *capture) Write(p []byte) (int, error) {
	if size := int64(c.buf.Len() + len(p)); size > c.limit.Bytes {
		c.err = &input.TooLarge{Limit: c.limit, Size: size, Unfinished: true}
		c.stop(c.err)
		return 0, c.err
	}
	return c.buf.Write(p)
}

// Tail is a writer that keeps the last lines, Limit bytes at most.
// It is not safe for concurrent use.
type Tail struct {
	Limit int
	buf   []byte
}

func (t *Tail) Write(p []byte) (int, error) {
	t.buf = append(t.buf, p...)
	// Trimming at twice the limit keeps the copying linear.
	if len(t.buf) > 2*t.Limit {
		t.buf = append(t.buf[:0], lastLines(t.buf, t.Limit)...)
	}
	return len(p), nil
}

// Bytes returns what is kept.
func (t *Tail) Bytes() []byte { return lastLines(t.buf, t.Limit) }

// lastLines cuts a text at the beginning of a line. Half a line can show half of a secret. So if there is only one, a mark
// tells redactors where it was cut.
func lastLines(text []byte, limit int) []byte {
	if len(text) <= limit {
		return text
	}
	text = text[len(text)-limit:]
	if _, whole, _ := bytes.Cut(text, []byte("\n")); len(whole) > 0 {
		return whole
	}
	return append([]byte(redact.Cut), text...)
}

// Text returns what is kept as trimmed text.
func (t *Tail) Text() string {
	return strings.TrimSpace(strings.ToValidUTF8(string(t.Bytes()), "�"))
}
