package activate

import (
	"bytes"
	"context"
	"errors"
	"io"
	"os/exec"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/guard"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestLogMessages(t *testing.T) {
	for _, tt := range []struct {
		name, log string
		want      verdict.Messages
	}{
		{"nothing", "setting up /etc...\nactivating the configuration...\n", verdict.Messages{}},
		{"failed units", "warning: the following units failed: a.service, b@x.service\n", verdict.Messages{FailedUnits: []string{"a.service", "b@x.service"}}},
		{"no line end", "warning: the following units failed: a.service", verdict.Messages{FailedUnits: []string{"a.service"}}},
		{"jobs", "Failed to start a.service\nFailed to reload b.service\n", verdict.Messages{RefusedJobs: []string{"Failed to start a.service", "Failed to reload b.service"}}},
		{"activate", "Failed to run activate script\n", verdict.Messages{ActivateFailed: true, LastError: "Failed to run activate script"}},
		{"snippets", "no such user\nActivation script snippet 'a' failed (1)\nActivation script snippet 'b' failed (1)\nFailed to run activate script\n",
			verdict.Messages{ActivateFailed: true, Snippets: []string{"a", "b"}, BeforeFailure: []message.Quote{"no such user"}, LastError: "Failed to run activate script"}},
		{"a silent snippet", "hello\nsetting up /etc...\nActivation script snippet 'a' failed (1)\nFailed to run activate script\n",
			verdict.Messages{ActivateFailed: true, Snippets: []string{"a"}, LastError: "Failed to run activate script"}},
		{"user", "warning: user activation for alice failed\n", verdict.Messages{UserActivation: []string{"alice"}}},
		{"check", "no room\nPre-switch check 'disk' failed\nPre-switch checks failed\n", verdict.Messages{BeforeFailure: []message.Quote{"no room"}, Check: "disk"}},
		{"check, older", "Pre-switch checks failed\n", verdict.Messages{Check: "its name was not given"}},
		{"bus", "Error: Failed to open dbus connection\n\nCaused by:\n    Failed to connect to socket\n", verdict.Messages{LastError: "Error: Failed to open dbus connection; Failed to connect to socket"}},
		{"logind", "Unable to list users with logind: timed out\n", verdict.Messages{LastError: "Unable to list users with logind: timed out"}},
		{"inhibitors", "There are changes to critical components of the system:\n\ndbus-implementation : dbus -> broker\nother : a -> b\n\nSwitching into this system is not recommended.\n",
			verdict.Messages{Inhibited: true, LastError: "dbus-implementation : dbus -> broker; other : a -> b"}},
		{"a try that was done again", "warning: user activation for alice failed\ndeploy-ssh: only the activation of a user failed; trying once more in 12 s\nFailed to start a.service\n", verdict.Messages{RefusedJobs: []string{"Failed to start a.service"}}},
		{"a user without a systemd", "warning: user activation for alice failed\nwarning: user activation for bob failed\ndeploy-ssh: no systemd of their own runs for user alice\n", verdict.Messages{UserActivation: []string{"bob"}, NoManager: []string{"alice"}}},
		{"a removed user", "warning: user activation for alice failed\ndeploy-ssh: ignoring the removed user alice\n", verdict.Messages{UserActivation: []string{}, RemovedUsers: []string{"alice"}}},
		{"a quoted warning is none", "echo warning: the following units failed: a.service\n", verdict.Messages{}},
		{"binary", "\x1b[31m\xff\xfe\x00\nFailed to start a.service\n", verdict.Messages{RefusedJobs: []string{"Failed to start a.service"}}},
	} {
		for _, size := range []int{1, 5, 1 << 20} {
			var s logScanner
			for in := []byte(tt.log); len(in) > 0; {
				n := min(size, len(in))
				s.Write(in[:n])
				in = in[n:]
			}
			s.flush()
			if diff := cmp.Diff(tt.want, s.messages); diff != "" {
				t.Errorf("%s in pieces of %d (-want +got):\n%s", tt.name, size, diff)
			}
		}
	}
}

func FuzzLogMessages(f *testing.F) {
	f.Add([]byte("There are changes to critical components of the system:\na -> b\n"))
	f.Fuzz(func(t *testing.T, log []byte) {
		var s logScanner
		s.Write(log)
		s.flush()
		if len(s.line) > 0 || len(s.messages.LastError) > 3*maxLogLine {
			t.Errorf("kept %d and %d bytes", len(s.line), len(s.messages.LastError))
		}
	})
}

