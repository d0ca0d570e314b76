package remote

import (
	"bufio"
	"bytes"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// shells are those that a host's sh may be.
var shells = []string{"dash", "bash"}

func TestAttended(t *testing.T) {
	for _, shell := range shells {
		for _, tt := range []struct {
			name, patience, script string
			// deployer is what the one that waits does.
			deployer func(io.WriteCloser)
			want     string
		}{
			{"command ends", "60", "attended sh -c 'echo here; exit 3'; echo status $?; echo last", nil, "here\nstatus 3\nlast\n"},
			{"line cut", "60", "attended sleep 60; echo status $?", func(in io.WriteCloser) { _ = in.Close() }, "status 143\n"},
			{"line frozen", "1", "attended sleep 60; echo status $?", nil, "status 143\n"},
			{"signs of life", "2", "attended sleep 4; echo status $?", func(in io.WriteCloser) {
				for range 12 {
					_, _ = io.WriteString(in, ".\n")
					time.Sleep(400 * time.Millisecond)
				}
			}, "status 0\n"},
			{"deaf command", "1", "attended sh -c 'trap \"\" TERM; exec sleep 30'; echo status $?", nil, "status 137\n"},
		} {
			t.Run(shell+"/"+tt.name, func(t *testing.T) {
				t.Parallel()
				tooltest.Need(t, shell, "timeout")
				cmd := exec.CommandContext(t.Context(), "sh", "-c", "exec "+shell+keepInput)
				var out bytes.Buffer
				cmd.Stdout = &out
				in, err := cmd.StdinPipe()
				if err != nil {
					t.Fatal(err)
				}
				if err := cmd.Start(); err != nil {
					t.Fatal(err)
				}
				if _, err := io.WriteString(in, wrap(marker, attendedScript(0)+"patience="+tt.patience+"\n"+tt.script)); err != nil {
					t.Fatal(err)
				}
				if tt.deployer != nil {
					tt.deployer(in)
				}
				if err := cmd.Wait(); err != nil {
					t.Fatal(err)
				}
				if !strings.Contains(out.String(), " begin\n"+tt.want) {
					t.Errorf("said %q, want %q", out.String(), tt.want)
				}
			})
		}
	}
}

// What a script reads ends with it, also when nobody has read it.
func TestAttend(t *testing.T) {
	r := attend("hello\n"+strings.Repeat("x", 1<<20), nil, time.Millisecond)
	if line, err := bufio.NewReader(r).ReadString('\n'); err != nil || line != "hello\n" {
		t.Errorf("read %q, %v", line, err)
	}
	_ = r.Close()

	r = attend("", nil, time.Millisecond)
	if line, err := bufio.NewReader(r).ReadString('\n'); err != nil || line != ".\n" {
		t.Errorf("read %q, %v; want a sign of life", line, err)
	}
	_ = r.Close()
}

// A script ends also while its input has nothing to say.
func TestAttendSilentInput(t *testing.T) {
	input, w := io.Pipe()
	r := attend("text\n", input, time.Hour)
	r.begun()
	lines := bufio.NewReader(r)
	_, _ = lines.ReadString('\n')
	_, _ = io.WriteString(w, "input\n")
	if line, err := lines.ReadString('\n'); err != nil || line != "input\n" {
		t.Errorf("read %q, %v", line, err)
	}
	_ = r.Close()
	if _, err := io.WriteString(w, "more"); err == nil {
		t.Error("the input is still open")
	}
}

// A script that is an argument gets its input, also if the host refuses its first session.
func TestAttendedArgument(t *testing.T) {
	t.Parallel()
	var last string
	r := over(t, &here{places: 1, login: func(command string) string { last = command; return command }})
	if err := r.Run(t.Context(), Script{Doing: "taking the only session", Text: ":"}); err != nil {
		t.Fatal(err)
	}
	var out bytes.Buffer
	err := r.Run(t.Context(), Script{
		Doing: "testing", Text: "head -c 5 <&3 && echo && attended echo 'done'", Attended: true, Argument: true, Input: strings.NewReader("hello"), Output: &out,
	})
	if err != nil || out.String() != "hello\ndone\n" {
		t.Errorf("the script printed %q: %v", out.String(), err)
	}
	if !strings.Contains(last, "head -c 5") {
		t.Errorf("the command lacks the script: %s", last)
	}
}
