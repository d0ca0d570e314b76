package question

import (
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/match"
)

func TestFactsThatWouldCostTooMuch(t *testing.T) {
	positive, err := match.Schema([]byte(`{"minimum": 1}`))
	if err != nil {
		t.Fatal(err)
	}
	for number, taken := range map[string]bool{"1e+308": true, "1e99999999999": false, "1E999999": false, strings.Repeat("9", 1000): false} {
		if _, err := readOwn([]byte(number), positive); (err == nil) != taken {
			t.Errorf("%.20s: %v", number, err)
		}
	}
	if _, err := readOwn([]byte(strings.Repeat("[", 9999)+strings.Repeat("]", 9999)), nil); err == nil {
		t.Error("a value is taken in which no reader finds the end of the record")
	}
	if value, err := readOwn([]byte("[\"\x9b2J\"]"), nil); err != nil || !utf8.Valid(value) {
		t.Errorf("%q, %v", value, err)
	}
}

func TestFactsWithEndlessDifferences(t *testing.T) {
	lists, err := match.Schema([]byte(`{"additionalProperties": {"items": {"type": "string"}, "additionalProperties": false}}`))
	if err != nil {
		t.Fatal(err)
	}
	long := `{"` + strings.Repeat("k", 20_000) + `":`
	var names strings.Builder
	for i := range 2000 {
		fmt.Fprintf(&names, `"%d":1,`, i)
	}
	for answer, end := range map[string]string{
		long + "[" + strings.Repeat("1,", 2000) + "1]}":    "and more",
		long + "{" + names.String() + `"a":1}}`:            "not wanted",
		`{"a":{` + names.String() + `"a":1}}`:              "and more",
		`{"a":[` + strings.Repeat("{},", 300_000) + "{}]}": "print less",
	} {
		if _, err := readOwn([]byte(answer), lists); err == nil || len(err.Error()) > 20_000 || !strings.HasSuffix(err.Error(), end) {
			t.Errorf("%.20s…%s: %.200v", answer, answer[len(answer)-20:], err)
		}
	}
}