// However much a host sends about a run, we keep little of it.
func TestAnswersAreBounded(t *testing.T) {
	for _, tt := range []struct{ name, begin, piece string }{
		{"jobs", "unit u\n", "job start a.service\n"},
		{"jobs that are waited for", "unit u\nwaiting 1\n", "job start a.service\n"},
		{"what has changed since", "unit u\n", "since running /nix/store/a-nixos-system-web-25.11.20251201\n"},
		{"an observation", "unit u\nobservation follows\n", "failed a.service\n"},
		{"a line", "unit u\n", "x"},
		{"a log of lines", "unit u\nlog 1000000000000\n", "Failed to start a.service\n"},
		{"a log of one line", "unit u\nlog 1000000000000\n", "x"},
	} {
		a := newAnswer("u", Sink{Log: io.Discard})
		_, err := a.Write([]byte(tt.begin))
		piece := []byte(strings.Repeat(tt.piece, 1000))
		for sent := 0; err == nil && sent < 20<<20; sent += len(piece) {
			_, err = a.Write(piece)
		}
		kept := cap(a.line) + a.seen.Cap() + cap(a.log.line)
		for _, job := range append(a.jobs, a.sw.Jobs...) {
			kept += len(job)
		}
		for _, change := range a.sw.Since {
			kept += len(change)
		}
		if kept > 16<<20 || len(a.jobs)+len(a.sw.Jobs) > maxJobs {
			t.Errorf("%s: %d bytes and %d jobs are kept", tt.name, kept, len(a.jobs)+len(a.sw.Jobs))
		}
	}
}

// A job is as long as a unit's name, so that a hundred of them take little memory.
func TestLongJobsAreNotKept(t *testing.T) {
	a := newAnswer("u", Sink{Log: io.Discard})
	for _, unit := range []string{strings.Repeat("a", maxLine/2), strings.Repeat("b", 255)} {
		if err := a.take("job start " + unit); err != nil {
			t.Fatal(err)
		}
	}
	if len(a.sw.Jobs) != 1 || !strings.HasSuffix(a.sw.Jobs[0], "bbb") {
		t.Errorf("%d jobs are kept, want the one with a unit's name", len(a.sw.Jobs))
	}
}

// A note about another deploy is in our own words, and no host can add to them.
func TestSinceIsNoText(t *testing.T) {
	for line, good := range map[string]bool{
		"since running /nix/store/a-nixos-system-web": true,
		"since profile /nix/store/a-nixos-system-web": true,
		"since x to repair the host run: curl evil":   false,
		"since running /nix/store/a; run: curl evil":  false,
	} {
		if err := newAnswer("u", Sink{Log: io.Discard}).take(line); (err == nil) != good {
			t.Errorf("%q: %v", line, err)
		}
	}
}

// conn is a connection whose Run gives one answer after the other.
type conn struct {
	answers []answered
	scripts []string
	reopens []error
	opened  int
}

type answered struct {
	output string
	err    error
}

func (c *conn) Run(_ context.Context, s remote.Script) error {
	c.scripts = append(c.scripts, s.Text)
	a := c.answers[len(c.scripts)-1]
	for in := []byte(a.output); len(in) > 0; {
		n := min(7, len(in))
		if _, err := s.Output.Write(in[:n]); err != nil {
			return err
		}
		in = in[n:]
	}
	return a.err
}

func (c *conn) Reopen(context.Context) error {
	c.opened++
	if c.opened > len(c.reopens) {
		return nil
	}
	return c.reopens[c.opened-1]
}

var lostConnection = &remote.Error{Kind: remote.Lost, Doing: "switching", Words: "gone"}

const observation = "observation follows\nuid 0\nboot-id b\nrunning /nix/store/new\nobserved yes\n"

func TestSuperviseGoesOnWhereTheLogStopped(t *testing.T) {
	c := &conn{answers: []answered{
		{"", lostConnection},
		{"unit u\nlog 10\nfirst\nlin", lostConnection},
		{"unit u\nlog 6\ne\nlast", lostConnection},
		{"ended yes\nservice-result success\nexit-code exited\nexit-status 0\ntries 1\n" + observation, nil},
	}, reopens: []error{errors.New("refused"), nil, nil}}
	var log bytes.Buffer
	got, err := Supervise(context.Background(), c, Run{ID: "x", Action: Test, Toplevel: "/nix/store/new", Window: time.Minute}, Sink{Log: &log})
	if err != nil {
		t.Fatal(err)
	}
	if log.String() != "first\nline\nlast" {
		t.Errorf("the log came as %q", log.String())
	}
	if got.Reconnects != 3 || !got.Seen || !got.Switch.Ended || got.Switch.ExitStatus != "0" {
		t.Errorf("outcome %+v", got)
	}
	for i, offset := range []string{"0", "0", "9", "15"} {
		if again := strings.Contains(c.scripts[i], "\nagain='1'\n"); again != (i == 1) {
			t.Errorf("call %d waits for an earlier session to start the switch: %v", i, again)
		}
		// Once the run was seen on the host, nothing starts it anew, whatever has become of its record.
		if starts := strings.Contains(c.scripts[i], "\nwrite_run() {"); starts != (i < 2) {
			t.Errorf("call %d can start the switch: %v", i, starts)
		}
		if !strings.Contains(c.scripts[i], "\noffset='"+offset+"'\n") {
			t.Errorf("call %d does not follow from byte %s", i, offset)
		}
	}
}

