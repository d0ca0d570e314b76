package cli

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMistakesWithRun(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"stream":   `{"run":{"protocol":1}}`,
		"rollback": `{"report":1,"verb":"rollback","goal":"switch"}`,
		"idle":     `{"report":1,"verb":"apply","goal":"switch"}`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for line, want := range map[string]string{
		"--run=":                       "is empty",
		"--run --to 3":                 "can't be used with --to",
		"--run --retry-failed":         "doesn't need --retry-failed",
		"--run 20260131T120000.000Z-1": "--run=20260131T120000.000Z-1",
		"--run ./ci/run.jsonl":         "--run=./ci/run.jsonl",
		"--run=181abb28":               "write --to 181abb28;",
		"--to 20260131T120000.000Z-1":  "write --run=20260131T120000.000Z-1",
		"--run=yesterday":              "neither a file nor",
		"--run=DIR":                    "not a report",
		"--run=DIR/stream":             "not a report",
		"--run=DIR/rollback":           "is a rollback",
		"--run=DIR/idle":               "changed no host",
	} {
		code, _, stderr := call(t, []string{"HOME=" + dir}, strings.Fields("rollback "+strings.ReplaceAll(line, "DIR", dir))...)
		if code != 2 || !strings.Contains(stderr, want) {
			t.Errorf("%s: exit code %d, want 2 and %q:\n%s", line, code, want, stderr)
		}
	}
}

func TestNodeNameOfATargetHost(t *testing.T) {
	for target, want := range map[string]string{
		"web": "web", "root@192.0.2.1": "192.0.2.1", "ssh://a@b@web:22": "web-22", "[2001:db8::1]": "2001-db8-1", "::": "host",
		strings.Repeat("a", 64): strings.Repeat("a", 63),
	} {
		if got := nodeNameOf(target); got != want {
			t.Errorf("%q: %q, want %q", target, got, want)
		}
	}
}
