package shell

import (
	"os/exec"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

var texts = []string{"", "a", "a b", "it's", `"$(x)" \ ` + "`y`", "-n", "a\nb\n", "~", "*", "é", "a=b", "#x"}

func TestQuote(t *testing.T) {
	for _, sh := range tooltest.Shells(t) {
		for _, text := range texts {
			for what, script := range map[string]string{
				"Quote":  "printf '%s.' " + Quote(text),
				"Words":  "set -- " + Words("x", text) + `; printf '%s.' "$2"`,
				"Line":   "set -- " + Line("x", text) + `; printf '%s.' "$2"`,
				"Assign": Assign(Vars{"one": 1, "text": text}) + `printf '%s.' "$text"`,
			} {
				out, err := exec.Command(sh, "-c", script).Output()
				if err != nil || string(out) != text+"." {
					t.Errorf("%s, %s of %q: %q, %v", sh, what, text, out, err)
				}
			}
		}
	}
}

func TestAssign(t *testing.T) {
	if got, want := Assign(Vars{"c": 5, "b": false, "a": true}), "a='1'\nb='0'\nc='5'\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestLine(t *testing.T) {
	if got, want := Line("ssh-keygen", "-R", "[::1]:22", "-f", "/home/a b/x"), "ssh-keygen -R '[::1]:22' -f '/home/a b/x'"; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestWithoutComments(t *testing.T) {
	const script = "# what it does\n# shellcheck disable=SC1 # a reason\nif a; then # why\n    # more\n    echo '#'\nfi\n#\n"
	if got, want := WithoutComments(script), "# shellcheck disable=SC1 # a reason\nif a; then # why\n    echo '#'\nfi\n"; got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestArgument(t *testing.T) {
	const text = "it's \\0101 \\n %s $HOME !! `x` \"q\" \u00e4\t|\n\nend"
	script := "cat <<'END'\n" + text + "\nEND\n"
	for _, sh := range tooltest.Shells(t) {
		for _, login := range tooltest.Shells(t) {
			out, err := exec.CommandContext(t.Context(), login, "-c", "exec "+sh+Argument(script)).CombinedOutput()
			if err != nil || string(out) != text+"\n" {
				t.Errorf("%s behind %s: %v, %q", sh, login, err, out)
			}
		}
	}
}
