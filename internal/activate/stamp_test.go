package activate

import (
	"os"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

func TestStamps(t *testing.T) {
	const start = `origins=$PWD/origins; mkdir -p a/specialisation b gui; ln -s ../../gui a/specialisation/gui
		run() { toplevel=$PWD/$2 stamp=$3 rollback=${4:-0}; leave_stamp $1; }
		ask() { origin_of "$PWD/$1" "$1" | cut -d' ' -f3-; }
		touch -d @60 b
	`
	functions := Scripts.Program("stamp.sh", runInputs(Run{}, "test")).String()
	for script, want := range map[string]string{
		"ask b":                                 "",
		"run test a ann; ask b":                 "foreign 60",
		"run test a ann; run test b bob; ask a": "deployed ann",
		"run test a ann; ask gui":               "deployed ann",
		"run test b bob 1; ask b":               "rolled-back bob",
		"run test a ann; run boot a bob 1; run test b ann; ask a":  "deployed ann\nrolled-back bob",
		"run test a ann; run boot a bob 1; run boot b ann; ask a":  "deployed ann",
		"run test b bob 1; rmdir b; run test a ann; ls -A origins": "a",
	} {
		result, err := child.Local{Dir: t.TempDir(), Env: os.Environ()}.Run(t.Context(), child.Command{Name: "sh", Args: []string{"-c", functions + start + script}})
		if got := strings.TrimSpace(string(result.Stdout)); err != nil || got != want {
			t.Errorf("%s: %q, %v; want %q", script, got, err, want)
		}
	}
}
