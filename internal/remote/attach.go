package remote

import (
	"context"
	"io"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Attach runs a command of ours like a script, but with a peer as its input and output, and closes the peer. The peer
// gets nothing of what the login prints. It returns what the command has written to standard error. The output has
// no mark at its end, so only the peer's protocol shows how the command ended.
func (r *Runner) Attach(ctx context.Context, command string, peer io.ReadWriteCloser) (words string) {
	marker, said := NewMarker(), &child.Tail{Limit: maxWords}
	out := newFrame(marker, peer)
	out.end = nil
	_, _ = r.open(ctx, true, Session{Command: scriptShell + shell.Argument(begins(marker)+"exec "+command), Stdin: peer, Stdout: out, Stderr: said})
	return withoutBlankLines(afterLogin(marker, string(said.Bytes())))
}

// Interact runs a session as root for a person, who sees its output as it is. It has no time limit.
func (r *Runner) Interact(ctx context.Context, s Session) error {
	_, err := r.open(ctx, true, s)
	return err
}
