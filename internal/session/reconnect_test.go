package session

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
)

func TestOutages(t *testing.T) {
	for _, tt := range []struct {
		name    string
		reopen  func(CopyTarget, context.Context) error
		failure remote.Kind
		lasts   time.Duration
		back    bool
	}{
		{"a router restarts during a copy", CopyTarget.AwaitLink, remote.Unreachable, 80 * time.Second, true},
		{"or before it", CopyTarget.Reopen, remote.Unreachable, 80 * time.Second, false},
		{"the host stays away", CopyTarget.AwaitLink, remote.Unreachable, 6 * time.Minute, false},
		{"another host key answers", CopyTarget.AwaitLink, remote.HostKeyRefused, time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			link := &remotetest.Host{OnReopen: func(context.Context) error {
				if time.Since(began) < tt.lasts {
					return &remote.Error{Kind: tt.failure}
				}
				return nil
			}}
			s := &Session{Target: Target{Patience: 5 * time.Minute}, Remote: remote.New(link, remote.Settings{})}
			if err := tt.reopen(s.CopyTarget(), t.Context()); (err == nil) != tt.back {
				t.Errorf("%s: got %v", tt.name, err)
			}
		})
	}
}
