package cli

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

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
