// Package bug keeps a panic in the work for one host from ending the deploys of the others.
package bug

import (
	"strings"
	"testing"

	"github.com/sourcegraph/conc/panics"
)

// Planted is the value of a panic that a test causes on purpose.
const Planted = "a planted bug"

// Catch runs work, and returns its panic or nil. In a test it catches only [Planted], because any other panic would pass for an
// ordinary failure of the host.
func Catch(work func()) *panics.Recovered {
	caught := panics.Try(work)
	if caught != nil && testing.Testing() && !strings.Contains(caught.String(), Planted) {
		panic(caught)
	}
	return caught
}
