// Package wait has the pause that a context can end.
package wait

import (
	"context"
	"time"
)

// For waits so long, and reports whether it could before ctx ended.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
