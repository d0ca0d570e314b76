// Package cli has the verbs and flags of the program. It alone decides about hints and exit
// codes; the packages below return values and errors.
//
// Each verb has a file of its name, and [verbs] declares them all. The flags that verbs share
// are in flags.go. For a verb on the nodes of a map, request.go turns them into the request for package
// pipeline, which does the work, and pipeline.go calls it. output.go starts the run's records and ends them with a summary and the exit code.
package cli

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/ssh"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Process is the program's environment.
type Process struct {
	// Args are the arguments after the program's name.
	Args []string
	// Env are the environment variables, as from [os.Environ].
	Env []string
	// Dir is the working directory; empty means the process's own.
	Dir string
	// Stdin is read only if a flag asks for it; nil is empty.
	Stdin io.Reader
	// Stdout is for results, Stderr for everything else.
	Stdout, Stderr io.Writer

	// redactor and display are set by [Run].
	display  display
	redactor *pipeline.Redactor
}

func (p Process) deployer() pipeline.Deployer { return pipeline.Deployer{Env: p.Env, Dir: p.Dir} }

func (p Process) getenv(name string) string { return p.deployer().Getenv(name) }

func (p Process) local() child.Local { return p.deployer().Local() }

func (p Process) path(name string) string { return p.deployer().Path(name) }

// Run runs the program and returns its exit code. The end of ctx interrupts the run: its
// remote commands stop, but a switch that has begun continues.
func Run(ctx context.Context, p Process) int {
	p.redactor = &pipeline.Redactor{}
	p.redactor.Add(vault.KeysIn(p.Env), nil)
	p = p.withDisplay(ctx)
	root := newRoot(p)
	root.SetOut(p.Stdout)
	root.SetErr(p.Stderr)
	line := joinOptions(p.Args)
	cmd, _, _ := root.Find(line) // executing it reports the same error
	err := cmp.Or(strayPassword(cmd, p), flagOrFile(cmd, p))
	if err == nil {
		root.SetArgs(line)
		cmd, err = root.ExecuteContextC(ctx)
	}
	p.display.end()
	var coded exitCode
	switch {
	case err == nil:
		return verdict.ExitGood
	case errors.As(err, &coded):
		return int(coded)
	case ctx.Err() != nil:
		say(p.Stderr, "interrupted")
		return verdict.ExitInterrupted
	}
	err = withPlanFileHint(p, cmd, withTranslation(ctx, p, cmd, err))
	text := p.redactor.Text(err.Error())
	if !errors.As(err, new(*trust.Refusal)) { // it quotes the map's commands, and suggests none
		text = keepDistrust(p, cmd, text)
	}
	say(p.Stderr, "%s", text)
	p.display.ci.Annotate("deploy-ssh", message.Of(text))
	if errors.As(err, new(*flake.MapError)) && errors.As(err, new(*child.Error)) && distrust(p, cmd.Flags()) != "" {
		say(p.Stderr, "the flake controls the text of this error, so don't run any command that it suggests")
	}
	all := hints(cmd, err)
	if next, ok := errors.AsType[nextStep](err); ok {
		all = append(all, next.hint)
	}
	for _, hint := range all {
		say(p.Stderr, "hint: %s", keepDistrust(p, cmd, hint))
	}
	return verdict.ExitUsage
}

// joinOptions makes one argument of Nix's --option NAME VALUE and --override-input INPUT FLAKE, and of journalctl's -b -1,
// which people are used to.
func joinOptions(args []string) []string {
	args = joinGroups(args)
	out := []string{} // for nil, cobra would read os.Args
	for i := 0; i < len(args); i++ {
		if args[i] == "--" {
			return append(out, args[i:]...)
		}
		if (args[i] == "--option" || args[i] == "--override-input") && i+2 < len(args) && !strings.Contains(args[i+1], "=") {
			out = append(out, args[i]+"="+args[i+1]+"="+args[i+2])
			i += 2
			continue
		}
		if bootFlag.MatchString(args[i]) && i+1 < len(args) && bootOffset.MatchString(args[i+1]) {
			out = append(out, args[i]+"="+args[i+1])
			i++
			continue
		}
		out = append(out, bootWithOffset.ReplaceAllString(args[i], "$1=$2"))
	}
	return out
}

