package remote

import (
	"errors"
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
)

func TestWhatAHostPrintsIsAQuote(t *testing.T) {
	for public, err := range map[string]error{
		"asking (see the log)":                &ExitError{Doing: "asking", Status: 1, Words: "hunter2"},
		"asking: exit status 1":               &ExitError{Doing: "asking", Status: 1},
		"asking: it prints (see the log)":     noisy("asking", "it prints ", "hunter2"),
		"asking: timeout: (see the log)":      &Error{Kind: Lost, Doing: "asking", Words: "hunter2", Printed: "hunter2", Cause: errors.New("timeout")},
		"connecting: ssh: Connection refused": &Error{Doing: "connecting", Words: "ssh: Connection refused"},
		"connecting: elevating (see the log)": &Error{Doing: "connecting", Cause: &ExitError{Doing: "elevating", Words: "hunter2"}},
	} {
		text := message.Of(fmt.Errorf("web: %w", err))
		if text.Public() != "web: "+public || text.Whole() != "web: "+err.Error() {
			t.Errorf("got %q, and in public %q; want %q", text.Whole(), text.Public(), public)
		}
	}
}
