package process

import (
	"os"
	"os/exec"
	"strconv"
	"testing"
)

func TestEnded(t *testing.T) {
	child := exec.CommandContext(t.Context(), "true")
	if err := child.Run(); err != nil {
		t.Fatal(err)
	}
	gone := ":" + strconv.Itoa(child.Process.Pid)
	for name, want := range map[string]bool{
		scope() + gone: true, Name(): false, scope() + ":1": false, "elsewhere" + gone: false, gone: false, "": false,
		scope() + ":-" + gone[1:]: false, scope() + ":x": false,
	} {
		if got := Ended(name); got != want {
			t.Errorf("Ended(%q) = %t", name, got)
		}
	}
}

func TestIsAncestor(t *testing.T) {
	if name := os.Getenv("ANCESTOR"); name != "" {
		if !IsAncestor(name) || IsAncestor(Name()) || IsAncestor("elsewhere"+name) {
			t.Errorf("only %s is an ancestor of %s", name, Name())
		}
		return
	}
	// The command after the test keeps the shell between the two processes.
	grandchild := exec.CommandContext(t.Context(), "sh", "-c", `"$0" -test.run '^TestIsAncestor$'; exit $?`, os.Args[0])
	grandchild.Env = append(os.Environ(), "ANCESTOR="+Name())
	if out, err := grandchild.CombinedOutput(); err != nil {
		t.Errorf("%v: %s", err, out)
	}
}
