// Package elevate makes the sessions of a login user those of root, by sudo, doas, su or run0, with or without
// passwords. What runs in a session knows nothing of it.
package elevate

import (
	"context"
	_ "embed"
	"io"
	"slices"
	"sync/atomic"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/remote"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

//go:embed stage.sh
var stageScript string

const (
	// systemPath has the setuid programs of NixOS first.
	systemPath = "/run/wrappers/bin:/run/current-system/sw/bin:/usr/bin:/bin:/usr/sbin:/sbin"
	// answerLimit is how long a program may take to accept a password. A logind that hangs takes 25 s.
	answerLimit = 30 * time.Second
	// leaveLimit is how long a host may take to end a program that gets no further input.
	leaveLimit = 2 * time.Second
)

// Elevator is how one node's login user becomes root. Keep it for the whole run: it remembers which passwords the
// host has rejected. Several goroutines may use it.
type Elevator struct {
	// ForwardsAgent says that sessions have the operator's SSH agent. Set it before the first one.
	ForwardsAgent bool

	stages nodemap.Elevation
	login  string
	// passwords has one for each stage, which may be empty.
	passwords []*password
	redactor  redact.Redactor
	// machine is the id that the first session has shown. Two machines can share an address and a host key.
	machine atomic.Pointer[string]
	// Tests change these.
	path  string
	limit time.Duration
}

var _ remote.Elevator = (*Elevator)(nil)

// New returns the elevator for at least one stage. passwords are those of the stages; it may be nil. None of them has a
// control character.
func New(stages nodemap.Elevation, login string, passwords []vault.Password) *Elevator {
	e := &Elevator{stages: stages, login: login, path: systemPath, limit: answerLimit}
	all := make([]vault.Password, len(stages))
	copy(all, passwords)
	var texts []redact.Secret
	for _, given := range all {
		e.passwords, texts = append(e.passwords, newPassword(given)), append(texts, given.Text)
	}
	e.redactor = redact.NewRedactor(texts...)
	return e
}

// HasPassword implements [remote.Elevator].
func (e *Elevator) HasPassword() bool { return slices.ContainsFunc(e.passwords, (*password).usable) }

// RetryPasswords implements [remote.Elevator].
func (e *Elevator) RetryPasswords(restored func() bool) bool {
	if !slices.ContainsFunc(e.passwords, (*password).mayRetry) || !restored() {
		return false
	}
	for _, p := range e.passwords {
		p.retry()
	}
	return true
}

// Renamed implements [remote.Elevator].
func (e *Elevator) Renamed(was, now string) {
	if first := e.machine.Load(); first != nil && *first == was {
		e.machine.Store(&now)
	}
}

// command puts all stages around a command.
func (e *Elevator) command(mark, command string) string {
	for i, stage := range slices.Backward(e.stages) {
		mayAsk := e.passwords[i].usable() || e.triesAgent(i)
		if stage.Program == nodemap.Su || stage.Program == nodemap.Doas && mayAsk {
			// A command that asked something on the stage's terminal would wait for ever. The program's PATH may be one
			// with folders that are empty on NixOS.
			command = "PATH=" + shell.Quote(e.path) + ":$PATH; exec setsid -w /bin/sh" + shell.Argument(command)
		}
		command = "exec /bin/sh" + shell.Argument(e.script(i, mark, command))
	}
	return command
}

// triesAgent reports whether a stage has no password, but lets its program ask PAM anyway. With -n, sudo and doas would give up
// before pam_ssh_agent_auth or pam_rssh has its turn.
func (e *Elevator) triesAgent(stage int) bool {
	program := e.stages[stage].Program
	return e.ForwardsAgent && e.passwords[stage].Text.IsZero() && (program == nodemap.Sudo || program == nodemap.Doas)
}

func (e *Elevator) script(stage int, mark, next string) string {
	supply := e.passwords[stage].supply()
	if e.triesAgent(stage) {
		supply = "agent"
	}
	return shell.Assign(shell.Vars{
		"program": e.stages[stage].Program, "user": e.stages[stage].Target(), "supply": supply,
		"mark": mark, "next": next, "path": e.path, "decode": shell.Decode,
	}) + shell.WithoutComments(stageScript)
}

// Session implements [remote.Elevator]. The session's input follows only when root's shell runs, so no program
// can take it for a password.
func (e *Elevator) Session(ctx context.Context, c remote.Connection, s remote.Session) (status int, err error) {
	var work conc.WaitGroup
	defer work.Wait()
	defer s.Stdin.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	mark := remote.NewMarker()
	in, input := io.Pipe()
	d := &dialogue{Elevator: e, mark: mark, input: input, heard: newTranscript(mark, len(e.stages), s.Stdout, s.Stderr), ended: make(chan struct{})}
	work.Go(func() {
		defer close(d.ended)
		status, err = c.Session(ctx, remote.Session{Command: e.command(mark, s.Command), Stdin: in, Stdout: &d.heard.out, Stderr: &d.heard.err})
	})
	how := d.lead()
	if how == elevated {
		work.Go(func() {
			_, _ = io.Copy(input, s.Stdin) // the answer shows what did not arrive
			_ = input.Close()
		})
		<-d.ended
		return status, err
	}

	_ = input.Close()
	defer time.AfterFunc(leaveLimit, cancel).Stop()
	<-d.ended
	if how == exited && !d.begun && err == nil && status == 1 && c.Alive() && len(d.heard.out.said) == 0 {
		how = barred
	}
	if how == exited && (!d.begun || err != nil || status == remote.NoStatus || !c.Alive()) {
		// The login or the connection has failed, not a program of the elevation.
		d.settle(unseen, e.refusal(d.stage, cutOff, status, ""))
		d.heard.flush()
		return status, err
	}
	return status, d.refused(how, status)
}
