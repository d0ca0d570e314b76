package cli

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file turns a command line with another tool's words into the one to suggest. People paste suggestions, so one that
// lost a node or a flag would reach hosts that they never meant.

// foreignWord is an error about a verb or flag of another tool.
type foreignWord struct {
	cause error
	row   peers.Row
}

func (e foreignWord) Error() string { return e.cause.Error() + "; " + e.row.Remedy() }

func (e foreignWord) Unwrap() error { return e.cause }

// isCommand reports whether a row's remedy is a whole command of ours.
func isCommand(row peers.Row) bool { return strings.HasPrefix(row.Ours, "deploy-ssh ") }

// withTranslation adds the translated command line to an error about another tool's word. If there is none, the general
// remedy ends in an ellipsis, which is no valid argument.
func withTranslation(p Process, cmd *cobra.Command, err error) error {
	// Only the map can tell that keys isn't a node.
	if cmd.Name() == "apply" && errors.As(err, new(*flake.MapError)) && strings.Contains(err.Error(), `"keys" selects no node`) {
		return nextStep{err, "to upload only the secrets, as colmena's apply keys does, run:\n  " + cmp.Or(translate(p, true), "deploy-ssh secrets …")}
	}
	foreign, ok := errors.AsType[foreignWord](err)
	if !ok || !isCommand(foreign.row) {
		return err
	}
	if line := translate(p, false); line != "" {
		return usageError{fmt.Errorf("%w; write:\n  %s", foreign.cause, line)}
	}
	foreign.row.Ours += " …"
	return usageError{foreign}
}

// translation is a command line on its way from another tool's words to ours.
type translation struct {
	// verb may include flags, as in apply --goal test.
	verb []string
	// words, flags and afterDash are the arguments to repeat, and given names these flags.
	words, flags, afterDash, given []string

	// The remaining fields are the values of other tools' flags.
	attribute, file  string
	includes         []string
	rollback, dryRun bool
}

// translate returns the process's command line in our words; empty if that would be invalid, or would repeat a value that
// may be secret. keysIsGoal says that the word keys is colmena's goal.
func translate(p Process, keysIsGoal bool) string {
	t, err := parseForeign(p.Args)
	if err != nil || !t.chooseVerb(keysIsGoal) || !t.chooseSource(p) {
		return ""
	}
	args := slices.Concat(t.verb, t.words, t.flags)
	if len(t.afterDash) > 0 {
		args = slices.Concat(args, []string{"--"}, t.afterDash)
	}
	cmd, err := parse(args)
	if err != nil {
		return ""
	}
	a := argumentsOf(cmd, cmd.Flags().Args())
	if !callOf(Process{}, cmd.Flags(), cmd.Name(), a.ref, a.nix).Repeats {
		return ""
	}
	return "deploy-ssh " + shell.Line(args...)
}

// parseForeign reads a command line with the flags of its verb, and with those of other tools that can be translated.
func parseForeign(args []string) (*translation, error) {
	cmd, rest, err := Root().Find(joinOptions(args))
	if err != nil {
		return nil, err
	}
	t := &translation{}
	if cmd.HasParent() {
		t.verb = strings.Fields(cmd.CommandPath())[1:]
	}
	theirs := unsorted()
	theirs.StringVarP(&t.attribute, "attr", "A", "", "")
	theirs.StringVar(&t.file, "file", "", "")
	theirs.StringVar(&t.file, "path", "", "")
	theirs.StringArrayVarP(&t.includes, "include", "I", nil, "")
	theirs.BoolVar(&t.rollback, "rollback", false, "")
	theirs.BoolVar(&t.dryRun, "dry-run", false, "")
	if cmd.Flags().ShorthandLookup("n") == nil {
		theirs.BoolVarP(&t.dryRun, "dry", "n", false, "")
	}
	if cmd.Flags().ShorthandLookup("f") == nil {
		theirs.StringVarP(&t.file, "config", "f", "", "")
	}
	all := unsorted()
	all.SetOutput(io.Discard)
	all.AddFlagSet(cmd.Flags())
	all.AddFlagSet(theirs)
	err = all.ParseAll(rest, func(f *pflag.Flag, value string) error {
		if theirs.Lookup(f.Name) == f {
			return f.Value.Set(value)
		}
		t.flags, t.given = append(t.flags, flagWords(f, value)...), append(t.given, f.Name)
		return nil
	})
	t.words = all.Args()
	if dash := all.ArgsLenAtDash(); dash >= 0 {
		t.words, t.afterDash = t.words[:dash:dash], t.words[dash:]
	}
	return t, err
}

func (t *translation) hasAny(flags ...string) bool {
	return slices.ContainsFunc(flags, func(name string) bool { return slices.Contains(t.given, name) })
}

// namesHost reports whether the line chooses nodes or an address. --flake FLAKE#NODE does.
func (t *translation) namesHost() bool {
	hasNode := slices.ContainsFunc(t.words, func(word string) bool { return !nodemap.IsFlake(word) })
	i := slices.Index(t.flags, "--flake")
	inFlake := t.hasAny("flake") && strings.Contains(t.flags[i+1], "#")
	return hasNode || inFlake || t.hasAny("target-host", "on", "groups", "all", "local", "exclude", "retry-failed")
}

