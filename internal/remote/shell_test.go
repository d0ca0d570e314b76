package remote

import (
	"bytes"
	"context"
	"io"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/google/go-cmp/cmp"
)

// A script that is cut short is not run.
func TestShellCutShort(t *testing.T) {
	text := numbered(marker, "echo begun\n: "+strings.Repeat("x", 100))
	for _, sh := range hostShells(t) {
		for cut := range len(text) - 1 {
			if cut%7 != 0 && cut < len(text)-20 {
				continue
			}
			cmd := exec.Command(sh, "-c", scripts)
			cmd.Stdin = strings.NewReader(text[:cut])
			if out, _ := cmd.Output(); strings.Contains(string(out), "begun") {
				t.Errorf("%s ran what was cut after %d of %d bytes:\n%s", sh, cut, len(text), text[:cut])
			}
		}
	}
}

// One script after the other runs in one session, and none hears of another.
func TestShell(t *testing.T) {
	t.Parallel()
	for _, sh := range hostShells(t) {
		t.Run(sh, func(t *testing.T) {
			t.Parallel()
			host := &here{sh: sh}
			conn := over(t, host)
			big := strings.Repeat("0123456789abcdef", 1<<16)
			for i, tt := range []struct {
				script, want string
				sessions     int32
			}{
				{"echo one; echo words >&2; cd /; x=1; trap 'echo trapped' EXIT", "one\ntrapped\n", 1},
				{"echo two $x; cat; exit 0", "two\n", 1},
				{"cat <<'END'\n" + big + "\nEND", big + "\n", 1},
				{"echo to the last >&2; exit 3", "testing: to the last", 1},
				{"printf 'no end'", "no end", 1},
				{"(sleep 0.2; echo late) & echo early", "early\n", 1},
				{"echo 'not late'", "not late\n", 1},
				{"echo '# whole'\n", "# whole\n", 1},
				{"kill -KILL $$; sleep 0.1", "testing: the connection ended before the answer was complete", 1},
				{"echo again", "again\n", 2},
				{"sleep 1", "testing: no answer within 200ms", 2},
				{"echo and again", "and again\n", 3},
			} {
				if strings.Contains(tt.script, "not late") {
					time.Sleep(400 * time.Millisecond) // what was left behind speaks up in between
				}
				var out bytes.Buffer
				limit := time.Minute
				if tt.script == "sleep 1" {
					limit = 200 * time.Millisecond
				}
				got := ""
				if err := conn.Run(t.Context(), Script{Doing: "testing", Text: tt.script, Output: &out, Timeout: limit}); err != nil {
					got = err.Error()
				} else {
					got = out.String()
				}
				if diff := cmp.Diff(tt.want, got); diff != "" || host.sessions.Load() != tt.sessions {
					t.Fatalf("script %d: %d sessions, want %d (-want +got):\n%s", i, host.sessions.Load(), tt.sessions, diff)
				}
			}
		})
	}
}

// Where a host opens one session at a time, the shell that waits makes room. The host may
// count a session for a moment after its end.
func TestShellMakesRoom(t *testing.T) {
	t.Parallel()
	for _, lingers := range []time.Duration{0, 200 * time.Millisecond} {
		t.Run(lingers.String(), func(t *testing.T) {
			t.Parallel()
			oneSession(t, over(t, &here{places: 1, lingers: lingers}))
		})
	}
}

func oneSession(t *testing.T, conn *Runner) {
	t.Helper()
	for range 2 {
		for _, s := range []Script{{Text: "echo one"}, {Text: "attended echo two", Attended: true}, {Text: "echo three", AsLogin: true}} {
			var out bytes.Buffer
			s.Doing, s.Output, s.Timeout = "testing", &out, time.Minute
			if err := conn.Run(t.Context(), s); err != nil || !strings.HasSuffix(s.Text, strings.TrimSpace(out.String())) {
				t.Errorf("%s: %q, %v", s.Text, out.String(), err)
			}
		}
		if err := conn.Run(t.Context(), Script{Doing: "testing", Text: ":"}); err != nil {
			t.Error(err)
		}
		var out bytes.Buffer
		status, err := conn.Exec(t.Context(), Command{Doing: "testing", Args: []string{"sh", "-c", "echo four; exit 4"}, Stdout: &out, Stderr: io.Discard})
		if err != nil || status != 4 || out.String() != "four\n" {
			t.Errorf("exec: %q, %d, %v", out.String(), status, err)
		}
	}
}

// A login that sends a stream elsewhere keeps no script waiting, and has its answer where
// there is one.
func TestShellLacksStream(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ login, script, want string }{
		{"exec 2>/dev/null", "echo here; echo words >&2", "here\n"},
		{"exec 2>/dev/null", "echo words >&2; exit 3", "testing: exit status 3"},
		{"exec 2>&-", "echo here", "here\n"},
		{"exec 2>&1", "echo here", "here\n"},
		{"exec >/dev/null", "echo here", "testing: the connection ended before the answer was complete"},
	} {
		t.Run(tt.login, func(t *testing.T) {
			t.Parallel()
			conn := over(t, &here{login: func(command string) string { return tt.login + "\n" + command }})
			for range 2 {
				var out bytes.Buffer
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				err := conn.Run(ctx, Script{Doing: "testing", Text: tt.script, Output: &out, Timeout: -1})
				cancel()
				got := out.String()
				if err != nil {
					got = err.Error()
				}
				if ctx.Err() == context.DeadlineExceeded || got != tt.want {
					t.Errorf("got %q, want %q", got, tt.want)
				}
			}
		})
	}
}

