package closure

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/binarycache"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

func TestAFailedFetchFallsBackToNixCopy(t *testing.T) {
	var compression binarycache.Compression
	cache, err := binarycache.New(nil, compression, nil)
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	close(done)
	for says, wantFallback := range map[string]bool{
		"error: Resource temporarily unavailable":                                  true,
		"error: cannot enqueue a work item while the thread pool is shutting down": true,
		"nix-store: Assertion `thread.joinable()' failed.":                         true,
		"": true,
		"error: cannot add path '/nix/store/x' because it lacks a signature": false,
	} {
		fail := func(context.Context, remote.Script) error { return &remote.ExitError{Status: 1, Words: says} }
		c := &transfer{
			h: scriptedHost{run: fail}, cache: cache, tunnel: &tunnel{}, link: &linkWatch{begun: done, judged: done},
			job: Job{Progress: func(string) {}, Meter: func(string) {}},
		}
		err := c.serve(t.Context())
		if fallsBack := errors.As(err, new(whyNot)); fallsBack != wantFallback {
			t.Errorf("%s: falls back: %v, want %v", says, fallsBack, wantFallback)
		}
		if kept := errors.Join(err, c.fetchError); kept == nil || !strings.Contains(kept.Error(), says) {
			t.Errorf("%s: Nix's error is lost: %v", says, kept)
		}
	}
}
