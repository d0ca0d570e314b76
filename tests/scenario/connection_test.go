package scenario_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario"
)

// What a deploy makes of its connection, and of losing it.
func TestConnectionOfADeploy(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w, r := faultsWorld(t)
	t.Run("compressed", func(t *testing.T) { copyIsCompressed(t, w, r) })
	t.Run("cut", func(t *testing.T) { cutDuringSwitch(t, w, r) })
	runWeekly(t, "frozen", func(t *testing.T) { frozenHost(t, w, r) })
}

// The connection is cut in the middle of the activation, and the host can't be reached for a
// while: the switch goes on, and the deploy still gets its result and its whole log.
func cutDuringSwitch(t *testing.T, w scenario.World, r *rig.Rig) {
	web1 := r.Host("web1")
	for _, tt := range []struct {
		name, flags string
		attribute   string
		// away is how long the host can't be reached; zero is until the deploy has ended.
		away time.Duration
		want verdict.Verdict
		code int
	}{
		{name: "comes back", attribute: "slow", away: 4 * time.Second, want: verdict.Switched},
		{name: "stays away", attribute: "activate-slow", flags: "--reconnect-timeout 2s --confirm-timeout 0", want: verdict.Unknown, code: 3},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ctx := t.Context()
			// An earlier run's log would pass for this one's.
			since, err := web1.Sh(ctx, "rm -rf /run/deploy-ssh; journalctl --sync; date +%s.%N")
			if err != nil {
				t.Fatal(err)
			}
			relay, err := r.Relay(ctx, web1, 2201, rig.LinkSpec{})
			if err != nil {
				t.Fatal(err)
			}
			defer relay.Close()
			env := fmt.Sprintf(`DEPLOY_SSH_NODES='{"nodes":{"web1":{"host":"%s","options":["Port=%d"]}}}'`, relay.Addr, relay.Port)
			cut, over := make(chan error, 1), make(chan struct{})
			go func() {
				// The switch has begun when activate prints something.
				_, err := web1.Sh(ctx, "await 'grep \"takes its time: 2\" /run/deploy-ssh/*/test.log'")
				if err == nil {
					relay.Cut(true)
					if tt.away > 0 {
						time.Sleep(tt.away)
					} else {
						<-over
					}
					err = relay.Restore(ctx)
				}
				cut <- err
			}()
			got, err := w.Result(ctx, tt.attribute, env, "web1", "--settle-time 0s", tt.flags)
			close(over)
			if cutErr := <-cut; cutErr != nil {
				t.Fatal(cutErr)
			}
			if err != nil {
				t.Fatal(err)
			}
			if got.Verdict != tt.want || got.Code != tt.code {
				t.Errorf("%s (%s), exit code %d; want %s, %d", got.Verdict, got.Reason.Whole(), got.Code, tt.want, tt.code)
			}
			n, err := web1.Sh(ctx, "journalctl --sync; journalctl -t nixos --since @"+strings.TrimSpace(since)+" -o cat | grep -c '^switching to system configuration '; true")
			if err != nil || strings.TrimSpace(n) != "1" {
				t.Errorf("the host was switched %q times, want once (%v)", n, err)
			}
			if tt.want == verdict.Unknown {
				// Later, the host knows.
				if _, err := web1.Sh(ctx, "await '[ -e /run/deploy-ssh/*-*/test.result ]'"); err != nil {
					t.Fatal(err)
				}
				out, err := w.Deployer.Run(ctx, "cd "+w.Flake+" && "+w.Program+" status -v .#"+tt.attribute)
				if err != nil || !strings.Contains(out.Stdout, "test: ended with 0") || !strings.Contains(out.Stdout, "boots another system") {
					t.Errorf("status does not say how the switch ended: %v\n%s%s", err, out.Stdout, out.Stderr)
				}
			}
			if tt.want == verdict.Switched {
				log := strings.Join(got.HostLines, "\n")
				for i := 1; i <= 8; i++ {
					if line := fmt.Sprintf("activation takes its time: %d of 8", i); strings.Count(log, line) != 1 {
						t.Errorf("the log has %q %d times, want once:\n%s", line, strings.Count(log, line), log)
					}
				}
			}
		})
	}
}

// The copy is compressed: 20 MiB of zeros cost little.
func copyIsCompressed(t *testing.T, w scenario.World, r *rig.Rig) {
	ctx := t.Context()
	relay, err := r.Relay(ctx, r.Host("web1"), 2201, rig.LinkSpec{})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	env := fmt.Sprintf(`DEPLOY_SSH_NODES='{"nodes":{"web1":{"host":"%s","options":["Port=%d"]}}}'`, relay.Addr, relay.Port)
	got, err := w.Result(ctx, "big", env, "web1", "--settle-time 0s --delta never") // without the bytes that measure the link
	if err != nil {
		t.Fatal(err)
	}
	if got.Verdict != verdict.Switched {
		t.Fatalf("%s: %s", got.Verdict, got.Reason.Whole())
	}
	// One for everything, and the fresh login that proves that somebody can log in.
	if relay.Connections() != 2 {
		t.Errorf("the deploy made %d connections, want 2", relay.Connections())
	}
	if relay.Sent() > 1<<20 {
		t.Errorf("%d bytes were sent for a closure with 20 MiB of zeros, want less than 1 MiB", relay.Sent())
	}
	t.Logf("%d bytes sent, %d received", relay.Sent(), relay.Received())
}