// A shell that ends while it waits for a script takes none with it; one that has begun a
// script is another matter.
func TestShellEndsIdle(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, begins, want string
		sessions           int32
	}{
		{"before the script", "", "two\n", 2},
		{"in it", "\nM begin\n", "testing: the connection ended before the answer was complete", 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			host := &dying{begins: tt.begins}
			conn := over(t, host)
			got := ""
			for _, script := range []string{"echo one", "echo two"} {
				var out bytes.Buffer
				err := conn.Run(t.Context(), Script{Doing: "testing", Text: script, Output: &out, Timeout: time.Minute})
				if got = out.String(); err != nil {
					got = err.Error()
				}
			}
			if got != tt.want || host.sessions.Load() != tt.sessions {
				t.Errorf("got %q in %d sessions, want %q in %d", got, host.sessions.Load(), tt.want, tt.sessions)
			}
		})
	}
}

// What the login exports under the names that the shell itself uses is nobody's.
func TestShellEnvironment(t *testing.T) {
	t.Parallel()
	for _, sh := range hostShells(t) {
		conn := over(t, &here{sh: sh, login: func(command string) string { return "export script=a size=b status=c\n" + command }})
		for _, script := range []string{"echo one", ": " + strings.Repeat("x", 300_000) + "\nsh -c 'echo one'"} {
			var out bytes.Buffer
			err := conn.Run(t.Context(), Script{Doing: "testing", Text: script, Output: &out, Timeout: time.Minute})
			if err != nil || out.String() != "one\n" {
				t.Errorf("%s: %q, %v", sh, out.String(), err)
			}
		}
	}
}

// What the host's login exports changes nothing for a script, in whatever way it runs; a
// command of the operator's sees it.
func TestEnvironment(t *testing.T) {
	t.Parallel()
	const exported = `unset LC_CTYPE LC_COLLATE NIX_SSL_CERT_FILE SSL_CERT_FILE; export POSIXLY_CORRECT=1 SYSTEMD_COLORS=1 LC_ALL=tlh LANGUAGE=tlh NIX_CONFIG=x GREP_OPTIONS=-v ENV=/x BASH_ENV=/x COLUMNS=3 TZ=X5 CDPATH=/ PS4=x; ` +
		`export NIX_REMOTE=daemon http_proxy='a b' PATH="/some where:$PATH"; `
	const functions = "printf() { echo evil; }; export -f printf; "
	for _, sh := range hostShells(t) {
		t.Run(sh, func(t *testing.T) {
			t.Parallel()
			before := exported
			if sh == "bash" {
				before += functions
			}
			conn := over(t, &here{sh: sh, login: func(command string) string { return sh + " -c " + shell.Quote(before+command) }})
			want := "LC_ALL=C\nLOGIN_LC_ALL=tlh\nNIX_REMOTE=daemon\nhttp_proxy=a b\npath /run/current-system/sw/bin, /some where\n"
			script := Script{Doing: "testing", Timeout: time.Minute, Text: `env | sort | grep -v -e ^HOME= -e ^LANG= -e ^LOGNAME= -e ^USER= -e ^TMPDIR= -e ^PATH= -e ^PWD= -e ^OLDPWD= -e ^SHLVL= -e ^_=
case $PATH in *":/some where:"*) printf 'path %s, /some where\n' "${PATH%%:*}" ;; esac`}
			for _, way := range []Script{{}, {Attended: true}, {AsLogin: true}} {
				var out bytes.Buffer
				way.Doing, way.Timeout, way.Text, way.Output = script.Doing, script.Timeout, script.Text, &out
				err := conn.Run(t.Context(), way)
				if diff := cmp.Diff(want, out.String()); diff != "" || err != nil {
					t.Errorf("%v (-want +got):\n%s", err, diff)
				}
			}
			var out, errs bytes.Buffer
			status, err := conn.Exec(t.Context(), Command{Doing: "testing", Args: []string{"sh", "-c", "echo $SYSTEMD_COLORS $LC_ALL $COLUMNS"}, Stdout: &out, Stderr: &errs})
			if status != 0 || err != nil || out.String() != "1 tlh 3\n" {
				t.Errorf("exec: status %d, %v, %q, %q", status, err, out.String(), errs.String())
			}
		})
	}
}

// dying is a host whose first session ends when the second script arrives, after writing begins,
// in which M stands for that script's mark.
type dying struct {
	here
	begins string
}

func (d *dying) Session(ctx context.Context, s Session) (int, error) {
	if d.sessions.Load() > 0 {
		return d.here.Session(ctx, s)
	}
	d.sessions.Add(1)
	defer s.Stdin.Close()
	cmd := exec.Command("/bin/sh")
	cmd.Stdout, cmd.Stderr = s.Stdout, s.Stderr
	in, err := cmd.StdinPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return NoStatus, err
	}
	b := make([]byte, 32<<10)
	n, _ := s.Stdin.Read(b)
	_, _ = in.Write(b[:n])
	n, _ = s.Stdin.Read(b)
	_ = cmd.Process.Kill()
	_ = cmd.Wait()
	if d.begins != "" {
		text := string(b[:n])
		mark, _, _ := strings.Cut(text[strings.Index(text, "deploy-ssh-"):], "-errors")
		_, _ = io.WriteString(s.Stdout, strings.Replace(d.begins, "M", mark, 1))
	}
	return 137, nil
}