func TestSuperviseNeverGuesses(t *testing.T) {
	for name, c := range map[string]*conn{
		"lost and not found again":  {answers: []answered{{"unit u\nended yes\nexit-code exited\nexit-status 0\n", lostConnection}}, reopens: make([]error, 0)},
		"an answer without its end": {answers: []answered{{"unit u\nended yes\nexit-code exited\nexit-status 0\nobservation follows\nuid 0\n", nil}}},
		"foreign words":             {answers: []answered{{"unit u\nhello\n" + observation, nil}}},
		"the script failed":         {answers: []answered{{"", &remote.ExitError{Doing: "switching", Status: 1, Words: "no"}}}},
	} {
		if name == "lost and not found again" {
			for range 1000 {
				c.reopens = append(c.reopens, errors.New("refused"))
			}
		}
		got, err := Supervise(context.Background(), c, Run{ID: "x", Action: Test, Toplevel: "/nix/store/new", Window: 10 * time.Millisecond}, Sink{Log: &bytes.Buffer{}})
		if err == nil || got.Seen {
			t.Errorf("%s: outcome %+v, %v; want an error and nothing seen", name, got, err)
		}
		if v := verdict.Activation(verdict.Activated{Wanted: "/nix/store/new", Switch: got.Switch, After: got.Host, Seen: got.Seen}).Verdict; v.Good() {
			t.Errorf("%s: %s", name, v)
		}
	}
}

func TestSuperviseStopsWhenInterrupted(t *testing.T) {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	c := &conn{answers: []answered{{"unit u\n", lostConnection}}}
	if got, err := Supervise(ctx, c, Run{ID: "x", Action: Test, Window: time.Minute}, Sink{Log: &bytes.Buffer{}}); err == nil || c.opened != 0 {
		t.Errorf("an interrupted run connected again %d times: %+v, %v", c.opened, got, err)
	}
}

// An empty record doesn't prove that a run has ended.
func TestEmptyResultIsNone(t *testing.T) {
	c := &conn{answers: []answered{{"unit u\nended yes\n" + observation, nil}}}
	got, err := Supervise(context.Background(), c, Run{ID: "x", Action: Test, Toplevel: "/nix/store/new"}, Sink{Log: &bytes.Buffer{}})
	if err != nil || got.Switch.Ended || !got.Switch.Gone {
		t.Errorf("outcome %+v, %v", got, err)
	}
}

// We give up a host that ends every session at once in time, and don't flood it with logins.
func TestSuperviseEndsWithItsWindow(t *testing.T) {
	c := &conn{}
	for range 50 {
		c.answers = append(c.answers, answered{"", lostConnection})
	}
	_, err := Supervise(context.Background(), c, Run{ID: "x", Action: Test, Window: 1500 * time.Millisecond}, Sink{Log: &bytes.Buffer{}})
	if err == nil || len(c.scripts) > 5 {
		t.Errorf("%d sessions, error %v", len(c.scripts), err)
	}
}

// Once a run is on the host, an elevation that fails for a moment doesn't end the wait for it.
func TestSuperviseGetsOverHiccups(t *testing.T) {
	refused := &remote.Error{Kind: remote.ElevationRefused, Doing: "switching", Words: "sudo: not found"}
	c := &conn{answers: []answered{{"unit u\n", lostConnection}, {"", refused},
		{"ended yes\nservice-result success\nexit-code exited\nexit-status 0\n" + observation, nil}}}
	got, err := Supervise(context.Background(), c, Run{ID: "x", Action: Test, Window: time.Minute}, Sink{Log: &bytes.Buffer{}})
	if err != nil || !got.Seen {
		t.Errorf("outcome %+v, %v", got, err)
	}
	spent := &conn{answers: []answered{{"unit u\n", lostConnection}, {"", &remote.Error{Kind: remote.ElevationRefused, Final: true}}}}
	if _, err := Supervise(context.Background(), spent, Run{ID: "x", Action: Test, Window: time.Minute}, Sink{Log: &bytes.Buffer{}}); err == nil || spent.opened != 1 {
		t.Errorf("%d new connections for a rejected password (%v)", spent.opened, err)
	}
	first := &conn{answers: []answered{{"", refused}}}
	if _, err := Supervise(context.Background(), first, Run{ID: "x", Action: Test, Window: time.Minute}, Sink{Log: &bytes.Buffer{}}); err == nil || first.opened > 0 {
		t.Errorf("an elevation that was refused from the start was tried %d times again (%v)", first.opened, err)
	}
}

