package cli

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

func newExec(p Process) *cobra.Command {
	f := &mapFlags{verb: pipeline.Exec}
	var c deploy.Command
	cmd := &cobra.Command{
		Use:   "exec [FLAKE] [NODE...] [flags] -- COMMAND [ARG...]",
		Short: "Run a command on several hosts",
		Long: `Runs a command as the login user on each selected host, and prefixes every line of
output with the node's name. Standard output and standard error stay separate. For an
interactive shell, use "deploy-ssh ssh", and for journals "deploy-ssh logs".

Put the program and its arguments after --. No shell interprets them; if you need one,
write -- sh -c 'uptime | cut -c1-9'. The command's standard input is empty. If the run is
interrupted, times out or loses its connection, the host stops the command (SIGTERM,
then SIGKILL after 5 seconds).`,
		Example: `  deploy-ssh exec -- uptime
  deploy-ssh exec web -- df -h /
  deploy-ssh exec @eu -p 20 --root -- systemctl restart nginx`,
		Args: refAndCommand,
		RunE: func(cmd *cobra.Command, args []string) error {
			_, c.Args = atDash(cmd, args)
			f.takeArguments(cmd, args)
			return f.exec(cmd.Context(), p, c)
		},
	}
	flags := cmd.Flags()
	f.add(flags, "print each line of output and each exit status as a JSON line")
	verboseVar(flags, &f.verbose, "also show the commands that exited with 0")
	f.addLogin()
	flags.BoolVar(&c.Root, "root", false, "run the command as root; other login users need --sudo or the node's elevate setting")
	parallelVar(flags, &c.Parallel, "run the command on")
	limitVar(flags, &c.Limit, "timeout", time.Hour, 0, "time limit for the command on each host; 0 for no limit")
	f.addNixArg()
	return cmd
}

// addNixArg adds the flag of the verbs that take a command after `--`.
func (f *mapFlags) addNixArg() {
	f.set.StringArrayVar(&f.source.NixArgs, "nix-arg", nil, "pass `ARGUMENT` to Nix (here, -- introduces the command); may be repeated")
}

// refAndCommand accepts an optional flake reference, nodes and, after `--`, a command.
func refAndCommand(cmd *cobra.Command, args []string) error {
	const how = "put the command to run after --, as in: deploy-ssh exec web -- uptime"
	switch _, command := atDash(cmd, args); {
	case len(command) == 0:
		return usageError{errors.New(how)}
	case command[0] == "" || strings.HasPrefix(command[0], "-"):
		return usageError{fmt.Errorf("%q is not a program; %s", command[0], how)}
	}
	return refAndNodes(cmd, args)
}

func (f *mapFlags) exec(ctx context.Context, p Process, c deploy.Command) error {
	f.login.WithoutRoot = !c.Root
	return f.run(ctx, p, func(run *pipeline.Pipeline, out *output) error {
		all := run.Exec(ctx, c)
		code := summarize(ctx, out, all)
		missing := slices.ContainsFunc(all, func(e report.Exec) bool { return e.Status != nil && *e.Status == 127 })
		if missing && len(c.Args) == 1 && strings.ContainsAny(c.Args[0], " |;&<>$") {
			say(p.Stderr, "hint: %q was treated as the name of a program; to run it in a shell, write -- sh -c '…'", c.Args[0])
		}
		return out.exit(code)
	})
}
