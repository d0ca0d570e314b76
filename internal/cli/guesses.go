package cli

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

const (
	byTag      = "select the nodes with a tag as @TAG, as in --on @eu"
	onlyAsking = "this command never asks for confirmation"
)

// guessedFlags answers flags that people try because many programs have them.
var guessedFlags = map[string]string{
	"yes": onlyAsking, "y": onlyAsking, "tag": byTag, "tags": byTag,
	"patches":  "use --delta always, auto or never",
	"no-link":  "leave it out: only --keep-result makes links",
	"no-pager": "leave it out: deploy-ssh starts no pager",
	"doas":     "use --elevate doas", "run0": "use --elevate run0",
	"ask": "only deploys and rollbacks ask for confirmation; for a password, use --ask-password",
}

// flagError explains an error about flags. For an unknown flag it names the nearest one, or
// ours for one of another tool.
func flagError(cmd *cobra.Command, err error) error {
	if invalid, ok := errors.AsType[*pflag.InvalidValueError](err); ok {
		if ownFlag(invalid.GetFlag()).Name == "ask-password" {
			return errAskValue
		}
		return usageError{invalidValue{invalid}}
	}
	var unknown *pflag.NotExistError
	if !errors.As(err, &unknown) {
		return usageError{err}
	}
	if row, theirs := peers.Find(peers.Verb, cmd.Flags().Arg(0)); theirs && !cmd.HasParent() && !strings.HasPrefix(row.Ours, "deploy-ssh") {
		return usageError{unknownVerb(cmd.Flags().Arg(0), row)}
	}
	name := unknown.GetSpecifiedName()
	// OpenTofu's flags have one dash, as in -out=FILE.
	if long, _, _ := strings.Cut(unknown.GetSpecifiedShortnames(), "="); cmd.Flags().Lookup(long) != nil {
		return usageError{fmt.Errorf("%w; write --%s, with two dashes", err, long)}
	}
	isDryRun := name == "dry-run" || name == "dry" || name == "n"
	switch verb := cmd.Name(); {
	case isDryRun && verb == "rollback", name == "rollback" && verb == "plan":
		return usageError{fmt.Errorf("%w; deploy-ssh rollback --ask shows the plan of a rollback, and changes nothing unless you agree", err)}
	case isDryRun && cmd.Flags().Lookup("dry-run") != nil:
		return usageError{fmt.Errorf("%w; use --dry-run", err)}
	case name == "n" && cmd.HasParent() && cmd.GroupID != deployGroup: // for these verbs it is not nh's flag
		return usageError{err}
	}
	if answer, ok := guessedFlags[name]; ok {
		return usageError{fmt.Errorf("%w; %s", err, answer)}
	}
	if unknown.GetSpecifiedShortnames() != "" {
		if rows := peers.Short(name); len(rows) == 1 && rows[0].IsCommand() {
			return usageError{foreignWord{fmt.Errorf("%w, which is --%s in %s", err, rows[0].Theirs, rows[0].Names()), rows[0]}}
		}
		if cmd.Name() == "logs" {
			return usageError{fmt.Errorf("%w; for journalctl's other flags, use:\n  deploy-ssh exec NODE --root -- journalctl FLAGS", err)}
		}
		for _, row := range peers.Short(name) {
			err = fmt.Errorf("%w\nfor --%s of %s: %s", err, row.Theirs, row.Names(), row.Remedy())
		}
		return usageError{err}
	}
	if row, theirs := peers.Find(peers.Flag, name); theirs && !strings.HasPrefix(row.Ours, "--"+name) {
		return usageError{foreignWord{fmt.Errorf("%w, as in %s", err, row.Names()), row}}
	}
	if name == "password" && cmd.Flags().Lookup("ask-password") != nil {
		return usageError{fmt.Errorf("%w; other users could see a password on the command line, so use --ask-password or --password-file", err)}
	}
	var names []string
	cmd.Flags().VisitAll(func(f *pflag.Flag) { names = append(names, "--"+f.Name) })
	hint := ""
	if near := nearest.Word("--"+name, names); near != "" {
		hint = fmt.Sprintf("; did you mean %q?", "--"+ownFlag(cmd.Flags().Lookup(near[2:])).Name)
	}
	switch {
	case !flake.IsNixFlag("--" + name):
	case cmd.Flags().Lookup("nix-arg") != nil:
		hint += "\n  to pass a flag to Nix, use --nix-arg=" + shell.Line("--"+name) + "; for a Nix setting, use --option NAME VALUE"
	case cmd.Flags().Lookup("option") != nil:
		hint += "\n  flags for Nix go after --"
	}
	return usageError{fmt.Errorf("%w%s", err, hint)}
}

// withPlanFileHint explains the error of a command that has a saved plan as its argument, as in OpenTofu.
func withPlanFileHint(p Process, cmd *cobra.Command, err error) error {
	if cmd.Flags().Lookup("plan") == nil || cmd.Flags().Changed("plan") {
		return err
	}
	word := cmd.Flags().Arg(0)
	if _, readErr := pipeline.ReadPlan(p.deployer(), word, time.Now()); readErr != nil {
		return err
	}
	line := "deploy-ssh apply --plan " + shell.Line(word)
	if len(p.Args) > 2 { // without the others, such as --goal push, the command would do more
		line += " …"
	}
	return nextStep{err, fmt.Sprintf("%q is a saved plan; to deploy it, use:\n  %s", word, line)}
}
