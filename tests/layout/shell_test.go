package layout

import (
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// shellText is what hardly any shell script lacks, and no other text has.
var shellText = regexp.MustCompile(`; (do|then)(\\n|$)|2>/dev/null|>&2\b|\$\([a-z]`)

// withShell are the Go files that may contain shell text, with the reason.
var withShell = map[string]string{
	"remote/shell.go":     "it stands around each script",
	"remote/command.go":   "it stands around each command of exec",
	"util/shell/shell.go": "it decodes a script that travels as an argument",
	"cli/completion.go":   "it corrects cobra's own script",
}

// Scripts for hosts are static files, so that shellcheck can read them as they run. Go sets their
// variables with shell.Assign and writes no other shell text.
func TestScriptsAreFiles(t *testing.T) {
	seen := map[string]bool{}
	err := filepath.WalkDir("../../internal", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") || strings.HasSuffix(filepath.Dir(path), "test") {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name := strings.TrimPrefix(filepath.ToSlash(path), "../../internal/")
		for i, line := range strings.Split(string(text), "\n") {
			if strings.HasPrefix(strings.TrimSpace(line), "//") || !shellText.MatchString(line) {
				continue
			}
			if seen[name] = true; withShell[name] == "" {
				t.Errorf("%s:%d has shell text, which belongs in a .sh file: %s", name, i+1, strings.TrimSpace(line))
			}
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for name := range withShell {
		if !seen[name] {
			t.Errorf("%s has no shell text any more; remove it from the exceptions", name)
		}
	}
}

// Scripts travel without the lines that look like comments. Such a line in a text, such as a file
// that a script writes, would be lost. bash prints the commands that it reads, without comments.
func TestCommentsAreOnlyComments(t *testing.T) {
	tooltest.Need(t, "bash")
	read := func(script string) string {
		out, err := exec.CommandContext(t.Context(), "bash", "-c", `eval "f() {
:
$1
}" && declare -f f`, "bash", script).CombinedOutput()
		if err != nil {
			t.Errorf("%v\n%s", err, out)
		}
		return string(out)
	}
	err := filepath.WalkDir("../../internal", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".sh") {
			return err
		}
		text, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		whole := read(string(text))
		if slices.Contains([]string{"bootentry.sh", "steady.sh", "exits.sh", "inputs.sh", "values.sh", "carriers.sh", "nftables.sh", "packets.sh"}, filepath.Base(path)) {
			whole = shell.WithoutComments(whole) // their awk programs have comments, too
		}
		if read(shell.WithoutComments(string(text))) != whole {
			t.Errorf("%s: a line that begins with # is not a comment", path)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
