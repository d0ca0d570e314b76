package closure

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/nar/nartest"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/wait"
)

func TestEveryStreamHasALimitForStalls(t *testing.T) {
	for _, tt := range []struct {
		name, source string
		size         uint64
		repeats      string // what the host prints every ten seconds
		lock         string
		lasts        time.Duration
		want         string
	}{
		{name: "the daemon hangs", repeats: "sampled", lasts: 6 * time.Minute, want: "the host's Nix stopped storing"},
		{name: "it hangs in a short stream, which has no samples", lasts: 6 * time.Minute, want: "the host's Nix stopped storing"},
		{name: "it hangs where only root can see", repeats: "hidden\nsampled", lasts: 6 * time.Minute, want: "the host's Nix stopped storing"},
		{name: "it hangs in a large path", size: 1e9, repeats: "sampled", lasts: time.Hour, want: "the host's Nix stopped storing"},
		{name: "the build host hangs", source: "big", repeats: "sampled", lasts: time.Minute, want: "big stopped sending"},
		{name: "a slow link", repeats: "moving\nsampled", lasts: time.Hour},
		{name: "a slow link to the build host", source: "big", repeats: "moving\nhidden\nsampled", lasts: time.Hour},
		{name: "the daemon collects garbage", repeats: "deleting '/nix/store/old'", lasts: time.Hour},
		{name: "the host syncs a large path", size: 1e9, repeats: "sampled", lasts: 20 * time.Minute},
		{name: "another process has the lock", repeats: "sampled", lock: "nix", lasts: time.Hour},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := stream{paths: pathsOf(tt.size, "a"), source: tt.source}
				c := &transfer{job: Job{Progress: func(string) {}}}
				c.arrivals.lacks(s.paths)
				c.h = scriptedHost{run: func(ctx context.Context, s remote.Script) error {
					if s.Beside {
						fmt.Fprint(s.Output, tt.lock)
						return nil
					}
					fmt.Fprintln(s.Output, doneMark)
					for began := time.Now(); time.Since(began) < tt.lasts && wait.For(ctx, 10*time.Second); {
						if tt.repeats != "" {
							fmt.Fprintln(s.Output, tt.repeats)
						}
					}
					return ctx.Err()
				}}
				checkStall(t, c.receive(t.Context(), s, nil), tt.want)
			})
		})
	}
}

func TestARelayHasALimitForStalls(t *testing.T) {
	const stalled = "the build host big stopped sending"
	_, paths := nartest.New(t)
	for _, tt := range []struct {
		name          string
		writes        int // of 100 kB each
		pause         time.Duration
		hangs         bool
		hostIsBusyFor time.Duration
		want          string
	}{
		{name: "before the first byte", hangs: true, want: stalled},
		{name: "while the stream may still be short", writes: 1, hangs: true, want: stalled},
		{name: "later", writes: 5, hangs: true, want: stalled},
		{name: "a slow build host", writes: 5, pause: 40 * time.Second},
		{name: "a busy host", writes: 5, hostIsBusyFor: 4 * time.Minute},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				big := &BuildHost{Name: "big", sessions: make(chan struct{}, 1)}
				big.Host = scriptedHost{run: func(ctx context.Context, s remote.Script) error {
					for range tt.writes {
						time.Sleep(tt.pause)
						_, _ = s.Output.Write(make([]byte, 100e3))
					}
					if tt.hangs {
						wait.For(ctx, time.Minute)
					}
					return ctx.Err()
				}}
				c := &transfer{job: Job{From: big}}
				c.h = scriptedHost{run: func(_ context.Context, s remote.Script) error {
					if s.Input != nil {
						time.Sleep(tt.hostIsBusyFor)
						_, _ = io.Copy(io.Discard, s.Input)
					}
					if tt.hangs {
						return &remote.ExitError{Status: 1}
					}
					return nil
				}}
				checkStall(t, c.relay(t.Context(), stream{paths: paths}), tt.want)
			})
		})
	}
}

func TestNixCopyHasALimitForStalls(t *testing.T) {
	for name, tt := range map[string]struct {
		hasTraffic bool
		lock, want string
	}{
		"the daemon hangs":             {want: "the host's Nix stopped storing"},
		"a slow link":                  {hasTraffic: true},
		"another process has the lock": {lock: "nix"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				c := &transfer{job: Job{Progress: func(string) {}}}
				c.h = scriptedHost{run: func(_ context.Context, s remote.Script) error {
					_, err := fmt.Fprint(s.Output, tt.lock)
					return err
				}}
				checkStall(t, c.whileNixCopies(t.Context(), func(ctx context.Context) error {
					for i := 0; i < 60 && wait.For(ctx, time.Minute); i++ {
						if tt.hasTraffic {
							c.arrivals.move(time.Now())
						}
					}
					return ctx.Err()
				}), tt.want)
			})
		})
	}
}

// checkStall expects a stall with these words, or no error if they are empty.
func checkStall(t *testing.T, err error, want string) {
	t.Helper()
	if want == "" && err == nil {
		return
	}
	if want == "" || !errors.As(err, new(*stallError)) || !strings.Contains(err.Error(), want) {
		t.Errorf("expected %q, got %v", want, err)
	}
}
