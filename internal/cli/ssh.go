package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/term"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// exitNoLogin is ssh's exit code for a failed connection. Any other may be the shell's own.
const exitNoLogin = 255

func newSSH(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Shell}
	cmd := &cobra.Command{
		Use:   "ssh [FLAKE] NODE [flags] [-- COMMAND]",
		Short: "Open a shell on a node's host",
		Long: `Opens an interactive shell on a node's host. It connects the way a deploy does, with the
node's user, key, ssh options, jump hosts and pinned host key. The login never prompts,
so a key with a passphrase must be in your ssh agent.

With a command after --, it runs that instead. As with ssh, the login shell interprets
the command, and it gets your terminal and standard input. To run a command on several
nodes, use exec.

The exit code is that of the shell or command, or 255 if the login fails.`,
		Example: `  deploy-ssh ssh web
  deploy-ssh ssh web -- htop`,
		Args: refAndOneNode,
		RunE: func(cmd *cobra.Command, args []string) error {
			_, command := atDash(cmd, args)
			f.takeArguments(cmd, args)
			return f.shell(cmd.Context(), p, strings.Join(command, " "))
		},
	}
	flags := cmd.Flags()
	f.add(flags, "")
	f.addLogin()
	traceVar(flags, traceMeaning)
	f.addNixArg()
	for _, name := range []string{"json", "all", "exclude", "on", "skip-offline", "sudo", "elevate", "local", "ask-password", "password-file", "password-fd"} {
		flags.Lookup(name).Hidden = true
	}
	return cmd
}

// refAndOneNode accepts an optional flake reference, one node and, after `--`, a command.
func refAndOneNode(cmd *cobra.Command, args []string) error {
	a := argumentsOf(cmd, args)
	_, inRef := flake.NodeInRef(a.ref)
	switch {
	case len(a.words) > 1:
		return usageError{fmt.Errorf("ssh takes one node; a command goes after --, as in: deploy-ssh ssh %s -- %s", shell.Line(a.words[0]), shell.Line(a.words[1:]...))}
	case len(a.words) == 0 && inRef == "" && !cmd.Flags().Changed("on"):
		return usageError{errors.New("name the node to log in to, as in: deploy-ssh ssh web")}
	case cmd.Flags().Changed("json"):
		return usageError{errors.New("ssh has no JSON output; use exec --json")}
	case cmd.Flags().Changed("sudo"), cmd.Flags().Changed("elevate"):
		return usageError{errors.New("ssh opens the login user's shell; run sudo there, or use exec --root")}
	}
	return refAndNodes(cmd, args)
}

// shell enters the host as exec does, so that the same checks protect against the wrong machine, and then hands over the terminal.
func (f *mapFlags) shell(ctx context.Context, p Process, command string) error {
	return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
		if len(run.Nodes) != 1 {
			return usageError{fmt.Errorf("ssh takes one node, but %d are selected: %s", len(run.Nodes), report.Some(nodemap.Names(run.Nodes)))}
		}
		p.display.end()
		out.silence()
		e := run.Exec(ctx, deploy.Command{Parallel: 1, Attach: func(ctx context.Context, s *session.Session) (int, error) {
			for _, warning := range s.Warnings() {
				say(p.Stderr, "warning: %s", warning)
			}
			return attach(ctx, p, s, command)
		}})[0]
		switch {
		case ctx.Err() != nil:
			return ctx.Err()
		case e.Status != nil:
			return out.exit(*e.Status)
		}
		say(p.Stderr, "no shell on %s (%s): %s", e.Node, e.Verdict, p.redactor.Text(e.Reason.Whole()))
		for _, note := range e.Notes {
			say(p.Stderr, "note: %s", p.redactor.Text(note))
		}
		return exitCode(exitNoLogin)
	})
}

// silence drops the rest of a run's records, so that the terminal belongs to the shell.
func (o *output) silence() {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.handler = report.NewJSON(io.Discard, true)
}

// attach runs a shell on the session's host with this process's standard streams, and returns its exit code.
func attach(ctx context.Context, p Process, s *session.Session, command string) (int, error) {
	p = p.direct()
	terminal := isTTY(p.Stdin) && isTTY(p.Stdout)
	if terminal && !s.Here() && refusesTerminal(ctx, p, s) {
		say(p.Stderr, "warning: the host gives this key no terminal, so editors and pagers won't work, and Ctrl-C ends the session\n"+
			"  to allow one, set deploy-ssh.target.restrict = false in its NixOS configuration, or add the option pty to the key")
		terminal, command = false, cmp.Or(command, "sh -i") // without -i a shell would show no prompt
	}
	name, args := "ssh", s.AttachArgs(command, terminal)
	if s.Here() {
		name, args = cmp.Or(p.getenv("SHELL"), "sh"), nil
		if command != "" {
			args = []string{"-c", command}
		}
	}
	path, err := p.local().Find(name)
	if err != nil {
		return 0, err
	}
	// Unlike our other children, this one stays in our process group, because it needs the terminal.
	cmd := exec.CommandContext(ctx, path, args...) // #nosec G204 -- ssh, or the user's own shell
	cmd.Env, cmd.Dir = p.Env, p.Dir
	cmd.Stdin, cmd.Stdout, cmd.Stderr = p.Stdin, p.Stdout, p.Stderr
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGHUP) }
	cmd.WaitDelay = child.Grace
	if err := cmd.Run(); cmd.ProcessState == nil {
		return 0, err
	}
	if code := cmd.ProcessState.ExitCode(); code >= 0 {
		return code, nil
	}
	return exitNoLogin, nil // a signal has ended it
}

// refusesTerminal reports whether the host's sshd denies this login a terminal, as it does for a key with the option restrict.
func refusesTerminal(ctx context.Context, p Process, s *session.Session) bool {
	ctx, cancel := context.WithTimeout(ctx, terminalCheckLimit)
	defer cancel()
	// The second -t asks for a terminal although this ssh has none.
	result, err := p.local().Run(ctx, child.Command{Name: "ssh", Args: append([]string{"-t"}, s.AttachArgs("true", true)...)})
	said := string(result.Stderr)
	if err != nil {
		said += err.Error()
	}
	return strings.Contains(said, "PTY allocation request failed")
}

// terminalCheckLimit is short, because without an answer the shell opens anyway.
const terminalCheckLimit = 10 * time.Second

func isTTY(stream any) bool {
	file, ok := stream.(*os.File)
	return ok && term.IsTerminal(int(file.Fd()))
}
