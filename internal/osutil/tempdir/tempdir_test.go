package tempdir

import (
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestSaveAvoidsFoldersOfOthers(t *testing.T) {
	top := t.TempDir()
	if err := Check(top); err != nil {
		t.Fatalf("this test needs a safe TMPDIR: %v", err)
	}
	lay := exec.CommandContext(t.Context(), "sh", "-ec", `umask 022; mkdir own own/deep; mkdir -m 777 open; mkdir -m 1777 sticky; mkdir open/own
		ln -s own relative; ln -s "$PWD/own" absolute; ln -s own/deep deep; ln -s open to-open
		ln -s ../own open/back; ln -s open/back through-open; ln -s loop loop
		if [ "$(id -u)" = 0 ]; then mkdir theirs; ln -s own their-link; ln -s their-link through-theirs; chown -h 4242 theirs their-link; fi`)
	lay.Dir = top
	if out, err := lay.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	for name, safe := range map[string]bool{
		"own": true, "own/": true, "sticky": true, "relative": true, "absolute/deep": true, "deep/../deep": true,
		"open": false, "open/own": false, "to-open": false, "open/back": false, "through-open": false, "open/own/../../own": false,
		"loop": false, "missing": false, "theirs": false, "through-theirs": false,
	} {
		env := map[string]string{"TMPDIR": top + "/" + name}
		path, err := Save(func(name string) string { return env[name] }, "deploy-ssh-test-*", []byte("text"))
		if err != nil {
			t.Fatal(err)
		}
		text, err := os.ReadFile(path)
		if err != nil || string(text) != "text" || strings.HasPrefix(path, top) != safe {
			t.Errorf("%s, safe %t: %s has %q, %v", name, safe, path, text, err)
		}
		_ = os.Remove(path)
	}
}
