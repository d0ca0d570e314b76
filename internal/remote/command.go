package remote

import (
	"context"
	"errors"
	"io"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Command is a program of the operator's to run on the host.
type Command struct {
	// Doing names it in errors.
	Doing string
	// Args are the program and its arguments. They reach it byte for byte; the
	// program's name must be neither empty nor begin with `-`, and none has a NUL.
	Args []string
	// Root runs it as root by the node's elevation, where it has one; without, it is
	// the login user's.
	Root bool
	// Stdout and Stderr receive what it prints, as it comes. They are called from
	// two goroutines.
	Stdout, Stderr io.Writer
}

// linger is how long the session may last after the command has ended. A process that the
// command left behind can keep it open.
const linger = time.Second

// Exec runs a command and returns its exit status: 128 and more for one that a signal
// ended, 126 or 127 for one that could not be started. Its standard input is empty.
// The error is an [*Error] where the status was not seen.
//
// When ctx ends or the connection is lost, the host tells the command to end.
func (r *Runner) Exec(ctx context.Context, cmd Command) (status int, err error) {
	for began := time.Now(); ; {
		marker := NewMarker()
		out, errs := newFrame(marker, cmd.Stdout), newFrame(ofErrors(marker), cmd.Stderr)
		sessionStatus, err := r.runCommand(ctx, cmd.Root, wrapCommand(marker, cmd.Args), out, errs)
		if r.refused(ctx, err, began) {
			continue
		}
		err = r.judge(ctx, cmd.Doing, out, errs.before(), sessionStatus, err)
		if exit, ok := errors.AsType[*ExitError](err); ok {
			return exit.Status, nil
		}
		return 0, err
	}
}

// runCommand runs a framed text in a session of its own. Standard input stays open while
// the command may run: its end tells the host that nobody waits any more.
func (r *Runner) runCommand(ctx context.Context, root bool, text string, out, errs *frame) (status int, err error) {
	in, input := io.Pipe()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	var open atomic.Int32
	open.Store(2)
	ended := func() {
		if open.Add(-1) == 0 {
			_ = input.Close()
			time.AfterFunc(linger, cancel)
		}
	}
	out.onEnd, errs.onEnd = ended, ended
	var writer conc.WaitGroup
	writer.Go(func() { _, _ = io.WriteString(input, text) }) // a failure shows in the answer
	status, err = r.open(ctx, root, Session{Command: "exec /bin/sh -c '" + commandShell + "'", Stdin: in, Stdout: out, Stderr: errs})
	_ = input.Close()
	writer.Wait()
	return status, err
}

// commandPath is the login's PATH with the usual folders behind it.
const commandPath = `PATH=${PATH:+$PATH:}/run/wrappers/bin:/run/current-system/sw/bin:/nix/var/nix/profiles/default/bin:/usr/bin:/bin; export PATH; `

// commandShell starts the sh that reads a command as the leader of a new process group. The group of the login can
// have other members: with Tailscale SSH, the server itself. As a child, setsid leads no group and so doesn't fork.
// Like [CleanShell], the text has no single quote and no newline.
const commandShell = commandPath + `command -v setsid >/dev/null || exec /bin/sh` + keepInput + `; setsid /bin/sh` + keepInput + `; exit`

// wrapCommand makes of a command what is sent to sh's standard input, framed on both
// streams. A watcher beside the command reads the same input, as descriptor 3: when that ends before the command
// does, the watcher ends the command and all its children. It names the group by the shell's id, not by 0:
// where the shell leads none, that reaches nobody. The command stays in the foreground,
// because a shell ignores SIGINT for background jobs. The shell's own message about a command
// that a signal ended is dropped. The environment is the login's, where a function may have
// replaced printf.
func wrapCommand(marker string, args []string) string {
	return "{\n" +
		"exec </dev/null\n" +
		"trap : TERM\n" +
		"( trap : TERM; read -r _ <&3; kill -s TERM -- -$$; sleep 5; kill -s KILL -- -$$ ) >/dev/null 2>&1 &\n" +
		"watcher=$!\n" +
		"exec 3<&-\n" +
		"command printf '\\n%s begin\\n' " + ofErrors(marker) + " >&2\n" +
		"command printf '\\n%s begin\\n' " + marker + "\n" +
		"exec 4>&2 2>/dev/null\n" +
		"( exec " + shell.Words(args...) + " ) 2>&4 4>&-\n" +
		"status=$?\n" +
		"kill -KILL \"$watcher\"\n" +
		"wait \"$watcher\"\n" +
		"command printf '%s end %s\\n' " + marker + " \"$status\"\n" +
		"command printf '%s end %s\\n' " + ofErrors(marker) + " \"$status\" >&4\n" +
		"exit 0\n}\n"
}
