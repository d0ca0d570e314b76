package wait

import (
	"context"
	"testing"
	"time"
)

func TestFor(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	if !For(ctx, time.Millisecond) {
		t.Error("a wait that nothing has ended is reported as cut short")
	}
	cancel()
	if For(ctx, time.Hour) {
		t.Error("a wait has outlasted its context")
	}
}
