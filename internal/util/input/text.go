// Package input reads what people give the program: text as their editors, shells and CI systems save it, and only up to
// a limit. It is pure. The bytes of a secret or of a file to put never pass through its functions for text.
package input

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"io"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf16"
)

// The byte order marks of UTF-8 and UTF-16.
const mark, littleEndian, bigEndian = "\ufeff", "\xff\xfe", "\xfe\xff"

// Decode returns a file as UTF-8 without a byte order mark. Windows PowerShell's > writes UTF-16 with one.
func Decode(raw []byte) []byte {
	var order binary.ByteOrder
	switch {
	case bytes.HasPrefix(raw, []byte(littleEndian)):
		order = binary.LittleEndian
	case bytes.HasPrefix(raw, []byte(bigEndian)):
		order = binary.BigEndian
	default:
		return bytes.TrimPrefix(raw, []byte(mark))
	}
	units := make([]uint16, 0, len(raw)/2)
	for raw = raw[2:]; len(raw) > 1; raw = raw[2:] {
		units = append(units, order.Uint16(raw))
	}
	return append([]byte(string(utf16.Decode(units))), raw...)
}

// NewReader is [Decode] for a file of which the caller may need only the beginning. UTF-16 is read at once, so
// from must have a limit.
func NewReader(from io.Reader) (*bufio.Reader, error) {
	text := bufio.NewReader(from)
	start, _ := text.Peek(len(mark)) // the next read returns the error again
	if !bytes.HasPrefix(start, []byte(littleEndian)) && !bytes.HasPrefix(start, []byte(bigEndian)) {
		if string(start) == mark {
			_, _ = text.Discard(len(mark))
		}
		return text, nil
	}
	raw, err := io.ReadAll(text)
	return bufio.NewReader(bytes.NewReader(Decode(raw))), err
}

var (
	marks    = strings.NewReplacer(mark, "", littleEndian, "", bigEndian, "", "\x00", "", "\u200b", "", "\u00a0", " ")
	lineEnds = regexp.MustCompile(`\r+\n?`)
)

// Lines returns a text of keys or names in its clean form: no marks, no blanks around a line, and a newline after each.
//
// Only ASCII counts in such a text. So Lines drops each NUL, and doesn't decode UTF-16: cat and >> join parts in different
// encodings, and a part may have no mark.
func Lines(raw string) string {
	var clean strings.Builder
	for line := range strings.Lines(lineEnds.ReplaceAllString(marks.Replace(raw), "\n")) {
		clean.WriteString(strings.TrimSpace(line))
		clean.WriteByte('\n')
	}
	return clean.String()
}

// Value returns a single value, such as that of a variable, without the blanks, line ends and marks around it.
func Value(raw string) string { return strings.TrimFunc(raw, Invisible) }

// Invisible reports whether people can't see a character where it stands beside a value.
func Invisible(r rune) bool { return unicode.IsSpace(r) || unicode.Is(unicode.Cf, r) }

// Flaw names what keeps a text from its clean form, to follow "it has"; empty if nothing does.
func Flaw(raw string) string {
	switch {
	case strings.Contains(raw, littleEndian), strings.Contains(raw, bigEndian), strings.Contains(raw, "\x00"):
		return "the encoding UTF-16"
	case strings.Contains(raw, mark):
		return "a byte order mark"
	case strings.Contains(raw, "\r"):
		return "the line ends of Windows (CR)"
	case marks.Replace(raw) != raw:
		return "an invisible character"
	case Lines(raw) == raw:
		return ""
	case Lines(raw) == raw+"\n":
		return "no newline at its end"
	}
	return "blanks around a line"
}
