package cli

import (
	"bytes"
	"os"
	"testing"

	"golang.org/x/sys/unix"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// A map chooses the words of Nix's error, and must not add a line that passes for one of ours.
func TestOnlyOurLinesBeginAtTheMargin(t *testing.T) {
	for text, want := range map[string]string{
		"error: old lock\ndeploy-ssh: hint: run\n  nix run .#fix": "deploy-ssh: error: old lock\n  deploy-ssh: hint: run\n    nix run .#fix\n",
		"write\n  deploy-ssh plan":                                "deploy-ssh: write\n  deploy-ssh plan\n",
	} {
		var got bytes.Buffer
		if say(&got, "%s", text); got.String() != want {
			t.Errorf("got %q, want %q", &got, want)
		}
	}
}

func TestWidthAndColours(t *testing.T) {
	if got := widthOf(&bytes.Buffer{}); got != 0 {
		t.Errorf("a buffer is %d wide", got)
	}
	null, err := os.Open(os.DevNull)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = null.Close() }()
	if got := widthOf(null); got != 0 {
		t.Errorf("%s is %d wide", os.DevNull, got)
	}
	tooltest.Linux(t, "only there /dev/ptmx is a terminal by itself")
	terminal, err := os.OpenFile("/dev/ptmx", os.O_RDWR, 0)
	if err != nil {
		t.Skipf("no terminal to be had: %v", err)
	}
	defer func() { _ = terminal.Close() }()
	for columns, want := range map[uint16]int{0: 0, 10: minWidth, 132: 132} {
		if err := unix.IoctlSetWinsize(int(terminal.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: columns}); err != nil {
			t.Fatal(err)
		}
		if got := widthOf(terminal); got != want {
			t.Errorf("a terminal of %d columns is %d wide, want %d", columns, got, want)
		}
	}
	if err := unix.IoctlSetWinsize(int(terminal.Fd()), unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 80}); err != nil {
		t.Fatal(err)
	}
	for env, want := range map[string]bool{"TERM=xterm": true, "NO_COLOR=": true, "NO_COLOR=1": false, "TERM=dumb": false} {
		if p := (Process{Env: []string{env}}); bool(p.colours(terminal)) != want || p.colours(null) {
			t.Errorf("with %s, colours on a terminal: %v, in a file: %v", env, p.colours(terminal), p.colours(null))
		}
	}
}
