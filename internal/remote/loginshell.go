package remote

import (
	"context"
	"regexp"
)

// noShell is how sshd ends a session whose shell it can't execute, with status 1: do_child in OpenSSH's session.c.
var noShell = regexp.MustCompile(`/\S+: No such file or directory`)

// lacksShell reports whether a session has run nothing, because the login shell is gone. sshd looks the shell up once for
// each connection, and a new system can remove it.
func lacksShell(answer *frame, words []byte, status int, err error) bool {
	if refused := refusal(err); refused != nil {
		words = []byte(refused.Words)
	}
	return !answer.begun && status == 1 && noShell.Match(words)
}

// renew replaces the connection of this number by one that has the present login shell, and reports whether there is one.
// It keeps the old one unless a login works: a shell that is open there may be the only way in.
func (r *Runner) renew(ctx context.Context, connection int64) bool {
	r.renewing.Lock()
	defer r.renewing.Unlock()
	if r.connections.Load() != connection {
		return true
	}
	trial, err := r.connection.Login(ctx)
	if err != nil {
		return false
	}
	trial.Close()
	return r.Reopen(ctx) == nil
}
