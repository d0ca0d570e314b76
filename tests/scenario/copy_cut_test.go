package scenario_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/tooltest"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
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
		w.sh(t, w.web1, "await '! pgrep -x nix-store'")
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
	c := o.byCache(t)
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
		{"an attacker on the host", attackerOnTheHost},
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
	if c := o.byCache(t); c.Tries != 2 {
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

// An attacker on the host finds the port and gets nothing without the token; when
// the run is over the port is gone.
func attackerOnTheHost(t *testing.T, w *identities) {
	w.bulk(t, bulk.Spec{Name: "attacked", Paths: 104, MiB: 20})
	relay, err := w.rig.Relay(t.Context(), w.web1, 22, rig.LinkSpec{BytesPerSecond: 2_000_000})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	w.sh(t, w.web1, "useradd -m -s /bin/bash mallory")
	type found struct {
		out string
		err error
	}
	attack := make(chan found, 1)
	go func() {
		// As mallory, while the copy is under way: what listens on the loopback beside
		// sshd, what it answers, and what of other users' processes she can read.
		out, err := w.web1.Sh(t.Context(), `await 'pgrep -x nix-store'; sleep 0.3
runuser -u mallory -- bash -c '
ports() { while read -r n local remote state rest; do [ "$state" = 0A ] && [ "${local%:*}" = 0100007F ] && echo $((16#${local#*:})); done </proc/net/tcp; }
for port in $(ports); do
  echo port $port
  for path in / /nix-cache-info /0/nix-cache-info /../../etc/passwd; do
    exec 3<>/dev/tcp/127.0.0.1/$port && printf "GET $path HTTP/1.0\r\n\r\n" >&3 && head -n 1 <&3
  done
done
for p in /proc/[0-9]*; do tr "\0" "\n" <$p/cmdline; tr "\0" "\n" <$p/environ; done 2>/dev/null | grep -E "[1]27[.]0[.]0[.]1:|deploy-ssh-[0-9a-f]{16}"
ls /run/deploy-ssh-copy.*/ 2>&1
true'`)
		attack <- found{out, err}
	}()
	o := w.deploy(t, "pushed", relayed(relay), "--goal push")
	got := <-attack
	if got.err != nil {
		t.Fatal(got.err)
	}
	o.want(t, "web1", verdict.Staged)
	o.byCache(t)
	port, ports := "", 0
	for line := range strings.Lines(got.out) {
		if rest, ok := strings.CutPrefix(strings.TrimSpace(line), "port "); ok {
			port, ports = rest, ports+1
		}
	}
	if ports != 1 {
		t.Fatalf("mallory found %d ports, want the one of the forward:\n%s", ports, got.out)
	}
	if strings.Count(got.out, "404 Not Found") != 4 || strings.Contains(got.out, "200 OK") {
		t.Errorf("mallory was answered:\n%s", got.out)
	}
	if strings.Contains(got.out, "127.0.0.1:") || regexp.MustCompile(`deploy-ssh-[0-9a-f]{16}`).MatchString(got.out) {
		t.Errorf("mallory read a secret:\n%s", got.out)
	}
	if _, err := netip.ParseAddrPort("127.0.0.1:" + port); err != nil {
		t.Fatal(err)
	}
	if out := w.sh(t, w.web1, "exec 2>&1; bash -c 'exec 3<>/dev/tcp/127.0.0.1/"+port+"' && echo open; true"); strings.Contains(out, "open") {
		t.Errorf("the port is open after the run: %s", out)
	}
}
