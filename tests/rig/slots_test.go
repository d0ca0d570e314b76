package rig

import (
	"context"
	"errors"
	"os"
	"testing"
	"testing/synctest"
	"time"
)

func TestSlotsAreLimitedAndGoToWhoeverWaits(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		dir := t.TempDir()
		take := func(want error) *os.File {
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			defer cancel()
			slot, err := takeSlot(ctx, dir, 2)
			if !errors.Is(err, want) {
				t.Errorf("got the error %v, want %v", err, want)
			}
			t.Cleanup(func() { slot.Close() })
			return slot
		}
		first := take(nil)
		take(nil)
		take(context.DeadlineExceeded)

		waiter := make(chan *os.File)
		go func() { waiter <- take(nil) }()
		synctest.Wait()
		first.Close()
		take(context.DeadlineExceeded)
		(<-waiter).Close()
		take(nil)
	})
}

func TestSubtestsShareTheirParentsSlot(t *testing.T) {
	slotHolders.Store("TestA/b", true)
	defer slotHolders.Delete("TestA/b")
	for test, want := range map[string]bool{"TestA/b": true, "TestA/b/c/d": true, "TestA": false, "TestA/bc": false, "TestA//etc": false} {
		if got := holdsSlot(test); got != want {
			t.Errorf("%s: got %v, want %v", test, got, want)
		}
	}
}
