package record

import (
	"cmp"
	"fmt"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// Guarded is what became of the rollback timer of our restarts.
type Guarded struct {
	Confirm time.Duration
	// Login is nil if the connection was lost, or the run interrupted, before a test login.
	Login *Login
	// Last is the last reading of the host if that login has failed, and otherwise nil.
	Last *host.Host
}

func (e Guarded) assess(*Record) (f finding) {
	if e.Login == nil {
		f.note(fmt.Sprintf("if units have restarted, the host rolls back %v later; to prevent that, run the same command again", e.Confirm))
	}
	f.seen = e.Last
	return f
}

// LockOut says why no test login has confirmed the restarts; nil if one has, or if none was tried.
func (e Guarded) LockOut() *cause.Failure {
	if e.Login == nil || *e.Login == (Login{}) {
		return nil
	}
	return cmp.Or(e.Login.Failure, &cause.Failure{Text: message.Of(fmt.Sprintf("no new SSH connection succeeded within %v", e.Confirm))})
}
