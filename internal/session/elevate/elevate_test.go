package elevate

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/remote/remotetest"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

const right = ` it's "hunter2" 100%s \n $HOME 密 `

// prelude is what all stand-ins for sudo, doas and su share. TestBecomingRoot has the real programs.
const prelude = `#!/bin/sh
here=${0%/*}
{ echo "$*"; env; } >>"$here/seen"
while :; do
	case $1 in -n) n=1 ;; -S) S=1 ;; -k) ;; -u) shift ;; -s) shift; break ;; -*) echo "unknown option $1" >&2; exit 2 ;; *) break ;; esac
	shift
done
no() { echo "$1" >&2; exit 1; }
needs() { [ -z "$n" ] || no 'a password is required'; }
# As in PAM, the end of the input is a try, too.
try() { printf %s "$1" >&2; IFS= read -r got; echo >>"$here/tries"; [ "$got" = "$(cat "$here/right")" ]; }
hidden() { sleep 0.1; stty -echo; try Password: || no ' Authentication failure'; stty echo; }
`

const (
	asksThrice = `needs; [ -n "$S" ] || no 'a terminal is required'; for _ in 1 2 3; do try '密码：' && exec "$@"; echo '对不起' >&2; done; exit 1`
	shadowSu   = `[ -t 0 ] || no 'must be run from a terminal'; hidden; exec "$@"`
	openDoas   = `needs; hidden </dev/tty; exec "$@"`
)

// machine is this machine as a host with stand-ins for the programs.
type machine struct {
	remotetest.Host
	*testing.T
	dir, sh string
	// login runs before each command.
	login string
}

func newMachine(t *testing.T, programs map[string]string) *machine {
	m := &machine{T: t, dir: t.TempDir(), sh: "/bin/sh"}
	m.write("right", right)
	printf, err := exec.LookPath("printf")
	if err != nil {
		t.Fatal(err)
	}
	m.write("printf", "#!/bin/sh\n"+`echo "$*" >>"${0%/*}/seen"; exec `+shell.Quote(printf)+` "$@"`)
	for name, body := range programs {
		m.write(name, prelude+body)
	}
	return m
}

// write uses a child, because a program can't start while another test's fork has it open for writing.
func (m *machine) write(name, text string) {
	cmd := exec.Command("sh", "-c", `cat >"$0" && chmod +x "$0"`, filepath.Join(m.dir, name))
	if cmd.Stdin = strings.NewReader(text); cmd.Run() != nil {
		m.Fatalf("writing %s failed", name)
	}
}

func (m *machine) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(m.dir, name))
	return string(text)
}

func (m *machine) Session(ctx context.Context, s remote.Session) (int, error) {
	var copying conc.WaitGroup
	defer copying.Wait()
	defer s.Stdin.Close()
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", m.login+strings.NewReplacer("/bin/sh", m.sh, "/etc/machine-id", shell.Line(m.dir+"/machine-id")).Replace(s.Command))
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = s.Stdout, s.Stderr, 5*time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true}
	in, _ := cmd.StdinPipe()
	cmd.Cancel = in.Close
	copying.Go(func() { _, _ = io.Copy(in, s.Stdin); _ = in.Close() })
	if err := cmd.Run(); errors.Is(err, exec.ErrWaitDelay) {
		m.Error("a process keeps the session open")
	}
	return cmd.ProcessState.ExitCode(), ctx.Err()
}

func (m *machine) elevator(password string, programs ...string) *Elevator {
	var stages nodemap.Elevation
	var passwords []vault.Password
	for _, program := range programs {
		stages, passwords = append(stages, nodemap.Stage{Program: program}), append(passwords, vault.Password{Text: redact.New(password)})
	}
	e := New(stages, "alice", passwords)
	e.path = m.dir + ":" + os.Getenv("PATH")
	return e
}

// run checks that a session has its own streams and status, and nothing else.
func (m *machine) run(ctx context.Context, e *Elevator) error {
	data := strings.Repeat("\x00\x03\x04\r\n\xff", 30000)
	var out, errs bytes.Buffer
	status, err := e.Session(ctx, m, remote.Session{Command: `(: </dev/tty) 2>/dev/null && echo terminal; cat; echo "it's" >&2; exit 7`, Stdin: io.NopCloser(strings.NewReader(data)), Stdout: &out, Stderr: &errs})
	if err == nil && (status != 7 || out.String() != data || errs.String() != "it's\n") {
		m.Errorf("status %d, %d bytes that begin with %.80q, and %.200q", status, out.Len(), out.String(), errs.String())
	}
	if err != nil && (out.Len() > 0 || strings.Contains(err.Error(), "hunter")) || strings.Contains(m.read("seen"), "hunter") {
		m.Errorf("the command ran or the password shows: %v", err)
	}
	return err
}

