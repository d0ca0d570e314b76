package cli

import (
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// arguments are the words of a command line that are neither its verb nor flags.
type arguments struct {
	// ref leads to the node map; it is empty if the nodes come from the environment.
	ref string
	// named is false if the command line has no reference.
	named bool
	// goal is that of apply, if it is a word.
	goal string
	// words are the others before `--`, such as nodes or facts.
	words []string
	// nix are the arguments for Nix.
	nix []string
}

// atDash splits arguments at `--`.
func atDash(cmd *cobra.Command, args []string) (before, after []string) {
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		return args[:dash], args[dash:]
	}
	return args, nil
}

// argumentsOf sorts the arguments of a verb that reads a node map.
func argumentsOf(cmd *cobra.Command, args []string) arguments {
	own, nix := atDash(cmd, args)
	if given, err := cmd.Flags().GetStringArray("nix-arg"); err == nil {
		nix = given // a command follows --
	}
	goal, own := cutGoal(cmd, own, nix)
	if ref, _ := cmd.Flags().GetString("flake"); ref != "" {
		own = slices.Concat([]string{ref}, own)
	}
	isFlake := isRef
	if cmd.Name() == "logs" {
		isFlake = isRefAmongUnits
	}
	// The reference may follow the nodes. An argument of a fact, such as path=/var, only looks like one.
	if i := slices.IndexFunc(own, isFlake); i > 0 && !noFlake(nix) && !strings.Contains(own[i], "=") {
		own = slices.Concat(own[i:i+1], own[:i], own[i+1:])
	}
	a := sortArguments(own, nix, cmd.Flags().Changed("store-path"), isFlake)
	a.goal = goal
	return a
}

// noFlake reports whether Nix takes the reference as an attribute of a file or an expression.
func noFlake(nix []string) bool {
	return slices.ContainsFunc(nix, func(arg string) bool { return arg == "-f" || arg == "--file" || arg == "--expr" })
}

func sortArguments(own, nix []string, systemsGiven bool, isFlake func(string) bool) arguments {
	a := arguments{ref: nodemap.DefaultFlake, words: own, nix: nix}
	switch {
	case len(own) > 0 && (noFlake(nix) || isFlake(own[0])):
		a.ref, a.named, a.words = own[0], true, own[1:]
	case systemsGiven:
		a.ref = ""
	case noFlake(nix):
		a.ref = nodemap.Attribute
	}
	return a
}

func isRef(word string) bool {
	return strings.Contains(word, "#") || nodemap.IsFlake(word) || nodemap.IsHive(word)
}

// refAndNodes accepts an optional flake reference, any number of nodes and, after `--`, arguments for Nix.
func refAndNodes(cmd *cobra.Command, args []string) error {
	a := argumentsOf(cmd, args)
	if a.ref == "" && len(a.nix) > 0 {
		return usageError{fmt.Errorf("%q: arguments for Nix need a flake reference, because with --store-path alone deploy-ssh evaluates nothing", a.nix)}
	}
	for _, word := range a.words {
		if err := checkNodeWord(cmd, a, word); err != nil {
			return usageError{err}
		}
	}
	return nil
}

// checkNodeWord refuses an argument that can't select nodes, or that was probably meant as something else.
func checkNodeWord(cmd *cobra.Command, a arguments, word string) error {
	switch verb := nearest.Word(word, verbsOf(cmd)); {
	case word == "":
		return errors.New("an argument is empty; name a node or a flake, or remove the argument")
	case isRef(word) && a.named:
		return fmt.Errorf("expected one flake reference, got %q and %q (arguments for Nix go after --)", a.ref, word)
	case word == flake.MorphFile:
		return flake.ErrMorph
	case !cmd.HasParent():
		return notACommand(cmd, a)
	case verb != "":
		return fmt.Errorf("%q is not a command; did you mean %q? For a node of that name, use --on %[1]s", word, verb)
	case a.goal != "" && isGoal(word):
		return fmt.Errorf("%q and %q are both goals; for a node of that name, use --on NODE", a.goal, word)
	case word == nodemap.Attribute && !a.named && !has(cmd, inspectsMap):
		return fmt.Errorf("%q is not a flake reference; did you mean %q? For a node of that name, use --on %[1]s", word, ".#"+word)
	}
	_, err := nodemap.ParseSelectors(word)
	return err
}

