package ssh

import (
	"io/fs"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func TestFailuresWorthWaitingFor(t *testing.T) {
	failure := func(kind remote.Kind, known cause.Kind) *remote.Error {
		return &remote.Error{Kind: kind, Known: cause.Cause{Kind: known}}
	}
	closed, refused := failure(remote.Unreachable, cause.PortClosed), failure(remote.LoginRefused, 0)
	newHost := patientLogin{mayBeNew: true}
	for _, tt := range []struct {
		name     string
		login    patientLogin
		failures []*remote.Error
		want     bool
	}{
		{"a closed port", patientLogin{}, []*remote.Error{closed}, true},
		{"a name that is not in DNS yet", newHost, []*remote.Error{failure(remote.Unreachable, cause.UnknownName)}, true},
		{"a login that takes too long", newHost, []*remote.Error{{Kind: remote.Unreachable, Cause: errNoLogin}}, true},
		{"a new host refuses the login", newHost, []*remote.Error{refused}, true},
		{"a known host refuses the login", patientLogin{}, []*remote.Error{refused}, false},
		{"a known host starts, and refuses the login", patientLogin{}, []*remote.Error{closed, refused}, true},
		{"another host key", newHost, []*remote.Error{closed, failure(remote.HostKeyRefused, 0)}, false},
		{"no key to log in with", newHost, []*remote.Error{failure(remote.LoginRefused, cause.NoKey)}, false},
		{"one of ssh's default keys is locked", newHost, []*remote.Error{failure(remote.LoginRefused, cause.LockedKey)}, true},
		{"the node's key is locked", patientLogin{mayBeNew: true, namesKey: true}, []*remote.Error{failure(remote.LoginRefused, cause.LockedKey)}, false},
		{"a jump host refuses the login", newHost, []*remote.Error{failure(remote.LoginRefused, cause.JumpRefuses)}, false},
		{"ssh is not installed", newHost, []*remote.Error{{Kind: remote.Unreachable, Cause: fs.ErrNotExist}}, false},
	} {
		got := false
		for _, failed := range tt.failures {
			got = tt.login.mayPass(failed)
		}
		if got != tt.want {
			t.Errorf("%s: got %v, want %v", tt.name, got, tt.want)
		}
	}
}