func TestPrograms(t *testing.T) {
	tooltest.NeedEvenIfShort(t, "script")
	for _, test := range []struct {
		name, program, body, password string
		// tries is how many passwords the program gets in two sessions.
		tries int
		want  string
	}{
		{"no password", "sudo", `exec "$@"`, "", 0, ""},
		{"a password that is not needed", "sudo", `[ -n "$n" ] && exec "$@"`, right, 0, ""},
		{"a password that is not read", "sudo", `needs; printf pw: >&2; sleep 0.3; exec "$@"`, right, 0, ""},
		{"logs its input, and needs no password after all", "sudo", `needs; timeout 0.2 cat >>"$here/seen"; exec "$@"`, right, 0, ""},
		{"right", "sudo", asksThrice, right, 2, ""},
		{"no prompt", "sudo", `needs; try && exec "$@"`, right, 2, ""},
		{"slow", "sudo", `needs; echo lecture; try pw: && sleep 1 && exec "$@"`, right, 2, ""},
		{"echoes", "sudo", `needs; try pw:; echo "$got"; echo "$got" >&2; exec "$@"`, right, 2, ""},
		{"wrong", "sudo", asksThrice, "hunter3", 1, "sudo rejected the password of alice: 对不起\n"},
		{"missing password", "sudo", asksThrice, "", 0, "a password is required\npass --ask-password, or add"},
		{"echoes and fails", "sudo", `needs; try pw:; printf '%s\n' "$got"; exit 1`, right, 1, redact.Mark},
		{"denied", "sudo", `needs; try pw:; no "not allowed to execute '/bin/sh -c $3' as root"`, right, 1, "execute '/bin/sh' as root\nadd this"},
		{"requiretty", "sudo", `no 'you must have a tty'`, right, 0, "Defaults:alice !requiretty"},
		{"runs nothing", "sudo", `exit 0`, right, 0, "exit status 0"},
		{"missing program", "doas", `exit 127`, right, 0, "security.doas.enable"},
		{"doas", "doas", openDoas, right, 2, ""},
		{"doas, wrong", "doas", openDoas, "hunter3", 1, "Authentication failure"},
		{"su", "su", shadowSu, right, 2, ""},
		{"su trusts", "su", `exec "$@"`, right, 0, ""},
		{"su, wrong", "su", shadowSu, "hunter3", 1, "Authentication failure\ncheck the password"},
		{"su, missing password", "su", shadowSu, "", 0, "su wants the password of root"},
	} {
		for _, sh := range tooltest.Shells(t) {
			t.Run(test.name+" "+filepath.Base(sh), func(t *testing.T) {
				t.Parallel()
				m := newMachine(t, map[string]string{test.program: test.body})
				m.sh = sh
				e := m.elevator(test.password, test.program)
				for range 2 {
					err := m.run(t.Context(), e)
					var refused *remote.Error
					if test.want == "" && err != nil || test.want != "" && !(errors.As(err, &refused) && refused.Kind == remote.ElevationRefused && strings.Contains(refused.Words, test.want)) {
						t.Errorf("got %v, want %q", err, test.want)
					}
				}
				if got := len(m.read("tries")); got != test.tries {
					t.Errorf("%d tries, want %d", got, test.tries)
				}
			})
		}
	}
}

func TestThreeStages(t *testing.T) {
	tooltest.NeedEvenIfShort(t, "script")
	t.Parallel()
	m := newMachine(t, map[string]string{"doas": openDoas, "sudo": asksThrice, "su": shadowSu})
	e := m.elevator(right, "doas", "sudo", "su")
	if err := m.run(t.Context(), e); err != nil || len(m.read("tries")) != 3 {
		t.Errorf("%v after %d tries", err, len(m.read("tries")))
	}
	e.stages[0].User, e.passwords[1] = "ops", newPassword(vault.Password{Text: redact.New("hunter3")})
	if err := m.run(t.Context(), e); err == nil || !strings.Contains(err.Error(), "sudo rejected the password of ops") {
		t.Errorf("got %v", err)
	}
}

