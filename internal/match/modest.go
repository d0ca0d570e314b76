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
	// mostCompared is how many values and keys a pattern takes. The library keeps up to 1.5 kB for each that is wrong.
	mostCompared = 50_000
)

// Modest refuses JSON that would cost us or a reader of records far more than its length. It doesn't check the syntax.
func Modest(value []byte) error { return modest(value, len(value)) }

func modest(value []byte, mostValues int) error {
	decoder, depth, values := json.NewDecoder(bytes.NewReader(value)), 0, 0
	decoder.UseNumber()
	for token, err := decoder.Token(); err == nil; token, err = decoder.Token() {
		switch token := token.(type) {
		case json.Delim:
			if token == ']' || token == '}' {
				depth--
				continue
			}
			if depth++; depth > deepest {
				return fmt.Errorf("its answer has more than %d levels", deepest)
			}
		case json.Number:
			_, exponent, _ := strings.Cut(strings.ToLower(token.String()), "e")
			if len(token) > longestNumber || len(strings.TrimLeft(exponent, "+-0")) > longestExponent {
				return fmt.Errorf("its answer has a number with too many digits: %.20s", token)
			}
		}
		if values++; values > mostValues {
			return fmt.Errorf("its answer has more than %d values and keys, too many to compare; have it print less", mostValues)
		}
	}
	return nil
}