// verbsOf returns the names of a command's subcommands, with their aliases.
func verbsOf(cmd *cobra.Command) (names []string) {
	for _, verb := range cmd.Commands() {
		names = append(append(names, verb.Name()), verb.Aliases...)
	}
	return names
}

// notACommand explains a word on a command line that has no verb. The word may be a misspelt command that changes
// nothing, and people paste what an error suggests, so for an unknown word it never suggests a deploy.
func notACommand(cmd *cobra.Command, a arguments) error {
	word := a.words[0]
	if row, theirs := peers.Find(peers.Verb, word); theirs {
		return unknownVerb(word, row)
	}
	comesBeforeNodes := len(a.words) > 1 && !a.named
	text := fmt.Sprintf("%q is not a command; deploy-ssh --help lists them", word)
	switch verb := nearest.Word(word, verbsOf(cmd)); {
	case verb == word && a.named:
		return fmt.Errorf("the command comes first: deploy-ssh %s %s …", verb, shell.Line(a.ref))
	case answerToGuess(word) != "":
		return fmt.Errorf("%q is not a command; %s", word, answerToGuess(word))
	case verb != "":
		return fmt.Errorf("%q is not a command; did you mean %q?", word, verb)
	case comesBeforeNodes || cmd.Flags().Changed("on") || cmd.Flags().Changed("exclude"):
		return errors.New(text)
	}
	words := a.words
	if a.named {
		words = slices.Concat([]string{a.ref}, words)
	}
	text += "\n  if it is a node, put a command first:  deploy-ssh plan " + shell.Line(words...)
	if len(words) == 1 && !strings.ContainsAny(word, "@,*") {
		text += "\n  if it is a flake, write it as a path:  deploy-ssh plan ./" + word
	}
	return errors.New(text)
}

// unknownVerb says what to use instead of another tool's verb.
func unknownVerb(word string, row peers.Row) error {
	return foreignWord{fmt.Errorf("unknown command %q, known from %s", word, row.Names()), row}
}

// verbPath is the program's name with the verb, which is apply if there is none.
func verbPath(cmd *cobra.Command) string {
	if !cmd.HasParent() {
		return cmd.CommandPath() + " apply"
	}
	return cmd.CommandPath()
}

func noArgs(cmd *cobra.Command, args []string) error {
	if err := cobra.NoArgs(cmd, args); err != nil {
		return usageError{err}
	}
	return nil
}

var flakeURL = regexp.MustCompile(`^((github|gitlab|sourcehut):[\w.~-]+/|([a-z]+\+)?(https?|ssh|file)://)`)

// strayPassword refuses the word after --ask-password unless it is surely no password: a flag, the
// verb, the URL of a flake, or a flake on this machine. It must run before anything that could print the word.
func strayPassword(cmd *cobra.Command, p Process) error {
	for i, word := range p.Args {
		if word == "--" || strings.HasPrefix(p.Args[0], cobra.ShellCompRequestCmd) {
			break
		}
		if i == 0 || !asksPassword(p.Args[i-1]) || word == cmd.Name() || cmd.HasAlias(word) || isFlag(cmd, word) || flakeURL.MatchString(word) {
			continue
		}
		dir, _, _ := strings.Cut(strings.TrimPrefix(word, "path:"), "#")
		if _, err := os.Stat(p.path(dir)); err != nil || dir == "" || !isRef(word) {
			return errAskValue
		}
	}
	return nil
}

// asksPassword reports whether a word is --ask-password or one of its aliases.
func asksPassword(word string) bool {
	name, isFlag := strings.CutPrefix(word, "--")
	return isFlag && (name == "ask-password" || slices.Contains(flagAliases["ask-password"], name))
}

// isFlag reports whether a word is one flag of the command, such as --on=web, -v or -p4.
func isFlag(cmd *cobra.Command, word string) bool {
	cmd.InitDefaultHelpFlag()
	if long, ok := strings.CutPrefix(word, "--"); ok {
		name, _, _ := strings.Cut(long, "=")
		return cmd.Flags().Lookup(name) != nil
	}
	short, ok := strings.CutPrefix(strings.TrimRight(word, "0123456789"), "-")
	return ok && len(short) == 1 && cmd.Flags().ShorthandLookup(short) != nil
}

// cut splits NAME=VALUE.
func cut(item string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(item, "=")
	return name, value, ok && name != ""
}
