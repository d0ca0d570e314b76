package cli

import (
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"os/exec"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/vault"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// usageError is a mistake on the command line.
type usageError struct{ cause error }

func (e usageError) Error() string { return e.cause.Error() }

func (e usageError) Unwrap() error { return e.cause }

// hints returns what to try after an error of a command.
func hints(cmd *cobra.Command, err error) []string {
	var unusable *flake.MapError
	var program *child.Error
	var refusal *trust.Refusal
	switch {
	case errors.As(err, &refusal):
		return refusalHints(refusal)
	case errors.As(err, new(usageError)), errors.As(err, new(pipeline.UsageError)):
		if errors.As(err, new(nextStep)) || strings.Contains(err.Error(), "\n  ") { // it has a remedy, which must come last
			return nil
		}
		return []string{helpOf(cmd, err) + " explains the command"}
	case errors.Is(err, flake.ErrNoNodes):
		return []string{"if the node map is in another output, name it, as in .#fleet"}
	case errors.As(err, &unusable) && strings.Contains(err.Error(), "does not provide attribute"):
		flake, name, _ := strings.Cut(unusable.Ref, "#")
		if name == nodemap.Attribute {
			return []string{"leave out #" + name + " to use the flake's " + nodemap.Configurations}
		}
		if name == "" || cmd.Flags().Lookup("on") == nil {
			return nil
		}
		words := []string{flake, "--on", name}
		if cmp.Or(flake, nodemap.DefaultFlake) == nodemap.DefaultFlake {
			words = words[1:]
		}
		line := verbPath(cmd) + " " + shell.Line(words...)
		if cmd.Flags().NFlag() > 0 { // without them, such as --goal build, the command would do more
			line += " …"
		}
		return []string{"the word after # names a node map; to select a node, write\n  " + line}
	case errors.As(err, &unusable) && flake.LacksAttribute(err, unusable.Ref):
		return []string{"with --file, the first argument is the attribute that has a NixOS configuration or a node map. " +
			"It defaults to " + nodemap.Attribute + ", and the names of nodes come after it"}
	case errors.As(err, new(*vault.Error)) && cmd.Flags().Lookup("no-secrets") != nil:
		if given, _ := cmd.Flags().GetBool("no-secrets"); given {
			return []string{"--no-secrets doesn't cover the secrets of steps and passwords; apply and rollback leave steps out with --no-steps"}
		}
		return []string{"--no-secrets leaves the hosts' current secrets in place"}
	case diagnosis.Builders(verdict.EvalFailed, err.Error()).Kind == cause.ForeignImport:
		return []string{"evaluating this needs a build for " + diagnosis.ForeignPlatform(err.Error()) + " (import from derivation). " +
			"Evaluation always runs on this machine, so give Nix a builder for that platform"}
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
	value := cmp.Or(e.GetValue(), `""`)
	flag, why := e.GetFlag(), e.InvalidValueError.Unwrap()
	_, hasThirdValue := flag.Value.(autoRollback)
	switch {
	case flag.Value.Type() == "bool" && !hasThirdValue:
		return fmt.Sprintf("--%s=%s: write --%[1]s to turn it on, or --%[1]s=false to turn it off", flag.Name, value)
	case flag.NoOptDefVal != "": // after a space, its value would be taken for a node
		return fmt.Sprintf("--%s=%s: %v", flag.Name, value, why)
	case errors.As(why, new(*csv.ParseError)):
		why = errors.New("write names separated by commas, without quotes")
	}
	return fmt.Sprintf("--%s %s: %v", flag.Name, value, why)
}
