package elevate

import (
	"bytes"
	"io"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func TestForwardedAgent(t *testing.T) {
	tooltest.NeedEvenIfShort(t, "script")
	const byAgent = `needs; exec "$@"`
	for _, tt := range []struct {
		name, program, body string
		forwards            bool
		want                string
	}{
		{"sudo", "sudo", byAgent, true, ""},
		{"doas", "doas", byAgent, true, ""},
		{"a key that waits for a touch", "sudo", `needs; sleep 3.5; exec "$@"`, true, ""},
		{"NOPASSWD", "sudo", `[ -n "$n" ] && exec "$@"`, true, ""},
		{"not forwarded", "sudo", byAgent, false, "a password is required"},
		{"sudo wants a password", "sudo", asksThrice, true, "ssh-add -l"},
		{"doas wants a password", "doas", openDoas, true, "doas wants the password"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, map[string]string{tt.program: tt.body})
			e := m.elevator("", tt.program)
			e.ForwardsAgent = tt.forwards
			if err := m.run(t.Context(), e); (err == nil) != (tt.want == "") || err != nil && !strings.Contains(err.Error(), tt.want) {
				t.Errorf("got %v, want %q", err, tt.want)
			}
			if m.read("tries") != "" {
				t.Error("the host has counted a failed attempt")
			}
		})
	}
}

func TestRootLearnsOfTheLogin(t *testing.T) {
	t.Parallel()
	const clears = `exec env -i PATH="$PATH" "$@"`
	m := newMachine(t, map[string]string{"doas": clears, "sudo": clears})
	m.login = `unset NIX_REMOTE; export LANG=C.UTF-8 LOCALE_ARCHIVE='a; echo b'; `
	var out bytes.Buffer
	s := remote.Session{Command: `echo "$LANG,$LOCALE_ARCHIVE,$LOGIN_NIX_REMOTE"`, Stdin: io.NopCloser(strings.NewReader("")), Stdout: &out, Stderr: io.Discard}
	if _, err := m.elevator("", "doas", "sudo").Session(t.Context(), m, s); err != nil || out.String() != "C.UTF-8,,daemon\n" {
		t.Errorf("got %q, %v", out.String(), err)
	}
}
