package standin

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// only returns a PATH that has these programs and no others.
func only(t *testing.T, programs ...string) string {
	tooltest.Need(t, programs...)
	folder := t.TempDir()
	for _, name := range programs {
		path, _ := exec.LookPath(name)
		if err := os.Symlink(path, filepath.Join(folder, name)); err != nil {
			t.Fatal(err)
		}
	}
	return folder
}

func run(t *testing.T, path, script string) string {
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", script)
	cmd.Dir, cmd.Env = t.TempDir(), []string{"PATH=" + path}
	out, _ := cmd.Output()
	return string(out)
}

// The stand-in and GNU's program give the same answers. A child that lived on would print "left".
func TestTimeout(t *testing.T) {
	for _, tool := range []string{"timeout", "perl"} {
		for name, c := range map[string]struct{ script, want string }{
			"status":     {`echo in | timeout 60 sh -c 'read -r x; echo "$x $1" >&5; exit 7' sh 'a b' 5>&1; echo $?`, "in a b\n7\n"},
			"signal":     {`timeout 60 sh -c 'kill -KILL $$'; echo $?`, "137\n"},
			"no program": {`timeout 60 'echo a;'; echo $?`, "127\n"},
			"late":       {`timeout 1 sh -c '(sleep 30; echo left) & wait'; echo $?`, "124\n"},
			"deaf":       {`timeout -k 1 1 sh -c 'trap "" TERM; sleep 30; echo left'; echo $?`, "137\n"},
			// Until it sleeps, GNU's timeout 9.1 may not have noted its child, and then leaves it alone (cleanup in timeout.c).
			"told to end": {`mkfifo up; exec_timeout 60 sh -c '(echo >up; sleep 30; echo left) & wait' & read -r _ <up
while read -r _ _ state _ </proc/$!/stat && [ "$state" = R -o "$state" = D ]; do :; done; kill $!; wait $!; echo $?`, "143\n"},
			"a daemon stays": {`mkfifo go; timeout 60 sh -c '(read -r _ <go; echo left) &'; echo $?; echo >go`, "0\nleft\n"},
		} {
			t.Run(tool+"/"+name, func(t *testing.T) {
				t.Parallel()
				if got := run(t, only(t, tool, "sh", "sleep", "mkfifo"), Timeout+c.script); got != c.want {
					t.Errorf("printed %q, want %q", got, c.want)
				}
			})
		}
	}
}

func TestAccounts(t *testing.T) {
	script := load("accounts.sh") + `for key in root 0 no-such-name; do getent passwd -- $key; echo $?; getent group -- $key; echo $?; done`
	if got, want := run(t, only(t, "perl"), script), run(t, only(t, "getent"), script); got != want {
		t.Errorf("printed %q, and getent %q", got, want)
	}
}

func TestFiles(t *testing.T) {
	tooltest.Linux(t, "the stand-ins are compared with GNU's tools")
	script := `echo text >-file; chmod 1640 ./-file; ln -s ./-file link
stat -c ',%U,%u,:,%G,%g,:%a' ./-file; stat -c %s link; stat -L --printf 'size %s\0mode %04a\0' -- link; stat -c %F .
stat -L -c %s -- -file; stat -L -c %s -- missing 2>&1 | sed 's/.*: //'; sha256sum <link`
	elsewhere := strings.Replace(load("files.sh"), "/proc/self", "/nowhere", 1)
	got, want := run(t, only(t, "perl", "shasum", "chmod", "ln", "sed"), elsewhere+script), run(t, os.Getenv("PATH"), load("files.sh")+script)
	if got != want || !strings.Contains(got, "mode 1640") {
		t.Errorf("printed %q, and GNU's tools %q", got, want)
	}
}

func TestScripts(t *testing.T) {
	tooltest.CheckScript(t, "all", Timeout+load("accounts.sh")+load("files.sh")+load("state.sh"))
}

func load(name string) string { return Scripts.Program(name, nil).String() }
