// Package redact has the type of a text that no output reveals, and the redactor that takes such
// texts out of records, reports and errors.
package redact

import (
	"fmt"
	"io"
)

// Mark stands in the place of a secret.
const Mark = "xxxxx"

// Secret is a text that [Secret.Reveal] alone returns. Formatting, JSON and every encoder that
// uses [encoding.TextMarshaler] write [Mark]. The zero value is no secret.
type Secret struct {
	// The pointer matters: fmt prints unexported fields of a struct, and all of a value that it
	// has no verb for, without asking the value's own methods. It shows a pointer as an address.
	text *string
}

// New makes a secret of a text.
func New(text string) Secret { return Secret{&text} }

// Reveal returns the text. Each call is a place that must keep the secret.
func (s Secret) Reveal() string {
	if s.text == nil {
		return ""
	}
	return *s.text
}

// IsZero reports whether there is no secret.
func (s Secret) IsZero() bool { return s.Reveal() == "" }

// String implements [fmt.Stringer].
func (Secret) String() string { return Mark }

// Format implements [fmt.Formatter], so that no verb reveals the text.
func (Secret) Format(state fmt.State, _ rune) { _, _ = io.WriteString(state, Mark) }

// MarshalText implements [encoding.TextMarshaler], which encoding/json uses, too.
func (Secret) MarshalText() ([]byte, error) { return []byte(Mark), nil }
