package vault

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

func TestPasswords(t *testing.T) {
	local := child.Local{Env: os.Environ(), Dir: t.TempDir()}
	for name, text := range map[string]string{
		"own": "own\n", "shared": " a'b\" %s \n", "windows": "\uFEFFpw\r\n", "lines": "hunter2\nuser: alice\n", "control": "hunter2\x15", "empty": "\n",
		"utf16": "\xff\xfep\x00\xe4\x00\r\x00\n\x00",
		"long":  strings.Repeat("hunter2", 80),
	} {
		if err := os.WriteFile(filepath.Join(local.Dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	sudo := func(node string, p nodemap.Password) Login {
		return Login{node, "alice", nodemap.Elevation{{Program: "sudo", Password: p}}}
	}
	a, b := sudo("a", nodemap.Password{}), sudo("b", nodemap.Password{})
	own, lab := sudo("own", nodemap.Password{File: "own"}), sudo("lab", nodemap.Password{Name: "lab"})
	chain := Login{"c", "alice", nodemap.Elevation{{Program: "doas", User: "ops"}, {Program: "sudo"}, {Program: "su"}}}
	su := Login{"s", "alice", nodemap.Elevation{{Program: "su"}}}
	asked := 0
	ask := Operator{Ask: func(_ context.Context, question string) (redact.Secret, error) {
		asked++
		return redact.New(fmt.Sprint(asked, strings.TrimPrefix(question, "password"))), nil
	}}
	for _, test := range []struct {
		operator      Operator
		logins        []Login
		want, problem string
	}{
		{Operator{}, []Login{a, own}, "|own|", ""},
		{ask, []Login{a, own, lab, b, su}, `1 of alice on a, b|own|2 "lab" of alice on lab|1 of alice on a, b|3 of root on s|`, ""},
		{ask, []Login{chain}, "1 of alice on c|2 of ops on c||", ""},
		{Operator{File: "shared"}, []Login{a, own}, ` a'b" %s |own|`, ""},
		{Operator{File: "windows"}, []Login{a, su}, "pw|pw|", ""},
		{Operator{Command: `[ $1 = b ] || echo "$2@$1"`}, []Login{a, b, su}, "alice@a||root@s|", ""},
		{Operator{Command: "echo"}, []Login{a}, "a alice|", ""},
		{Operator{Command: "echo hunter2; exit 3"}, []Login{a}, "", "a: the password command: it ended with exit code 3"},
		{Operator{File: "shared"}, []Login{a, lab}, "", "a and lab need different ones"},
		{Operator{File: "lines", FileFrom: "the flag"}, []Login{a, b}, "", "a, b: the flag: the password has a newline"},
		{Operator{File: "control"}, []Login{a}, "", "control character"},
		{Operator{File: "utf16"}, []Login{a}, "pä|", ""},
		{Operator{File: "long"}, []Login{a}, "", "the limit for a password is 511 bytes"},
		{Operator{File: "empty"}, []Login{a}, "", "empty"},
		{ask, []Login{a, sudo("x", nodemap.Password{File: "gone"})}, "", "x: the file gone: no such file"},
	} {
		asked = 0
		found, err := Passwords(t.Context(), local, test.logins, test.operator)
		got := ""
		for _, l := range test.logins {
			for _, password := range found[l.Node] {
				got += password.Text.Reveal() + "|"
			}
		}
		if got != test.want || (err != nil) != (test.problem != "") || err != nil && (asked > 0 || !strings.Contains(err.Error(), test.problem) || strings.Contains(err.Error(), "hunter2")) {
			t.Errorf("got %q and %v, want %q and %q", got, err, test.want, test.problem)
		}
	}
}