// takeWord removes the first argument if it is one of these, and reports whether it was.
func (t *translation) takeWord(words ...string) bool {
	if len(t.words) == 0 || !slices.Contains(words, t.words[0]) {
		return false
	}
	t.words = t.words[1:]
	return true
}

// chooseVerb finds our verb for the line, and reports whether there is one.
func (t *translation) chooseVerb(keysIsGoal bool) bool {
	typed := slices.Concat(t.verb, t.words, []string{""})[0]
	row, isTheirs := peers.Find(peers.Verb, typed)
	switch {
	case keysIsGoal:
		t.verb = []string{"secrets"}
		i := slices.Index(t.words, "keys")
		if i < 0 {
			return false
		}
		t.words = slices.Delete(t.words, i, i+1)
	case t.verb != nil:
	case !isTheirs || !isCommand(row):
		return false // without a verb, nothing says that the user wants to deploy
	default:
		t.verb, t.words = strings.Fields(row.Ours)[1:], t.words[1:]
	}
	switch {
	case typed != "machines":
	case t.takeWord("update"):
		t.verb[0] = "apply"
	case !t.takeWord("list"):
		return false
	}
	// These verbs of nixos-rebuild mean this machine, unless something names a host.
	if slices.Contains([]string{"switch", "boot", "test"}, typed) && !t.namesHost() {
		t.flags = append(t.flags, "--local")
	}
	switch {
	case t.rollback && t.dryRun:
		return false
	case t.rollback && typed == "boot":
		t.verb = []string{"rollback", "--goal", "boot"}
	case t.rollback:
		t.verb = []string{"rollback"}
		t.takeWord("switch")
		return typed == "switch" || typed == "apply"
	case t.dryRun && (t.verb[0] == "build" || t.takeWord("build")):
		t.verb = []string{"build", "--dry-run"}
	case t.dryRun:
		t.verb[0] = "plan"
		t.takeWord("switch")
	}
	return true
}

// chooseSource translates the flags that say where the configuration is, and reports whether they fit the other arguments.
func (t *translation) chooseSource(p Process) bool {
	file := t.nixFile(p)
	if file != "" && (t.hasAny("flake") || noFlake(t.afterDash) || slices.ContainsFunc(t.words, isRefAmongUnits)) {
		return false
	}
	var nix []string
	switch {
	case file == "":
	case t.attribute != "":
		t.words, nix = slices.Insert(t.words, 0, t.attribute), []string{"--file", file}
	case nodemap.IsHive(file):
		t.words = slices.Insert(t.words, 0, file)
	case filepath.Base(file) == "flake.nix":
		t.words = slices.Insert(t.words, 0, flakeFolder(file))
	case looksLikeHive(p, file):
		if !isRef(file) {
			file = "./" + file
		}
		t.words = slices.Insert(t.words, 0, file)
	case len(t.words) > 0: // the first one would be read as the attribute
		t.words, nix = slices.Insert(t.words, 0, nodemap.Attribute), []string{"--file", file}
	default:
		nix = []string{"--file", file}
	}
	for _, path := range t.includes {
		nix = append(nix, "-I", path)
	}
	if t.verb[0] != "exec" && t.verb[0] != "ssh" {
		t.afterDash = append(nix, t.afterDash...)
		return true
	}
	for _, arg := range nix {
		t.flags = append(t.flags, "--nix-arg="+arg)
	}
	return true
}

// hiveWords are attributes that most hives have.
var hiveWords = regexp.MustCompile(`\b(meta|deployment)\s*[.=]`)

// looksLikeHive guesses whether a file is for colmena. Only that tool has --config, but it shares -f with nixos-rebuild.
func looksLikeHive(p Process, file string) bool {
	if slices.Contains(p.Args, "--config") || slices.Contains(p.Args, "--config="+file) {
		return true
	}
	if filepath.Ext(file) != ".nix" {
		return false
	}
	text, _ := os.ReadFile(p.path(file))
	return hiveWords.Match(text)
}

// flakeFolder is the reference for the path of a flake.nix.
func flakeFolder(file string) string {
	dir := filepath.Dir(file)
	if dir == "." || filepath.IsAbs(dir) {
		return dir
	}
	return "./" + dir
}

// nixFile is the file that nixos-rebuild would evaluate for these flags; empty if they name none.
func (t *translation) nixFile(p Process) string {
	if t.file == "" && t.attribute == "" {
		if slices.ContainsFunc(t.includes, func(path string) bool { return strings.HasPrefix(path, "nixos-config=") }) {
			return "<nixpkgs/nixos>"
		}
		return ""
	}
	inFolder := filepath.Join(t.file, "system.nix")
	if _, err := os.Stat(p.path(inFolder)); err == nil {
		return inFolder
	}
	return cmp.Or(t.file, "default.nix")
}
