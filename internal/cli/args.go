package cli

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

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
	a := sortArguments(own, nix, cmd.Flags().Changed("store-path"))
	a.goal = goal
	return a
}

// noFlake reports whether Nix takes the reference as an attribute of a file or an expression.
func noFlake(nix []string) bool {
	return slices.ContainsFunc(nix, func(arg string) bool { return arg == "-f" || arg == "--file" || arg == "--expr" })
}

func sortArguments(own, nix []string, systemsGiven bool) arguments {
	a := arguments{ref: nodemap.DefaultFlake, words: own, nix: nix}
	switch {
	case len(own) > 0 && (noFlake(nix) || isRef(own[0])):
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

// refAndNodes accepts a flake reference or none, any number of nodes and, after `--`, arguments for Nix.
func refAndNodes(cmd *cobra.Command, args []string) error {
	if a := argumentsOf(cmd, args); a.ref == "" && len(a.nix) > 0 {
		return usageError{fmt.Errorf("%q: arguments for Nix need a flake reference, because with --store-path alone deploy-ssh evaluates nothing", a.nix)}
	}
	return nil
}

// refAndNixArgs is [refAndNodes] without nodes.
func refAndNixArgs(cmd *cobra.Command, args []string) error {
	a := argumentsOf(cmd, args)
	if err := cmp.Or(refAndNodes(cmd, args), detachedValue(cmd, a)); err != nil || len(a.words) == 0 {
		return err
	}
	return usageError{unexpected(cmd, a)}
}

// unexpected says what to write in place of words that a verb doesn't take.
func unexpected(cmd *cobra.Command, a arguments) error {
	word := a.words[0]
	on, _ := cmd.Flags().GetStringArray("on")
	exclude, _ := cmd.Flags().GetStringArray("exclude")
	if row, theirs := peers.Find(peers.Verb, word); theirs {
		// Pasted without the rest of the line, the command would reach all nodes.
		if more := a.named || len(a.words) > 1 || cmd.Flags().NFlag() > 0; more && strings.HasPrefix(row.Ours, "deploy-ssh ") && !strings.Contains(row.Ours, "--on") {
			row.Ours += " --on " + shell.Line(or(strings.Join(on, ","), "NODES")) + " …"
		}
		return fmt.Errorf("unknown command %q, known from %s; %s", word, row.Names(), row.Remedy())
	}
	var verbs []string
	for _, verb := range cmd.Commands() {
		verbs = append(verbs, verb.Name())
	}
	nodes := slices.DeleteFunc(slices.Clone(a.words), isRef)
	list := strings.Join(slices.Concat(on, exclude, nodes), ",")
	verbless := !cmd.HasParent()
	switch verb := nearest.Word(word, verbs); {
	case word == "":
		return errors.New("an argument is empty; write a flake reference, or leave the argument out")
	case len(nodes) == 0:
		return fmt.Errorf("write one flake reference, not %d: %q (arguments for Nix go after --)", 1+len(a.words), append([]string{a.ref}, a.words...))
	case verb == word && a.named && verbless:
		return fmt.Errorf("write the command first: deploy-ssh %s %s …", verb, shell.Line(a.ref))
	case guessedVerbs[word] != "" && verbless:
		return fmt.Errorf("%q is not a command; %s", word, guessedVerbs[word])
	case verb != "" && (verbless || !a.named):
		return fmt.Errorf("%q is not a command; did you mean %q?", word, verb)
	case verbless && !a.named && len(on)+len(exclude) > 0:
		return fmt.Errorf("%q is not a command; deploy-ssh --help lists them", word)
	case len(on) > 0 && len(exclude) > 0:
		return fmt.Errorf("unexpected %q: separate the nodes of --on and --exclude with commas", word)
	case len(exclude) > 0:
		return fmt.Errorf("unexpected %q: to leave out several nodes, write --exclude %s", word, list)
	case len(on) > 0 || a.named:
		return fmt.Errorf("unexpected %q: write --on %s to select nodes", word, list)
	case word == nodemap.Attribute:
		return fmt.Errorf("%q is not a flake reference; did you mean %q?", word, ".#"+word)
	}
	text, call := fmt.Sprintf("%q is neither a command nor a flake reference", word), cmd.CommandPath()
	if verbless { // the word may be meant as a command that changes nothing
		text, call = text+"\n  for the commands: deploy-ssh --help", call+" plan"
	}
	text += fmt.Sprintf("\n  to select nodes:  %s --on %s", call, list)
	if len(a.words) == 1 && !strings.ContainsAny(word, "@,*") {
		text += fmt.Sprintf("\n  to name a flake:  %s ./%s", call, word)
	}
	return errors.New(text)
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

// detachedValue refuses a word that may be meant as the value of a flag. If the value is
// optional, it must follow the flag after =.
func detachedValue(cmd *cobra.Command, a arguments) error {
	words := a.words
	if nodemap.IsFlake(a.ref) && a.ref != nodemap.DefaultFlake {
		words = append(slices.Clone(words), a.ref)
	}
	i := slices.IndexFunc(words, func(word string) bool { return !strings.Contains(word, "#") })
	if i < 0 {
		return nil
	}
	var err error
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Name == "reboot" && new(nodemap.Reboot).Set(words[i]) != nil {
			return // it has three values, and this is none of them
		}
		if f.Value.Type() != "bool" && f.NoOptDefVal != "" && f.Value.String() == f.NoOptDefVal {
			err = usageError{fmt.Errorf("if %q is the value of --%s, write --%[2]s=%[1]s; if it is a flake, write %[1]s#nodes", words[i], f.Name)}
		}
	})
	return err
}

var flakeURL = regexp.MustCompile(`^((github|gitlab|sourcehut):[\w.~-]+/|([a-z]+\+)?(https?|ssh|file)://)`)

// strayPassword refuses the word after --ask-password unless it is surely no password: a flag, the
// verb, the URL of a flake, or a flake on this machine. It must run before anything that could print the word.
func strayPassword(cmd *cobra.Command, p Process) error {
	for i, word := range p.Args {
		if word == "--" || strings.HasPrefix(p.Args[0], cobra.ShellCompRequestCmd) {
			break
		}
		if i == 0 || p.Args[i-1] != "--ask-password" || word == cmd.Name() || isFlag(cmd, word) || flakeURL.MatchString(word) {
			continue
		}
		dir, _, _ := strings.Cut(strings.TrimPrefix(word, "path:"), "#")
		if _, err := os.Stat(p.path(dir)); err != nil || dir == "" || !isRef(word) {
			return errAskValue
		}
	}
	return nil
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
