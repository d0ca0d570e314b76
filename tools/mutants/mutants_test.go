package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// example returns a package and four of its mutants: one doesn't compile, one survives, one fails the test, and one
// would pass it with 512 MiB.
func example(t *testing.T) (string, []mutant) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":    "module p\n",
		"p.go":      "package p\nvar name = \"a\" + \"b\"\nvar small = 1 <= 2\nvar size = 256 - 256\nvar block = make([]byte, size<<20)\n",
		"p_test.go": "package p\nimport \"testing\"\nfunc Test(t *testing.T) { if !small || block == nil { t.Fail() } }\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	mutants, err := readReport([]byte(`{"files": [{"file_name": "_package/sub/other.go"}, {"file_name": "_package/p.go", "mutations": [
		{"type": "ARITHMETIC_BASE", "line": 2, "column": 16}, {"type": "CONDITIONALS_BOUNDARY", "line": 3, "column": 15},
		{"type": "CONDITIONALS_NEGATION", "line": 3, "column": 15}, {"type": "ARITHMETIC_BASE", "line": 4, "column": 16}]}]}`), dir)
	if err != nil {
		t.Fatal(err)
	}
	return dir, mutants
}

func TestMutantsAreScoredWithinAMemoryLimit(t *testing.T) {
	tooltest.Slow(t)
	tooltest.Linux(t, "ulimit -d")
	if testing.Short() {
		t.Skip("it compiles a package several times")
	}
	dir, mutants := example(t)
	o := options{sample: 3, memoryMiB: 400, timeout: time.Minute}
	var out strings.Builder
	caught, tested, err := o.score(t.Context(), dir, append(mutants, mutants...), &out)
	if want := "  survived " + dir + "/p.go:3:15: < instead of <=\n"; err != nil || caught != 2 || tested != 3 || out.String() != want {
		t.Errorf("caught %d of %d (%v):\n%s", caught, tested, err, &out)
	}
	o.memoryMiB = 1
	if _, _, err := o.score(t.Context(), dir, mutants, &out); err == nil {
		t.Error("tests that always fail got a score")
	}
}

func TestEndlessProgramIsStopped(t *testing.T) {
	output, err := execute(t.Context(), 100*time.Millisecond, ".", "yes")
	if !errors.Is(err, context.DeadlineExceeded) || len(output) > 1<<20 {
		t.Errorf("got %v and %d bytes", err, len(output))
	}
}

func TestOnlyTheSeedChoosesTheSample(t *testing.T) {
	_, first := example(t)
	second := slices.Clone(first)
	slices.Reverse(second)
	shuffle(first, 1)
	shuffle(second, 1)
	if !slices.Equal(first, second) {
		t.Errorf("one seed gives %v and %v", first, second)
	}
	shuffle(second, 2)
	if slices.Equal(first, second) {
		t.Error("another seed gives the same order")
	}
}
