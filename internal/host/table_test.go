package host

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
)

// rows is a table of results by the name of their situation.
type rows[T any] map[string]struct{ got, want T }

func (all rows[T]) check(t *testing.T) {
	t.Helper()
	for name, row := range all {
		if diff := cmp.Diff(row.want, row.got, cmpopts.EquateEmpty()); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func parseLines(lines ...string) (Host, error) {
	return Parse([]byte(strings.Join(append(lines, "observed yes\n"), "\n")))
}

// answering returns the host whose probe has printed these lines.
func answering(lines ...string) Host {
	h, err := parseLines(lines...)
	if err != nil {
		panic(fmt.Sprintf("%q: %v", lines, err))
	}
	return h
}
