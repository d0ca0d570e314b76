package activate

import (
	"context"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
)

// silent is a host that sends something each interval and never ends a session.
type silent struct {
	begins   string // what each session begins with
	says     string // each interval; empty for a frozen host
	interval time.Duration
	sessions int
	refuses  bool // no new connection
}

func (s *silent) Run(ctx context.Context, script remote.Script) error {
	s.sessions++
	_, _ = io.WriteString(script.Output, s.begins)
	for {
		select {
		case <-ctx.Done():
			return &remote.Error{Kind: remote.Lost, Doing: script.Doing, Cause: context.Cause(ctx)}
		case <-time.After(s.interval):
			_, _ = io.WriteString(script.Output, s.says)
		}
	}
}

func (s *silent) Reopen(ctx context.Context) error {
	if s.refuses {
		return errors.New("connection timed out")
	}
	return nil
}

// A host that is frozen, or that an attacker controls, can't keep us waiting for ever.
func TestEachWaitEnds(t *testing.T) {
	const alive = "alive yes\n"
	limited := Run{ID: "x", Action: Test, Limit: time.Minute, Window: 5 * time.Minute, Settle: 5 * time.Second, Attempts: 60, Interval: time.Second}
	unlimited := limited
	unlimited.Limit = 0
	for _, tt := range []struct {
		name   string
		run    Run
		host   silent
		within time.Duration
		words  string
	}{
		{"frozen before the run", unlimited, silent{interval: time.Hour}, 10 * time.Minute, "sent nothing"},
		{"frozen during the run", unlimited, silent{begins: "unit u\n", interval: time.Hour}, 10 * time.Minute, "sent nothing"},
		{"frozen, and no new connection", unlimited, silent{begins: "unit u\n", interval: time.Hour, refuses: true}, 10 * time.Minute, "no new connection within 5m0s"},
		{"always alive, limited", limited, silent{begins: "unit u\n", says: alive, interval: time.Second}, 15 * time.Minute, "its limit was 3m0s"},
		{"alive now and then, limited", limited, silent{begins: "unit u\n", says: alive, interval: 3 * time.Minute}, 15 * time.Minute, "sent nothing"},
		{"over, and then no end of talk", unlimited, silent{begins: "unit u\nended yes\n" + observation[:len("observation follows\n")], says: "failed a.service\n", interval: time.Second}, 15 * time.Minute, "did not report its state"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began, reports := time.Now(), 0
				got, err := Supervise(t.Context(), &tt.host, tt.run, Sink{Log: io.Discard, Progress: func(string) { reports++ }})
				if took := time.Since(began); err == nil || got.Seen || took > tt.within || !strings.Contains(err.Error(), tt.words) {
					t.Errorf("Supervise = %+v, %v after %v; want an error with %q within %v", got, err, took, tt.words, tt.within)
				}
				if reports == 0 {
					t.Error("nobody could read what the run waits for")
				}
			})
		})
	}
}

// Without a limit a switch may take any time, if the host goes on reporting it.
func TestALongSwitchIsWaitedFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), 48*time.Hour)
		defer cancel()
		host := &silent{begins: "unit u\n", says: "alive yes\n", interval: time.Minute}
		_, err := Supervise(ctx, host, Run{ID: "x", Action: Test, Window: time.Minute}, Sink{Log: io.Discard})
		if host.sessions != 1 || ctx.Err() == nil {
			t.Errorf("given up after %d sessions: %v", host.sessions, err)
		}
	})
}
