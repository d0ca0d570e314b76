package match

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strings"
)

const (
	// deepest leaves room for a record around the value: many readers of JSON stop at 100 or 128 levels.
	deepest = 64
	// A schema compares numbers as exact fractions, so 1e999999 takes 400 kB, and more makes the library panic.
	longestNumber, longestExponent = 400, 3
	// longestCheap is the length of a value that costs little even if a schema compares each of its parts with each other.
	longestCheap = 2000
)

// Modest refuses JSON that would cost us or a reader of records far more than its length. It doesn't check the syntax.
func Modest(value []byte) error {
	decoder, depth := json.NewDecoder(bytes.NewReader(value)), 0
	decoder.UseNumber()
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		switch token := token.(type) {
		case json.Delim:
			if token == ']' || token == '}' {
				depth--
			} else if depth++; depth > deepest {
				return fmt.Errorf("its answer has more than %d levels", deepest)
			}
		case json.Number:
			_, exponent, _ := strings.Cut(strings.ToLower(token.String()), "e")
			if len(token) > longestNumber || len(strings.TrimLeft(exponent, "+-0")) > longestExponent {
				return fmt.Errorf("its answer has a number with too many digits: %.20s", token)
			}
		}
	}
	return nil
}

// Cheap reports whether [Pattern.Differs] surely takes little time and memory. With a reference in the schema, each level of
// even a short value can double both.
func (p *Pattern) Cheap(value json.RawMessage) bool {
	return len(value) <= longestCheap && !p.refers
}

var reference = regexp.MustCompile(`"[$](ref|dynamicRef|recursiveRef)"`)

// MarshalJSON lets a pattern travel to another process.
func (p *Pattern) MarshalJSON() ([]byte, error) { return json.Marshal([]any{p.document, p.written}) }

// UnmarshalJSON reads what [Pattern.MarshalJSON] has written.
func (p *Pattern) UnmarshalJSON(text []byte) error {
	value, err := parse(text)
	both, _ := value.([]any)
	if len(both) != 2 {
		return cmp.Or(err, errors.New("not a pattern"))
	}
	compiled, err := compile(both[0], both[1])
	if err == nil {
		*p = *compiled
	}
	return err
}
