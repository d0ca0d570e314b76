package action

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// Whatever a map contains stays a text: an argument, a script, standard input, a folder of programs, a
// user, a path, a file, the names of step and node.
func FuzzQuotes(f *testing.F) {
	for i, odd := range []string{"", "'", "'; exit 7; '", "\\", "$(exit 7)", "`exit 7`", "\n}\nexit 7\n", "-n", "# whole", "END", "a\nEND\nexit 7\n", "\x00", "\xff'\x80", "..", ". ", "*", "~", "%s%n"} {
		f.Add(uint8(i), odd, odd)
	}
	a := actor(f)
	f.Fuzz(func(t *testing.T, kind uint8, odd, input string) {
		a.Node.Name = odd
		nul := strings.Contains(odd, "\x00") // no shell reads these
		script := `printf %s "$DEPLOY_NODE" "$1"; cat; : "$2"` + "\n"
		step, want := nodemap.Step{Name: odd, Stdin: nodemap.Plain(input), Place: nodemap.Place{Programs: []string{"/nowhere" + odd}}}, odd+odd+input
		switch kind % 4 {
		case 0:
			step.Run.Words = []string{"sh", "-c", script, "sh", odd, odd}
		case 1:
			step.Run.Script = "set -- \"$DEPLOY_NODE\"\n" + script + ": <<'a line that nobody wrote'\n" + odd + "\na line that nobody wrote\n"
		case 2:
			step.Run.Script, step.As = "exit 7", "nobody has this name "+odd
			want = "the host has no user " + step.As + "\n"
		case 3:
			putOdd(t, a, odd, input)
			return
		}
		var output bytes.Buffer
		err := a.Do(t.Context(), step, &output)
		if (err != nil) != (nul || step.As != "") || !nul && output.String() != want {
			t.Errorf("%q: printed %q, want %q; %v", step.Run, output.String(), want, err)
		}
	})
}

// putOdd puts a file with an odd name and content, and undoes that.
func putOdd(t *testing.T, a *Actor, odd, content string) {
	folder := t.TempDir()
	file := filepath.Join(folder, "x"+odd)
	if filepath.Dir(file) != folder || len(filepath.Base(file)) > 200 || strings.HasSuffix(odd, "/") {
		return
	}
	nul, step := strings.Contains(odd, "\x00"), put(file, content)
	step.Name = odd
	if err := a.Do(t.Context(), step, nil); (err != nil) != nul {
		t.Errorf("%q: %v", file, err)
	}
	if text, err := os.ReadFile(file); !nul && (err != nil || string(text) != content) {
		t.Errorf("%q contains %q, want %q; %v", file, text, content, err)
	}
	if err := a.Undo(t.Context(), step, nil); (err != nil) != nul {
		t.Error(err)
	}
	if left, err := os.ReadDir(folder); err != nil || len(left) > 0 {
		t.Errorf("left behind: %q, %v", left, err)
	}
}
