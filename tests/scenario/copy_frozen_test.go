package scenario_test

import (
	"context"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
	"github.com/deploy-ssh/deploy-ssh/tests/rig"
	"github.com/deploy-ssh/deploy-ssh/tests/scenario/bulk"
)

// told reports whether the copy's progress has a line with these words.
func (o outcome) told(words string) bool {
	for _, r := range o.records {
		if r.Progress != nil && r.Progress.Phase == report.Copy && strings.Contains(r.Progress.Text, words) {
			return true
		}
	}
	return false
}

// A connection that freezes in silence leaves the daemon alone on the host, with the locks of
// its paths. It ends by itself, so that the copy is taken up again: by the same run, and
// by the next one when the first has died.
func TestCopyFrozen(t *testing.T) {
	tooltest.Weekly(t)
	t.Parallel()
	w := copyWorld(t, rig.DefaultSuite())
	w.bulk(t, bulk.Spec{Name: "bulk", Paths: 60, MiB: 30})
	relay, err := w.rig.Relay(t.Context(), w.web1, 22, rig.LinkSpec{BytesPerSecond: 3_000_000})
	if err != nil {
		t.Fatal(err)
	}
	defer relay.Close()
	freezeAfter := func(ctx context.Context, bytes int64) (frozen chan bool) {
		frozen = make(chan bool)
		go func() {
			defer close(frozen)
			untilSent(ctx, relay, bytes)
			relay.Freeze()
		}()
		return frozen
	}

	// Both runs are without patches, so that they freeze in the stream and not while they measure the link.
	// The first run dies with its connection, and the host doesn't learn of it.
	ctx, ended := context.WithCancel(t.Context())
	frozen := freezeAfter(ctx, 2_000_000)
	died := make(chan outcome, 1)
	go func() {
		defer ended()
		died <- w.deploy(t, "pushed", relayed(relay), "--goal push --keepalive-timeout 8s --delta never")
	}()
	<-frozen
	w.sh(t, w.rig.Deployer, "pkill -KILL -x deploy-ssh; pkill -KILL -x ssh; true")
	<-died
	if left := w.sh(t, w.web1, "pgrep -c -x nix-daemon; true"); strings.TrimSpace(left) == "0" {
		t.Error("the first run's daemon has ended before the next run: there is nothing to see")
	}
	// The second one is frozen too, and goes on over a new connection.
	ctx, ended = context.WithCancel(t.Context())
	frozen = freezeAfter(ctx, 2_500_000)
	o := w.deploy(t, "pushed", relayed(relay), "--goal push --keepalive-timeout 8s --delta never")
	ended()
	<-frozen
	o.want(t, "web1", verdict.Staged)
	if c := o.streamed(t); c.Tries != 2 || c.Missing >= 61 || c.FromHere+c.FromCaches != c.Missing {
		t.Errorf("counted %+v, want two tries, and less than all 61 paths", c)
	}
	if !o.told("trying again") {
		t.Errorf("the progress doesn't say that it tries again:\n%s", o.Stdout)
	}
	if left := w.sh(t, w.web1, "pgrep -x nix-daemon; ls -d /run/deploy-ssh-copy.* 2>/dev/null; true"); left != "" {
		t.Errorf("left on the host: %q", left)
	}
}

// While the copy waits for the lock of a path, its progress says who holds that.
func copyWaits(t *testing.T, w *identities) {
	toplevel := w.bulk(t, bulk.Spec{Name: "locked", Paths: 10, MiB: 3})
	w.sh(t, w.web1, "systemd-run -q --unit=holder flock "+toplevel+".lock sleep 300")
	// The holder ends some time after the copy began to wait, whenever that is.
	ended := make(chan error, 1)
	go func() {
		_, err := w.web1.Sh(t.Context(), "await 'grep -e \"->\" /proc/locks'; sleep 14; systemctl stop holder")
		ended <- err
	}()
	o := w.deploy(t, "pushed", "", "--goal push")
	if err := <-ended; err != nil {
		t.Error(err)
	}
	o.want(t, "web1", verdict.Staged)
	o.streamed(t)
	if !o.told("waits for a lock that another process there holds: flock (process ") && !o.told("waits for a lock that another process there holds: sleep (process ") {
		t.Errorf("the progress doesn't say what is waited for:\n%s", o.Stdout)
	}
}
