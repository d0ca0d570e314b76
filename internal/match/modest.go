package match

import (
	"bytes"
	"encoding/json"
	"fmt"
	"strings"
)

const (
	// deepest leaves room for a record around the value: many readers of JSON stop at 100 or 128 levels.
	deepest = 64
	// A schema compares numbers as exact fractions, so 1e999999 takes 400 kB, and more makes the library panic.
	longestNumber, longestExponent = 400, 3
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
