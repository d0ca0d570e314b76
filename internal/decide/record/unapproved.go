package record

import (
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// unapprovedLogin is the cause of a deploy whose test login reached the host's sshd, but was not signed or did not finish.
// Then the operator's agent or security key is a likelier culprit than the new system. It is 0 for any other deploy.
func (r Outcome) unapprovedLogin(v verdict.Verdict) cause.Kind {
	if v != verdict.RolledBack && v != verdict.NoLogin && !r.RolledBackALockOut() {
		return 0
	}
	failure := r.failedTestLogin()
	switch {
	case failure == nil:
	case failure.Cause.Kind == cause.NoSignature:
		return cause.TestLoginUnsigned
	case failure.Cause.Kind == cause.LoginHeld:
		return cause.TestLoginHeld
	}
	return 0
}

// failedTestLogin returns the first failure of a test login; nil if there is none.
func (r Outcome) failedTestLogin() *cause.Failure {
	for _, entry := range r.entries {
		switch e := entry.event.(type) {
		case Activated:
			if e.Again != nil {
				return e.Again
			}
			if e.Login != nil && e.Login.Failure != nil {
				return e.Login.Failure
			}
		case LoggedIn:
			if e.Failure != nil {
				return e.Failure
			}
		}
	}
	return nil
}
