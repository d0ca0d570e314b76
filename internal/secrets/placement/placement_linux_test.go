package placement

import (
	"os"
	"path/filepath"
	"testing"

	"golang.org/x/sys/unix"
)

// Whoever opens a file with a lease waits 45 s for its holder.
func TestLeasedSecretIsReplaced(t *testing.T) {
	h := newHost(t)
	set := h.wants(map[string]string{"a": "right"})
	h.place(t, set)
	file, err := os.Open(filepath.Join(h.folder(), "a"))
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = file.Close() }()
	if _, err := unix.FcntlInt(file.Fd(), unix.F_SETLEASE, unix.F_WRLCK); err != nil {
		t.Skipf("this file system has no leases: %v", err)
	}
	h.sees(t, set, "changed a, open")
	h.place(t, set)
	h.sees(t, set, "same a, open")
}
