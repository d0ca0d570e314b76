package rig

import (
	"context"
	"os"
	"path/filepath"
	"testing"
)

// Require skips a test where the machine can't have a rig, or fails it if the environment
// has RIG=required. With -short no test has a rig.
func Require(t testing.TB) {
	t.Helper()
	if testing.Short() {
		t.Skip("-short: no real hosts")
	}
	err := Needs()
	if err == nil {
		return
	}
	if os.Getenv("RIG") == "required" {
		t.Fatal(err)
	}
	t.Skipf("%v (make deps installs what is missing)", err)
}

// Start makes a rig for one test, as [Require] says, and takes it down after it.
// When the test failed, its log has the last warnings of each host and names the files
// with the whole journals.
func Start(t testing.TB, config Config) *Rig {
	t.Helper()
	Require(t)
	awaitSlot(t)
	if config.Log == nil {
		config.Log = t.Output()
	}
	r, err := Up(t.Context(), config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		// The test's own context has ended by now.
		ctx, cancel := context.WithTimeout(context.Background(), downTimeout)
		defer cancel()
		if t.Failed() {
			r.keepJournals(ctx, t)
		}
		if err := r.Down(ctx); err != nil {
			t.Error(err)
		}
	})
	return r
}

// keepJournals writes each host's journal to a file, and to the log what may explain a
// failure: twenty hosts have thousands of lines.
func (r *Rig) keepJournals(ctx context.Context, t testing.TB) {
	dir, err := os.MkdirTemp("", "deploy-ssh-rig-journals-")
	if err != nil {
		t.Logf("keeping the hosts' journals: %v", err)
		return
	}
	t.Logf("the hosts' journals are in %s; their last warnings:", dir)
	for _, h := range r.Hosts() {
		text, err := h.Sh(ctx, "journalctl --no-pager -p info -o short-monotonic")
		if err != nil {
			text = err.Error() + "\nconsole:\n" + h.Console()
		}
		if err := os.WriteFile(filepath.Join(dir, h.Name+".log"), []byte(text), 0o600); err != nil {
			t.Log(err)
		}
		if warnings, err := h.Sh(ctx, "journalctl --no-pager -q -p warning -o short-monotonic -n 5"); err != nil {
			t.Logf("%s is down: %v", h.Name, err)
		} else if warnings != "" {
			t.Logf("%s:\n%s", h.Name, warnings)
		}
	}
}
