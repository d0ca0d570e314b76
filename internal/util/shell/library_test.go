package shell

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func testLibrary() *Library {
	folder := func(scripts map[string]string) fstest.MapFS {
		files := fstest.MapFS{}
		for name, text := range scripts {
			files[name] = &fstest.MapFile{Data: []byte(text)}
		}
		return files
	}
	base := NewLibrary("lib/base", folder(map[string]string{
		"greet.sh": "# Greets.\n#\n# input: who - a name\n# optional: mark\ngreet() { echo \"it's $who${mark:-}\" \"$@\"; }\n# input: late\n",
	}))
	return NewLibrary("app", folder(map[string]string{
		"a.sh":       "# uses: b.sh lib/base/greet.sh\necho a\n",
		"b.sh":       "# uses: lib/base/greet.sh\n# uses: a.sh\ngreet b\n",
		"own.sh":     "# uses: lib/base/greet.sh\n# global: who\nwho=me\ngreet\n",
		"outer.sh":   "# uses: lib/base/greet.sh\n# input: inner\ngreet\nsh -c \"$inner\"\n",
		"foreign.sh": "# uses: other/x.sh\n",
	}), base)
}

func TestProgram(t *testing.T) {
	l := testLibrary()
	inner := l.Program("lib/base/greet.sh", Vars{"who": "$in'"}).Call("greet", "a  'b")
	outer := l.Program("outer.sh", Vars{"who": "out", "inner": inner})
	for name, c := range map[string]struct {
		program Program
		want    string
	}{
		"used files come first, once": {l.Program("a.sh", Vars{"who": "x"}), "it's x b\na\n"},
		"an optional input":           {l.Program("own.sh", Vars{"mark": true}), "it's me1\n"},
		"an undeclared input":         {l.Program("own.sh", Vars{"x": 1}).Call("eval", "echo ${x-unset}"), "it's me\nunset\n"},
		"one after another":           {l.Program("a.sh", Vars{"who": "x"}).Then(l.Program("b.sh", Vars{"who": "x"})).Then(l.Program("own.sh", nil)), "it's x b\na\nit's me\n"},
		"nested":                      {outer, "it's out\nit's $in' a  'b\n"},
		"nested twice":                {l.Program("outer.sh", Vars{"who": "top", "inner": outer}), "it's top\nit's out\nit's $in' a  'b\n"},
	} {
		for _, sh := range tooltest.Shells(t) {
			got, err := exec.CommandContext(t.Context(), sh, "-c", c.program.String()).CombinedOutput()
			if err != nil || string(got) != c.want {
				t.Errorf("%s, %s: got %q, %v; want %q", name, sh, got, err, c.want)
			}
		}
	}
	if n := strings.Count(outer.String(), "greet()"); n != 1 {
		t.Errorf("a shared file is sent %d times", n)
	}
}

func TestIncompleteProgram(t *testing.T) {
	for name, want := range map[string]string{
		"a.sh":       "lib/base/greet.sh needs the input who",
		"none.sh":    "does not exist",
		"foreign.sh": "other/x.sh is in no library",
	} {
		t.Run(name, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("got the panic %q, want %q", got, want)
				}
			}()
			testLibrary().Program(name, nil)
		})
	}
}