// journalctl's --boot may have no value, so pflag accepts one only after an equals sign. -b may follow other letters, as in -xb-1.
var (
	bootFlag       = regexp.MustCompile(`^(--boot|-[xefk]*b)$`)
	bootOffset     = regexp.MustCompile(`^([-+][0-9]+|0|[0-9a-f]{32})$`)
	bootWithOffset = regexp.MustCompile(`^(-[xefk]*b)([-+]?[0-9]+)$`)
)

// Abandon removes the private files and the live view of this process's runs. Call it before the program exits
// without waiting for [Run].
func Abandon() {
	ssh.Abandon()
	abandonScreen()
}

// exitCode is an error that ends the program without a message.
type exitCode int

func (e exitCode) Error() string { return fmt.Sprintf("exit code %d", int(e)) }

func newRoot(p Process) *cobra.Command {
	flags := &applyFlags{}
	apply := applyWith(p, flags)
	root := &cobra.Command{
		Use:   "deploy-ssh [FLAKE [flags] [-- NIX ARGS]]",
		Short: "Update NixOS hosts over SSH",
		Long: `deploy-ssh builds NixOS systems from a flake, deploys them over SSH, and reports what
each host actually runs afterwards.

It uses the flake in the current folder unless you give a path or URL. The hosts come
from the flake's node map (the output "nodes", or FLAKE#NODES), from a colmena or
deploy-rs configuration, or else from nixosConfigurations. For clan, pass .#clan.

A node map can run commands on this machine, even for plan and status. To review a
flake that you don't trust, add --untrusted.`,
		Example: `  deploy-ssh list              list the nodes
  deploy-ssh plan web          show what a deploy of web would change
  deploy-ssh apply web         deploy web
  deploy-ssh apply             deploy all nodes, one after the other
  deploy-ssh status @eu        check the hosts with the tag eu
  deploy-ssh rollback web      roll web back to its last good system`,
		Args: withoutVerb,
		RunE: func(cmd *cobra.Command, args []string) error {
			if asksForOverview(cmd, args) {
				return overview(cmd.Context(), p, "", flags.nix)
			}
			flags.withoutVerb = !cmd.Flags().Changed("plan")
			err := apply.RunE(cmd, args)
			if errors.As(err, new(needsVerb)) && len(args) == 1 && onlyNixFlags(cmd.Flags()) {
				return overview(cmd.Context(), p, args[0], flags.nix)
			}
			return err
		},
		PersistentPreRunE: func(cmd *cobra.Command, args []string) error { return checkTrust(p, cmd, args) },
		Version:           fullVersion(),
		SilenceErrors:     true,
		SilenceUsage:      true,
	}
	root.Flags().AddFlagSet(apply.Flags())
	root.SetVersionTemplate("deploy-ssh {{.Version}}\n")
	root.SetHelpFunc(help)
	root.SetUsageTemplate(usageTemplate(root.UsageTemplate(), widthOfHelp(p.Stdout)))
	root.SetFlagErrorFunc(flagError)
	addVerbs(root, p)
	line := joinOptions(p.Args)
	for _, cmd := range append([]*cobra.Command{root}, root.Commands()...) {
		addAliases(cmd)
		addDeployRSFlags(cmd)
		checkWords(cmd, line)
		addCompletions(cmd, p)
	}
	return root
}

// Root returns the program's commands, for man pages and the reference. Don't run them.
func Root() *cobra.Command {
	return newRoot(Process{Stdout: io.Discard, Stderr: io.Discard})
}

// Parse checks a command line in a document: its verb, its flags and their values, and the
// form of its arguments. It runs nothing, so it misses flags that contradict one another.
func Parse(args []string) error {
	_, err := parse(args)
	return err
}

// parse is [Parse], and returns the command with its flags set.
func parse(args []string) (*cobra.Command, error) {
	root := newRoot(Process{Args: args, Stdout: io.Discard, Stderr: io.Discard})
	cmd, rest, err := root.Find(joinOptions(args))
	if err != nil {
		return cmd, err
	}
	cmd.InitDefaultHelpFlag()
	if err := cmd.ParseFlags(rest); err != nil {
		return cmd, flagError(cmd, err)
	}
	if help, err := cmd.Flags().GetBool("help"); err == nil && help {
		return cmd, nil
	}
	return cmd, cmd.ValidateArgs(cmd.Flags().Args())
}