func TestOneTry(t *testing.T) {
	// cut loses the connection while the program checks the password.
	cut := func(m *machine, e *Elevator) {
		m.write("sudo", prelude+`needs; try pw:; echo >"$here/checking"; exec sleep 60`)
		ctx, cancel := context.WithCancel(m.Context())
		var session conc.WaitGroup
		session.Go(func() { _ = m.run(ctx, e) })
		for began := time.Now(); m.read("checking") == "" && time.Since(began) < time.Minute; {
			time.Sleep(10 * time.Millisecond)
		}
		cancel()
		session.Wait()
		m.write("sudo", prelude+asksThrice)
	}
	once := func(m *machine, e *Elevator) { _ = m.run(m.Context(), e) }
	for _, test := range []struct {
		name   string
		before func(*machine, *Elevator)
		// tries counts those of before, and those of three sessions at once.
		tries int
		want  string
	}{
		{"wrong", func(m *machine, _ *Elevator) { m.write("right", "other") }, 1, "rejected"},
		{"changed", func(m *machine, e *Elevator) { once(m, e); m.write("right", "other") }, 2, "worked earlier"},
		{"sudo fails for a moment", func(m *machine, e *Elevator) {
			m.write("sudo", prelude+"no 'unable to open /etc/sudoers'")
			once(m, e)
			m.write("sudo", prelude+asksThrice)
		}, 3, ""},
		{"a different machine", func(m *machine, e *Elevator) {
			m.write("machine-id", "one\n")
			once(m, e)
			m.write("machine-id", "two\n")
		}, 1, "a different machine"},
		{"changed, with another prompt", func(m *machine, e *Elevator) {
			once(m, e)
			e.limit = 2 * time.Second
			m.write("sudo", prelude+`needs; try pw:; echo >&2; try ldap:`)
		}, 3, "within 2s"},
		{"cut off", cut, 1, "the connection ended"},
		{"cut off after it was accepted", func(m *machine, e *Elevator) { once(m, e); cut(m, e) }, 5, ""},
		{"a second question", func(m *machine, e *Elevator) {
			e.limit = 3 * time.Second
			m.write("sudo", prelude+`needs; try pw:; echo; try code:`)
		}, 1, "within 3s"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			m := newMachine(t, map[string]string{"sudo": asksThrice})
			e := m.elevator(right, "sudo")
			test.before(m, e)
			var sessions conc.WaitGroup
			for range 3 {
				sessions.Go(func() {
					if err := m.run(t.Context(), e); (err == nil) != (test.want == "") || err != nil && !strings.Contains(err.Error(), test.want) {
						t.Errorf("got %v, want %q", err, test.want)
					}
				})
			}
			if sessions.Wait(); len(m.read("tries")) != test.tries {
				t.Errorf("%d tries, want %d", len(m.read("tries")), test.tries)
			}
		})
	}
}

// What a login does is not the elevation's fault.
func TestLogins(t *testing.T) {
	t.Parallel()
	for login, want := range map[string]string{
		"exec 2>&1; ": "", "exec 2>/dev/null; ": "", "export line=x; ": "",
		"echo hello; ": "", "printf hello; ": "", "printf hello >&2; ": "", "echo hello; exec 2>&1; ": "",
		"echo no shell >&2; exit 127; ": "the login shell can't run /bin/sh (exit status 127): no shell",
	} {
		m := newMachine(t, map[string]string{"sudo": asksThrice})
		m.login = login
		r := remote.New(m, remote.Settings{Elevator: m.elevator(right, "sudo")})
		var out strings.Builder
		err := r.Run(t.Context(), remote.Script{Text: "echo ran", Output: &out})
		if r.Close(); want == "" && (err != nil || out.String() != "ran\n") || want != "" && (err == nil || !strings.Contains(err.Error(), want)) {
			t.Errorf("%s: %v, %q", login, err, out.String())
		}
	}
}

// What a login prints is neither a question for a password, nor a part of a refusal, and doesn't hide one.
func TestRefusalAfterAGreeting(t *testing.T) {
	t.Parallel()
	m := newMachine(t, map[string]string{"sudo": `needs; sleep 0.5; no 'not now'`})
	m.login = "printf hello; printf hello >&2; "
	e := m.elevator(right, "sudo")
	r := remote.New(m, remote.Settings{Elevator: e})
	defer r.Close()
	err := r.Run(t.Context(), remote.Script{Text: ":"})
	if err == nil || !strings.Contains(err.Error(), "sudo refused alice: not now") || !e.HasPassword() {
		t.Errorf("got %v; the password is left: %v", err, e.HasPassword())
	}
}

func TestScripts(t *testing.T) {
	tooltest.CheckScript(t, "a stage", New(nodemap.Elevation{{Program: "sudo"}}, "alice", nil).script(0, "mark", "true"))
}

// However the output arrives, the session gets all of its own and nothing of the program's.
func FuzzTranscript(f *testing.F) {
	f.Add("motd", "Password: ", "MARK passed\nbody", uint8(0))
	f.Add("", "MAR\n", "", uint8(200))
	f.Fuzz(func(t *testing.T, login, program, body string, size uint8) {
		var out bytes.Buffer
		heard := newTranscript("MARK", 1, &out, io.Discard)
		for rest := login + "MARK begun\n" + program + "MARK waiting\nMARK passed\n" + body; rest != ""; {
			n := min(len(rest), int(size)+1)
			if _, err := heard.out.Write([]byte(rest[:n])); err != nil {
				return
			}
			rest = rest[n:]
		}
		if !strings.Contains(login+program, "MARK") && (out.String() != login+body || len(heard.signs()) != 3) {
			t.Errorf("got %q", out.String())
		}
	})
}
