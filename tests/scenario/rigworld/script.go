package rigworld

import (
	"regexp"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/rig"
)

// Script returns a function that runs a shell script in a folder of a host, and returns all that it has printed. The
// test ends if the script's exit code is another one, and fails if a regular expression matches nothing of the output.
func Script(t testing.TB, h *rig.Host, dir string) func(code int, script string, patterns ...string) string {
	return func(code int, script string, patterns ...string) string {
		t.Helper()
		out, err := h.Run(t.Context(), rig.Cmd{Args: []string{"/bin/sh", "-ec", "exec 2>&1; " + script}, Dir: dir})
		if err != nil || out.Code != code {
			t.Fatalf("%s: exit code %d, want %d (%v)\n%s", script, out.Code, code, err, out.Stdout)
		}
		for _, pattern := range patterns {
			if !regexp.MustCompile(pattern).MatchString(out.Stdout) {
				t.Errorf("%s: %s is not in:\n%s", script, pattern, out.Stdout)
			}
		}
		return out.Stdout
	}
}
