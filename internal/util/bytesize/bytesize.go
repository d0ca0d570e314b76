// Package bytesize counts bytes, and formats their numbers for people.
package bytesize

import (
	"fmt"
	"sync/atomic"
)

// Text formats a number of bytes with an SI unit: 1 kB is 1000 B. It uses MB up to 10 GB, so
// that sizes which people compare mostly have the same unit.
func Text(n int64) string {
	switch {
	case n >= 10_000_000_000:
		return fmt.Sprintf("%.1f GB", float64(n)/1e9)
	case n >= 999_950: // what would round to 1000.0 kB
		return fmt.Sprintf("%.1f MB", float64(n)/1e6)
	case n >= 1000:
		return fmt.Sprintf("%.1f kB", float64(n)/1e3)
	}
	return fmt.Sprintf("%d B", n)
}

// Counter is a writer that only counts the bytes. Several goroutines may use it.
type Counter struct{ atomic.Int64 }

func (c *Counter) Write(p []byte) (int, error) {
	c.Add(int64(len(p)))
	return len(p), nil
}
