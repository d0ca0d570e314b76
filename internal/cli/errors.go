package cli

import (
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/advice"
)

// usageError is a mistake on the command line.
type usageError struct{ cause error }

func (e usageError) Error() string { return e.cause.Error() }

func (e usageError) Unwrap() error { return e.cause }

// hints returns what to try after an error of a command.
func hints(cmd *cobra.Command, err error) []string {
	var usage usageError
	var unusable *flake.MapError
	var unread *vault.Error
	var program *child.Error
	var refusal *trust.Refusal
	switch {
	case errors.As(err, &refusal):
		return refusalHints(refusal)
	case errors.As(err, &usage), errors.As(err, new(pipeline.UsageError)):
		return []string{helpOf(cmd, err) + " explains the command"}
	case errors.Is(err, flake.ErrNoNodes):
		return []string{"if another attribute has the node map, name it, as in .#fleet"}
	case errors.As(err, &unusable) && strings.Contains(err.Error(), "does not provide attribute"):
		flake, name, _ := strings.Cut(unusable.Ref, "#")
		if name == nodemap.Attribute {
			return []string{"leave out #" + name + " to take the flake's " + nodemap.Configurations}
		}
		if cmd.Flags().Lookup("on") == nil {
			return nil
		}
		words := []string{flake, "--on", name}
		if or(flake, nodemap.DefaultFlake) == nodemap.DefaultFlake {
			words = words[1:]
		}
		line := verbPath(cmd) + " " + shell.Line(words...)
		if cmd.Flags().NFlag() > 0 { // without them, such as --goal build, the command would do more
			line += " …"
		}
		return []string{"the word after # names a node map; to select a node, write\n  " + line}
	case errors.As(err, &unread) && cmd.Flags().Lookup("no-secrets") != nil:
		if given, _ := cmd.Flags().GetBool("no-secrets"); given {
			return []string{"--no-secrets doesn't cover the secrets of steps and passwords; apply and rollback leave steps out with --no-steps"}
		}
		return []string{"--no-secrets leaves the secrets on the hosts as they are"}
	case errors.As(err, &program) && program.Killed():
		return []string{"this machine has probably run out of memory. " + advice.FreeMemory}
	case errors.Is(err, exec.ErrNotFound):
		return []string{"install nix and ssh on this machine, or add them to the PATH"}
	}
	return nil
}

// helpOf returns the command that shows the help to read after a mistake. Without a verb, the
// flags are those of apply, unless a stray word may be the verb.
func helpOf(cmd *cobra.Command, mistake error) string {
	path := cmd.CommandPath()
	if !cmd.HasParent() && (cmd.Flags().NFlag() > 0 && len(argumentsOf(cmd, cmd.Flags().Args()).words) == 0 || errors.As(mistake, new(*pflag.NotExistError)) ||
		errors.As(mistake, new(*pflag.InvalidValueError)) || errors.As(mistake, new(*pflag.ValueRequiredError))) {
		path += " apply"
	}
	return path + " --help"
}

// invalidValue says in our words that a flag can't have a value.
type invalidValue struct{ *pflag.InvalidValueError }

func (e invalidValue) Unwrap() error { return e.InvalidValueError }

func (e invalidValue) Error() string {
	value := e.GetValue()
	if value == "" {
		value = `""`
	}
	return fmt.Sprintf("--%s %s: %v", e.GetFlag().Name, value, e.InvalidValueError.Unwrap())
}

const (
	neverAsks  = "leave it out: deploy-ssh asks only with --ask"
	listsNodes = "deploy-ssh without arguments lists the nodes"
	byTag      = "write --on @TAG"
)

// guessedFlags answers flags that people try because many programs have them.
var guessedFlags = map[string]string{
	"yes": neverAsks, "y": neverAsks, "tag": byTag, "tags": byTag,
	"patches": "write --delta always, auto or never",
	"local":   "write local = true in the node", "skip-unreachable": "write --skip-offline",
	"ask": "only apply and rollback ask first; for a password, write --ask-password",
}

// guessedVerbs does the same for commands.
var guessedVerbs = map[string]string{
	"nodes": listsNodes, "list": listsNodes, "ls": listsNodes,
	"history": "write deploy-ssh generations", "gens": "write deploy-ssh generations",
	"diff": "write deploy-ssh plan", "log": "write deploy-ssh report", "logs": "write deploy-ssh report", "keys": "write deploy-ssh secrets",
	"reboot": "write deploy-ssh apply --on NODE --reboot --force, which also deploys", "gc": "write deploy-ssh exec --on NODE --root -- nix-store --gc",
	"init": "write nix flake init -t SOURCE, with the checkout or git URL of deploy-ssh", "ssh": "write deploy-ssh exec --on NODE -- COMMAND",
}

// flagError explains an error about flags. For an unknown flag it names the nearest one, or
// ours for one of another tool.
func flagError(cmd *cobra.Command, err error) error {
	var invalid *pflag.InvalidValueError
	if errors.As(err, &invalid) {
		if invalid.GetFlag().Name == "ask-password" {
			return errAskValue
		}
		return usageError{invalidValue{invalid}}
	}
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return usageError{err}
	}
	if row, theirs := peers.Find(peers.Verb, cmd.Flags().Arg(0)); theirs && !strings.HasPrefix(row.Ours, "deploy-ssh") {
		return usageError{unexpected(cmd, arguments{words: cmd.Flags().Args()})}
	}
	name := unknown.GetSpecifiedName()
	if answer, ok := guessedFlags[name]; ok {
		return usageError{fmt.Errorf("%w; %s", err, answer)}
	}
	if unknown.GetSpecifiedShortnames() != "" {
		for _, row := range peers.Short(name) {
			err = fmt.Errorf("%w\nfor --%s of %s: %s", err, row.Theirs, row.Names(), row.Remedy())
		}
		return usageError{err}
	}
	if row, theirs := peers.Find(peers.Flag, name); theirs && !strings.HasPrefix(row.Ours, "--"+name) {
		return usageError{fmt.Errorf("%w, as in %s; %s", err, row.Names(), row.Remedy())}
	}
	if name == "password" && cmd.Flags().Lookup("ask-password") != nil {
		return usageError{fmt.Errorf("%w; others could see a password in an argument, so use --ask-password or --password-file", err)}
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	hint := nearest.Hint("--"+name, names)
	if cmd.Flags().Lookup("nix-arg") != nil {
		hint += "\n  a flag of Nix: --nix-arg=" + shell.Line("--"+name) + "; a setting of Nix: --option NAME VALUE"
	} else if cmd.Flags().Lookup("option") != nil {
		hint += "\n  a flag of Nix goes after --; for builds, write --option NAME VALUE"
	}
	return usageError{fmt.Errorf("%w%s", err, hint)}
}
