package rig

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"strconv"
	"sync"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// slotTimeout bounds a test's wait for other tests' rigs to end.
const slotTimeout = 30 * time.Minute

// slotHolders has the names of this process's tests that hold a slot.
var slotHolders sync.Map

// awaitSlot waits until fewer than RIG_SLOTS tests on this machine have a rig, if that variable is set.
// Go's -parallel can't do this, because it counts each package's tests separately.
func awaitSlot(t testing.TB) {
	t.Helper()
	limit := os.Getenv("RIG_SLOTS")
	if limit == "" || holdsSlot(t.Name()) {
		return
	}
	slots, err := strconv.Atoi(limit)
	if err != nil || slots < 1 {
		t.Fatalf("RIG_SLOTS=%s: want a positive number", limit)
	}
	ctx, cancel := context.WithTimeoutCause(t.Context(), slotTimeout, fmt.Errorf("other tests have used all %d rigs for %v", slots, slotTimeout))
	defer cancel()
	slot, err := takeSlot(ctx, base+"-slots", slots)
	if err != nil {
		t.Fatal(err)
	}
	slotHolders.Store(t.Name(), true)
	t.Cleanup(func() {
		slotHolders.Delete(t.Name())
		slot.Close()
	})
}

// holdsSlot reports whether a test or one of its parents has a slot. If it waited for another, it could wait for itself.
func holdsSlot(test string) bool {
	for ; test != "."; test = path.Dir(test) {
		if _, ok := slotHolders.Load(test); ok {
			return true
		}
	}
	return false
}

// takeSlot waits until it can lock one of a number of files in dir. Closing the file frees the slot.
func takeSlot(ctx context.Context, dir string, slots int) (*os.File, error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	// Without a queue, a package with many tests would take each slot back as soon as it has freed it.
	queue, err := lock(ctx, filepath.Join(dir, "queue"))
	if err != nil {
		return nil, err
	}
	defer queue.Close()
	for {
		for i := range slots {
			slot, err := tryLock(filepath.Join(dir, strconv.Itoa(i)))
			if !errors.Is(err, unix.EWOULDBLOCK) {
				return slot, err
			}
		}
		if err := pause(ctx); err != nil {
			return nil, err
		}
	}
}
