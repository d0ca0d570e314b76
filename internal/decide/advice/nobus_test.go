package advice

import (
	"strings"
	"testing"
)

func TestARollbackWithoutABusKeepsRebootNever(t *testing.T) {
	for given, want := range map[string]string{"--reboot=never": "--to 4 --reboot=never", "--reboot=needed": "--to 4 --reboot"} {
		call := Call{Verb: "apply", Reaches: true, Flags: []Flag{{Name: "reboot", Words: []string{given}}}}
		if got := goBackByReboot(Case{Node: "web", Call: call, Left: true, Back: 4}).Line; !strings.HasSuffix(got, want) {
			t.Errorf("after %s: expected a command that ends with %q, got %q", given, want, got)
		}
	}
}
