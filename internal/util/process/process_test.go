package process

import (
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
