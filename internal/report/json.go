package report

import (
	"encoding/json"
	"fmt"
	"io"
	"unicode/utf16"
)

// JSON writes each record as one line.
type JSON struct {
	// Diffs lets the texts of files into the records of a plan.
	Diffs bool

	encoder    *json.Encoder
	noProgress bool
}

// NewJSON returns a handler that writes to w, with or without progress records.
func NewJSON(w io.Writer, noProgress bool) *JSON {
	return &JSON{encoder: NewEncoder(w), noProgress: noProgress}
}

// NewEncoder returns an encoder whose output is safe on a terminal: it escapes control
// characters and invisible ones.
func NewEncoder(w io.Writer) *json.Encoder {
	encoder := json.NewEncoder(visible{w})
	encoder.SetEscapeHTML(false)
	return encoder
}

// visible escapes the hidden characters in JSON, which occur only in its strings. An encoder
// writes a value with one call, so no character is split.
type visible struct{ w io.Writer }

func (v visible) Write(p []byte) (int, error) {
	text := escapeHidden(string(p), func(r rune) (escaped string) {
		for _, unit := range utf16.Encode([]rune{r}) {
			escaped += fmt.Sprintf(`\u%04x`, unit)
		}
		return escaped
	})
	if _, err := io.WriteString(v.w, text); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Handle implements [Handler].
func (j *JSON) Handle(r Record) error {
	if r.Progress != nil && j.noProgress {
		return nil
	}
	if r.Planned != nil && j.Diffs {
		r.Planned = WithDiffs(*r.Planned)
	}
	return j.encoder.Encode(r.WithParts())
}
