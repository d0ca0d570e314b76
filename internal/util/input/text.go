// Package input reads what people give the program: text as their editors, shells and CI systems save it, and only up to
// a limit. It is pure. The bytes of a secret or of a file to put never pass through its functions for text.
package input

import (
	"io"
	"strings"
	"unicode"

	encoding "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// KeyForm describes a private key file, for the errors about one in another form.
const KeyForm = `expected the lines from -----BEGIN to -----END as ssh-keygen writes them, each with a real newline, and no quotes or base64 around them`

// Decode returns a file as UTF-8 without a byte order mark. Windows PowerShell's > writes UTF-16 with one.
func Decode(raw []byte) []byte {
	text, _, _ := transform.Bytes(encoding.BOMOverride(transform.Nop), raw) // it replaces what it can't decode
	return text
}

// NewReader is [Decode] for a stream.
func NewReader(from io.Reader) io.Reader {
	return transform.NewReader(from, encoding.BOMOverride(transform.Nop))
}

// Lines returns a text of keys or names in its clean form: one space between words, and a newline after each line.
func Lines(raw string) string {
	var clean strings.Builder
	for line := range strings.Lines(string(Decode([]byte(raw)))) {
		clean.WriteString(strings.Join(strings.FieldsFunc(line, Invisible), " ") + "\n")
	}
	return clean.String()
}

// Value returns a single value, such as that of a variable, without the blanks, line ends and marks around it.
func Value(raw string) string { return strings.TrimFunc(raw, Invisible) }

// Invisible reports whether people can't see a character where it stands beside a value.
func Invisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }
