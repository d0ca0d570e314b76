package scenario_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/bulk"
)

// untilSent waits until a relay has sent so many bytes more, or until ctx ends.
func untilSent(ctx context.Context, relay *rig.Relay, more int64) {
	for from := relay.Sent(); relay.Sent()-from < more && ctx.Err() == nil; {
		time.Sleep(5 * time.Millisecond)
	}
}

// The connection is cut at random points of a large copy and stays away: each next run
// sends what is still missing and nothing else, and the garbage collector takes
// nothing of what has arrived.
func TestCopyCut(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := copyWorld(t, rig.DefaultSuite())
	w.bulk(t, bulk.Spec{Name: "bulk", Paths: 200, MiB: 60})
	relay, err := w.rig.Relay(t.Context(), w.web1, 22, rig.LinkSpec{Latency: 5 * time.Millisecond, BytesPerSecond: 6_000_000})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	const cuts = 5
	arrived := func() int {
		var n int
		out := w.sh(t, w.web1, "ls -d /nix/store/*bulk* 2>/dev/null | xargs -r nix-store --check-validity --print-invalid | wc -l; ls -d /nix/store/*-bulk* 2>/dev/null | wc -l")
		var invalid int
		if _, err := fmt.Sscan(out, &invalid, &n); err != nil {
			t.Fatal(err)
		}
		return n - invalid
	}
	before, total, seed := 0, 201, time.Now().UnixNano()
	random := rand.New(rand.NewPCG(uint64(seed), 0))
	for i := range cuts {
		from := relay.Sent()
		ctx, ended := context.WithCancel(t.Context())
		// A tenth of what is about to be sent at most, and somewhere in it.
		after := int64(200_000 + random.IntN(2_200_000))
		cut := make(chan bool)
		go func() {
			defer close(cut)
			untilSent(ctx, relay, after)
			relay.Cut(true)
		}()
		// Otherwise many cuts would hit the measurement of the link.
		o := w.deploy(t, "pushed", relayed(relay), "--goal push --reconnect-timeout 1s --delta never")
		ended()
		<-cut
		if err := relay.Restore(t.Context()); err != nil {
			t.Fatal(err)
		}
		// What the host was still doing when the connection was lost ends by itself.
		w.sh(t, w.web1, "await '! pgrep -x nix-daemon'")
		if c := o.copied(); c != nil && c.Missing != total-before {
			t.Errorf("cut %d (seed %d): %d paths were missing, want %d", i, seed, c.Missing, total-before)
		}
		w.sh(t, w.web1, "nix-collect-garbage >/dev/null 2>&1")
		now := arrived()
		if now < before {
			t.Errorf("cut %d: %d paths were there, now %d are", i, before, now)
		}
		t.Logf("cut after %d bytes: %s, %d paths there", relay.Sent()-from, o.results["web1"].Verdict, now)
		before = now
	}
	from := relay.Sent()
	o := w.deploy(t, "pushed", relayed(relay), "--goal push")
	o.want(t, "web1", verdict.Staged)
	c := o.streamed(t)
	if c.Missing != total-before || c.FromHere != c.Missing {
		t.Errorf("counted %+v, want the %d paths that were missing", c, total-before)
	}
	t.Logf("the last run sent %d bytes for %d of %d paths", relay.Sent()-from, c.FromHere, total)
}

// What can happen to a copy, on one rig.
func TestCopyDisturbed(t *testing.T) {
	tooltest.Slow(t)
	t.Parallel()
	w := copyWorld(t, rig.DefaultSuite())
	for _, tt := range []identityTest{
		{"goes on", copyGoesOn},
		{"lost before", weekly(lostBeforeTheCopy)},
		{"waits for a lock", weekly(copyWaits)},
		{"a host that sends without end", weekly(hostSendsWithoutEnd)},
		{"kept results", keepResult},
	} {
		t.Run(tt.name, func(t *testing.T) { tt.test(t, w) })
	}
}

// A connection that comes back during the copy: the same run finishes it.
func copyGoesOn(t *testing.T, w *identities) {
	w.bulk(t, bulk.Spec{Name: "bulk", Paths: 100, MiB: 20})
	relay, err := w.rig.Relay(t.Context(), w.web1, 22, rig.LinkSpec{BytesPerSecond: 3_000_000})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	ctx, ended := context.WithCancel(t.Context())
	cut := make(chan bool)
	go func() {
		defer close(cut)
		untilSent(ctx, relay, 3_000_000)
		relay.Cut(false)
	}()
	o := w.deploy(t, "pushed", relayed(relay), "--goal push")
	ended()
	<-cut
	o.want(t, "web1", verdict.Staged)
	if c := o.streamed(t); c.Tries != 2 {
		t.Errorf("counted %+v, want two tries", c)
	}
}

// A connection that is lost after the probe and before the copy is made again, and the record
// says so.
func lostBeforeTheCopy(t *testing.T, w *identities) {
	relay, err := w.rig.Relay(t.Context(), w.web1, 22, rig.LinkSpec{})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	// The copy begins with a question to the deployer's own store.
	w.write(t, w.rig.Deployer, "/root/bin/nix", `#!/bin/sh
case " $* " in *" path-info "*)
    touch /root/asks
    until [ -e /root/go-on ]; do sleep 0.05; done
esac
exec /usr/bin/nix "$@"
`, 0o755)
	defer w.sh(t, w.rig.Deployer, "rm /root/bin/nix")
	cut := make(chan error, 1)
	go func() {
		_, err := w.rig.Deployer.Sh(t.Context(), "until [ -e /root/asks ]; do sleep 0.05; done")
		relay.Cut(false)
		if err == nil {
			// The ssh master has noticed the loss when its process is gone.
			_, err = w.rig.Deployer.Sh(t.Context(), "while pgrep -f '[C]ontrolMaster=yes' >/dev/null; do sleep 0.05; done; touch /root/go-on")
		}
		cut <- err
	}()
	o := w.deploy(t, "good", relayed(relay), "--goal push")
	if err := <-cut; err != nil {
		t.Fatal(err)
	}
	o.want(t, "web1", verdict.Staged)
	if notes := o.phase(report.Copy).Notes; !strings.Contains(strings.Join(notes, "\n"), "lost the connection and reconnected") {
		t.Errorf("the notes of the copy are %q", notes)
	}
}