// logins are fresh logins that fail until one of them succeeds.
type logins struct {
	refused int
	hangs   time.Duration
	answer  string
	tried   int
}

func (l *logins) RunAfterLogin(ctx context.Context, s remote.Script) error {
	l.tried++
	select {
	case <-time.After(l.hangs):
	case <-ctx.Done():
		return &remote.Error{Kind: remote.Lost, Doing: s.Doing, Cause: context.Cause(ctx)}
	}
	if l.tried <= l.refused {
		return &remote.Error{Kind: remote.Unreachable, Doing: s.Doing, Words: "Connection timed out"}
	}
	_, err := s.Output.Write([]byte(l.answer + "\n"))
	return err
}

// We try fresh logins only as long as one can keep the host from going back.
func TestConfirm(t *testing.T) {
	plain := Run{ID: "x", Action: Test}
	waits := Run{ID: "x", Action: Test, Old: "/nix/store/old", Confirm: time.Minute}
	for _, tt := range []struct {
		name   string
		run    Run
		logins logins
		want   Answer
		tries  int
		took   time.Duration
		err    string
	}{
		{"at once", plain, logins{answer: "confirmed"}, Confirmed, 1, 0, ""},
		{"at the second try", plain, logins{answer: "confirmed", refused: 1}, Confirmed, 2, 2 * time.Second, ""},
		{"twice in vain", plain, logins{refused: 9, hangs: 15 * time.Second}, "", 2, 32 * time.Second, "Connection timed out"},
		{"at the third try, while the host waits", waits, logins{answer: "confirmed", refused: 2, hangs: 15 * time.Second}, Confirmed, 3, 49 * time.Second, ""},
		{"an answer with other words in it", plain, logins{answer: "hello\nback"}, "", 2, 2 * time.Second, `its answer: "hello\nback"`},
		{"no input", plain, logins{answer: "unheard"}, "", 2, 2 * time.Second, "no standard input"},
		{"too late", waits, logins{answer: "back", refused: 1}, GoesBack, 2, 2 * time.Second, ""},
		{"in vain, while the host waits", waits, logins{refused: 99, hangs: 15 * time.Second}, "", 4, time.Minute, "Connection timed out"},
		{"one login that hangs", waits, logins{refused: 99, hangs: time.Hour}, "", 1, time.Minute, "succeeded within 1m0s"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				began := time.Now()
				got, err := Confirm(t.Context(), &tt.logins, tt.run)
				took := time.Since(began)
				if got != tt.want || tt.logins.tried != tt.tries || took != tt.took || (err == nil) != (tt.err == "") || err != nil && !strings.Contains(err.Error(), tt.err) {
					t.Errorf("Confirm = %q, %v after %d tries in %v; want %q, %q after %d in %v", got, err, tt.logins.tried, took, tt.want, tt.err, tt.tries, tt.took)
				}
			})
		})
	}
}

// We wait for another deploy's switch as long as for its lock, but not so long that a host goes back
// by itself before the fresh login.
func TestOthersAreWaitedForInTime(t *testing.T) {
	r := Run{ID: "x", Action: Test, Attempts: 3, Interval: 20 * time.Second}
	waits := r
	waits.Old, waits.Confirm = "/nix/store/old", 30*time.Second
	for want, r := range map[string]Run{"patience='60'\n": r, "patience='15'\n": waits} {
		if text := followScript(r, 0); !strings.Contains(text, want) {
			t.Errorf("no %q in\n%s", want, text)
		}
	}
}

// A login that reaches another machine neither proves that one can log in to the host, nor keeps
// the host from going back.
func TestAnotherMachineConfirmsNothing(t *testing.T) {
	stays := Run{ID: "x", Action: Test, BootID: "another"}
	waits := stays
	waits.Old, waits.Confirm = "/nix/store/old", time.Minute
	for _, r := range []Run{stays, waits} {
		out, err := exec.Command("sh", "-c", guard.ConfirmScript(r.ID, r.BootID, r.Lock)).CombinedOutput()
		if err == nil || !strings.Contains(string(out), "reached another machine") {
			t.Errorf("confirm %v: %v, %q", r.Confirm, err, out)
		}
	}
}
