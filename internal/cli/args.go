package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/peers"
)

// source splits a verb's arguments into the flake reference, which is empty if the nodes come
// from the environment, and the arguments for Nix.
func source(args []string) (ref string, nixArgs []string) {
	if len(args) == 0 {
		return "", nil
	}
	return args[0], args[1:]
}

// withoutFlake reports whether the command line can do without a flake reference.
func withoutFlake(cmd *cobra.Command) bool {
	flag := cmd.Flags().Lookup("store-path")
	return flag != nil && flag.Changed
}

var errNoRef = usageError{errors.New("the flake reference is missing; name the node map, such as .#nodes")}

// refAndNixArgs accepts one flake reference and, after `--`, arguments for Nix.
func refAndNixArgs(cmd *cobra.Command, args []string) error {
	own, nixArgs := args, []string(nil)
	if dash := cmd.ArgsLenAtDash(); dash >= 0 {
		own, nixArgs = args[:dash], args[dash:]
	}
	if len(own) == 0 && withoutFlake(cmd) {
		if len(nixArgs) > 0 {
			return usageError{fmt.Errorf("%q: arguments for Nix need a flake reference, because deploy-ssh evaluates nothing without one", nixArgs)}
		}
		return nil
	}
	if len(own) == 0 {
		return errNoRef
	}
	if err := detachedValue(cmd, own); err != nil {
		return err
	}
	if err := checkRef(cmd, own[0], nixArgs); err != nil || len(own) == 1 {
		return err
	}
	if !strings.Contains(own[1], "#") {
		return usageError{fmt.Errorf("unexpected %q after the flake reference: write --on %s to select nodes, and put arguments for Nix after --", own[1], strings.Join(own[1:], ","))}
	}
	return usageError{fmt.Errorf("write one flake reference, not %d: %q (arguments for Nix go after --)", len(own), own)}
}

// refAndNodes accepts a flake reference, any number of nodes and, after `--`, arguments for Nix.
func refAndNodes(cmd *cobra.Command, args []string) error {
	dash := cmd.ArgsLenAtDash()
	if len(args) == 0 && withoutFlake(cmd) {
		return nil
	}
	if len(args) == 0 || dash == 0 {
		return errNoRef
	}
	if dash < 0 {
		dash = len(args)
	}
	return checkRef(cmd, args[0], args[dash:])
}

func noArgs(cmd *cobra.Command, args []string) error {
	if err := cobra.NoArgs(cmd, args); err != nil {
		return usageError{err}
	}
	return nil
}

// checkRef refuses a flake reference without an attribute: Nix would use the flake's default
// package as the node map.
func checkRef(cmd *cobra.Command, ref string, nixArgs []string) error {
	// With these arguments Nix takes the word as an attribute of a file or an expression.
	for _, other := range []string{"-f", "--file", "--expr"} {
		if slices.Contains(nixArgs, other) {
			return nil
		}
	}
	if strings.Contains(ref, "#") {
		return nil
	}
	if row, theirs := peers.Find(peers.Verb, ref); theirs {
		return usageError{fmt.Errorf("%q is a verb of %s; %s", ref, row.Names(), row.Remedy())}
	}
	var verbs []string
	for _, verb := range cmd.Root().Commands() {
		verbs = append(verbs, verb.Name())
	}
	meant := nearest.Word(ref, verbs)
	switch {
	case meant != "" && meant != cmd.Name():
	case strings.ContainsAny(ref, "./:?~"):
		meant = ref + "#nodes"
	default:
		meant = ".#" + ref
	}
	return usageError{fmt.Errorf("%q is neither a command nor a flake reference with the attribute of a node map; did you mean %q?", ref, meant)}
}

// detachedValue refuses a word that was probably meant as the value of a flag. If the value
// is optional, it must follow the flag after =.
func detachedValue(cmd *cobra.Command, words []string) error {
	i := slices.IndexFunc(words, func(word string) bool { return !strings.Contains(word, "#") })
	if i < 0 || len(words) < 2 {
		return nil
	}
	if cmd.Flags().Changed("ask-password") {
		return errAskValue
	}
	var err error
	cmd.Flags().Visit(func(f *pflag.Flag) {
		if f.Value.Type() != "bool" && f.NoOptDefVal != "" && f.Value.String() == f.NoOptDefVal {
			err = usageError{fmt.Errorf("%q is not a flake reference; if it is the value of --%s, write --%[2]s=%s", words[i], f.Name, words[i])}
		}
	})
	return err
}

// cut splits NAME=VALUE.
func cut(item string) (name, value string, ok bool) {
	name, value, ok = strings.Cut(item, "=")
	return name, value, ok && name != ""
}
