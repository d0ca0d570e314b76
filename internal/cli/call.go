package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/cli/pasted"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// bareFlag is an argument for Nix that can't contain a secret, such as --refresh.
var bareFlag = regexp.MustCompile(`^--?[a-zA-Z-]+$`)

// plainOption is a setting of Nix that can't be a secret either.
var plainOption = regexp.MustCompile(`^[a-z-]+=(\d{1,4}|true|false)$`)

// callOf describes a call for the commands that its results suggest. These go into logs and reports, so they repeat no
// value that may be a secret. A command that would need one is left out.
func callOf(p Process, flags *pflag.FlagSet, verb, ref string, nixArgs []string) advice.Call {
	switch caller := p.getenv(pipeline.CallerVariable); {
	case p.deployer().UnderOpenTofu() && verb == "apply":
		return callOfModule(p, callAsGiven(p, flags, verb, ref, nixArgs), ref)
	case caller != "": // we don't know in which folder and environment another front-end has called us
		return advice.Call{Caller: caller}
	}
	return callAsGiven(p, flags, verb, ref, nixArgs)
}

func isPrivate(text string) bool { return redact.Redactor{}.Text(text) != text }

// callAsGiven is [callOf] for a command that the reader has typed.
func callAsGiven(p Process, flags *pflag.FlagSet, verb, ref string, nixArgs []string) advice.Call {
	if isPrivate(ref) || slices.ContainsFunc(nixArgs, isPrivate) || !plainNixArgs(nixArgs) {
		return advice.Call{}
	}
	// A suggested rollback names its node and generation, so that the reader sees where it leads.
	c := advice.Call{Verb: verb, NixArgs: nixArgs, Reaches: ref != "", Repeats: true, Retries: verb == "apply", InCI: p.deployer().InCI(), Bare: safeAsArgument}
	usual := ref == nodemap.DefaultFlake || ref == nodemap.DefaultFlake+"#"+nodemap.Attribute
	if !usual || flags.Changed("store-path") || p.getenv(settings.KeyFlake) != "" {
		c.Ref = ref
	}
	add := func(name string, words ...string) { c.Flags = append(c.Flags, advice.Flag{Name: name, Words: words}) }
	flags.VisitAll(func(f *pflag.Flag) {
		for _, value := range givenValues(f) {
			once := value == "-" || strings.HasPrefix(value, "/dev/fd/") || strings.HasPrefix(value, "/proc/") || value == "/dev/stdin"
			switch name := f.Name; {
			case name == "plan" || name == "out" || name == "option" && !plainOption.MatchString(value) || name == "via-cache-push" || isPrivate(value):
				c.Repeats = false
			case name == "goal" && flags.Changed("dry-run"): // apply --goal build has no such flag
				c.Verb = "build"
			case name == "ask-password" && flags.Changed("ask-sudo-password") && value == "true":
				add(name, "--ask-sudo-password")
			case name == "password-fd" || name == "password-file" && once:
				add("ask-password", "--ask-password")
			case (name == "on" || name == "exclude") && slices.Contains(strings.Split(value, ","), "-"):
				c.LostSelection = true
			default:
				add(name, pasted.FlagWords(f, value)...)
			}
		}
	})
	if c.LostSelection {
		c = c.WithLostSelection()
	}
	c.Retries = c.Retries && !flags.Changed("no-report")
	c.Reaches = c.Reaches && !flags.Changed("combined")  // its node is not in the map
	c.Reaches = c.Reaches && !flags.Changed("untrusted") // the other verbs would trust the map
	c.Assignments, c.Variables = pasted.Variables(p.getenv, flags.Changed("target-host"))
	return c
}

// plainNixArgs reports whether arguments for Nix have no values other than local paths to evaluate.
func plainNixArgs(args []string) bool {
	for i, arg := range args {
		isPath := i > 0 && slices.Contains([]string{"-f", "--file", "-I"}, args[i-1]) && arg != "-" && !strings.Contains(arg, "://")
		if !isPath && !bareFlag.MatchString(arg) {
			return false
		}
	}
	return true
}

// givenValues are the values that the command line gave a flag.
func givenValues(f *pflag.Flag) []string {
	if !f.Changed || ownFlag(f) != f || f.Name == "flake" { // the reference is repeated as an argument
		return nil
	}
	if list, ok := f.Value.(pflag.SliceValue); ok {
		return list.GetSlice()
	}
	return []string{f.Value.String()}
}
