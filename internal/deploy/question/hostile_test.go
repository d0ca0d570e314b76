package question

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestFactsThatWouldCostTooMuch(t *testing.T) {
	positive, err := match.Schema([]byte(`{"minimum": 1}`))
	if err != nil {
		t.Fatal(err)
	}
	for number, taken := range map[string]bool{"1e+308": true, "1e99999999999": false, "1E999999": false, strings.Repeat("9", 1000): false} {
		if _, err := readOwn(t.Context(), []byte(number), positive); (err == nil) != taken {
			t.Errorf("%.20s: %v", number, err)
		}
	}
	if _, err := readOwn(t.Context(), []byte(strings.Repeat("[", 9999)+strings.Repeat("]", 9999)), nil); err == nil {
		t.Error("a value is taken in which no reader finds the end of the record")
	}
	if value, err := readOwn(t.Context(), []byte("[\"\x9b2J\"]"), nil); err != nil || !utf8.Valid(value) {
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
		long + "[" + strings.Repeat("1,", 2000) + "1]}": "and more",
		long + "{" + names.String() + `"a":1}}`:         "not expected",
		`{"a":{` + names.String() + `"a":1}}`:           "and more",
	} {
		if _, err := readOwn(t.Context(), []byte(answer), lists); err == nil || len(err.Error()) > 20_000 || !strings.HasSuffix(err.Error(), end) {
			t.Errorf("%.20s…%s: %.200v", answer, answer[len(answer)-20:], err)
		}
	}
}

// The library would take hours or gigabytes for each of these.
func TestExpensiveComparisons(t *testing.T) {
	tooltest.Slow(t)
	if testing.Short() {
		t.Skip("it computes until a time limit")
	}
	t.Parallel()
	const tree = `{"anyOf": [{"required": ["a"], "additionalProperties": {"$ref": "#"}}, {"required": ["b"], "additionalProperties": {"$ref": "#"}}]}`
	var signs []string
	for i := range 4000 {
		signs = append(signs, "["+strings.NewReplacer("0", "1e-300,", "1", "-1e-300,").Replace(fmt.Sprintf("%012b", i))+"1]")
	}
	for schema, answer := range map[string]string{
		tree:                    strings.Repeat(`{"c":`, 60) + "{}" + strings.Repeat("}", 60),
		`{"uniqueItems": true}`: "[" + strings.Join(signs, ",") + "]",
	} {
		pattern, err := match.Schema([]byte(schema))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := readOwn(t.Context(), []byte(answer), pattern); err == nil || !strings.Contains(err.Error(), "takes more than") {
			t.Errorf("%s: %v", schema, err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
		if _, err := readOwn(ctx, []byte(answer), pattern); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("%s, interrupted: %v", schema, err)
		}
		cancel()
	}
}

func TestComparisonApartGivesTheSame(t *testing.T) {
	pattern, err := match.Like([]byte(`{"properties": {"id": {"const": 9007199254740993}, "groups": {"contains": {"const": "<wheel>"}}, "more": {"properties": {"error": false}}}}`))
	if err != nil {
		t.Fatal(err)
	}
	for _, value := range []string{`{"id": 9007199254740993, "groups": ["<wheel>"], "more": {}}`, `{"id": 9007199254740992, "groups": ["a"]}`, `{}`, `1e9999`} {
		want, wantErr := pattern.Differs([]byte(value))
		long := []byte(value + strings.Repeat(" ", 5000))
		got, err := compare(t.Context(), pattern, long)
		if pattern.Cheap(long) || !slices.Equal(got, want) || fmt.Sprint(err) != fmt.Sprint(wantErr) {
			t.Errorf("%s: %v, %v; want %v, %v", value, got, err, want, wantErr)
		}
	}
}

// A collection of garbage can remove the program during a long rollout.
func TestComparisonAfterTheProgramIsGone(t *testing.T) {
	t.Parallel()
	const variable = "REMOVE_THIS_PROGRAM"
	program := os.Getenv(variable)
	if program != "" {
		if err := os.Remove(program); err != nil {
			t.Fatal(err)
		}
		TestComparisonApartGivesTheSame(t)
		return
	}
	content, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Skip("only Linux can start a program that is gone")
	}
	// A child writes the copy: a descriptor of ours could reach another test's child, and keep the file busy.
	program = filepath.Join(t.TempDir(), "copy")
	cmd := exec.CommandContext(t.Context(), "sh", "-ec", `cat >"$0"; chmod +x "$0"; exec "$0" -test.run "$1"`, program, t.Name())
	cmd.Stdin, cmd.Env = bytes.NewReader(content), append(os.Environ(), variable+"="+program)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, output)
	}
}
