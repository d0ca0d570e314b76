package pasted

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/peers"
)

// This file reads the flags of a line.

// rebuildVerbs are the verbs of nixos-rebuild that we translate. Its buildVerbs change no host.
var (
	buildVerbs   = []string{"build", "dry-build", "dry-run"}
	rebuildVerbs = slices.Concat([]string{"switch", "boot", "test", "dry-activate"}, buildVerbs)
)

// parse reads a command line with our flags and those of other tools. The tools disagree about short flags, so the
// verb decides whose command it is. colmena has almost none, and counts as deploy-rs.
func parse(line Line, ours Grammar) (*translation, error) {
	args := ours.Join(joinValues(line.Args))
	if t, _ := parseAs(peers.Nh, args, line, ours); t.typedVerb() == "os" {
		os := slices.Index(args, "os")
		t, err := parseAs(peers.Nh, slices.Delete(args, os, os+1), line, ours)
		t.isForeign = true
		return t, err
	}
	if t, err := parseAs(peers.NixosRebuild, args, line, ours); slices.Contains(rebuildVerbs, t.typedVerb()) {
		return t, err
	}
	return parseAs(peers.DeployRS, args, line, ours)
}

// joinValues attaches the values in --auto-rollback false and --reboot never, and an empty one to a bare --flake.
// The value of --targets becomes an argument, like those after it.
func joinValues(args []string) []string {
	args = slices.Clone(args)
	for i := 0; i < len(args) && args[i] != "--"; i++ {
		next := slices.Concat(args[i+1:], []string{"-"})[0]
		switch {
		case args[i] == "--nix-option" && i+2 < len(args):
			args = slices.Replace(args, i, i+3, args[i]+"="+next+"="+args[i+2])
		case strings.HasPrefix(args[i], "--targets="):
			args = slices.Replace(args, i, i+1, strings.SplitN(args[i], "=", 2)...)
		case args[i] == "--option" || args[i] == "--override-input":
		case (args[i] == "--flake" || args[i] == "-F") && strings.HasPrefix(next, "-"):
			args[i] = "--flake="
		case strings.HasPrefix(args[i], "--") && !strings.Contains(args[i], "=") && (next == "true" || next == "false" || IsModeOf(args[i][2:], next)):
			args = slices.Replace(args, i, i+2, args[i]+"="+next)
		}
	}
	return args
}

// IsModeOf reports whether a word is a value of one of our flags that take their value only after an equals sign.
func IsModeOf(flag, word string) bool {
	switch flag {
	case "reboot":
		return new(nodemap.Reboot).Set(word) == nil
	case "trial-boot":
		return new(nodemap.TrialMode).Set(word) == nil
	}
	return flag == "auto-rollback" && word == nodemap.UnlessUpgraded
}

func parseAs(tool peers.Tool, args []string, line Line, ours Grammar) (*translation, error) {
	t := &translation{Line: line, Grammar: ours, tool: tool, theirs: map[string][]string{}, unused: map[string][]string{}}
	// cobra only finds the verb if it knows which of the flags before it have a value.
	root, finder := t.Root(), t.Root()
	t.ours = root.Flags()
	all, _ := t.allFlags(args)
	finder.Flags().AddFlagSet(all)
	found, rest, err := finder.Find(args)
	if err != nil {
		return t, err
	}
	if found.HasParent() {
		t.verb = strings.Fields(found.CommandPath())[1:]
		cmd, _, _ := root.Find(t.verb) // both have the same verbs
		t.ours = cmd.Flags()
	}
	all, longNames := t.allFlags(args)
	err = all.ParseAll(rest, func(f *pflag.Flag, value string) error {
		if name, isLetter := longNames[f.Name]; isLetter {
			f, t.isForeign = all.Lookup(name), true
		}
		if strings.HasPrefix(value, "--") && f.Name != "nix-arg" { // as after a variable that is not set
			return errors.New("a flag lacks its value")
		}
		t.take(f, value)
		return nil
	})
	t.words = all.Args()
	if dash := all.ArgsLenAtDash(); dash >= 0 {
		t.words, t.afterDash = t.words[:dash:dash], t.words[dash:]
	}
	if err != nil {
		return t, err
	}
	withAll := &cobra.Command{Use: found.Name()}
	withAll.Flags().AddFlagSet(all)
	if t.IsAmbiguous(withAll, args) || lacksDash(all, args) {
		return t, errors.New("a translation would decide what the user has left open")
	}
	return t, nil
}

// oneDash matches a word that may be a long flag with one dash, as OpenTofu has them, or a row of letters.
var oneDash = regexp.MustCompile(`^-([a-z][a-z-]+)(=|$)`)

func lacksDash(flags *pflag.FlagSet, args []string) bool {
	return slices.ContainsFunc(args, func(arg string) bool {
		word := oneDash.FindStringSubmatch(arg)
		return word != nil && (len(word[1]) > 3 || flags.Lookup(word[1]) != nil)
	})
}

// allFlags returns our flags with those of other tools and of Nix. Each of their letters is a flag of its own, whose long
// name is in longNames.
func (t *translation) allFlags(args []string) (all *pflag.FlagSet, longNames map[string]string) {
	all = pflag.NewFlagSet("", pflag.ContinueOnError)
	all.SetOutput(io.Discard)
	all.AddFlagSet(t.ours)
	add := func(name, letter string, hasValue bool) {
		if all.Lookup(name) != nil {
			return
		}
		all.StringP(name, letter, "", "")
		if !hasValue {
			all.Lookup(name).NoOptDefVal = "true"
		}
	}
	for _, row := range peers.Table() {
		if row.Kind == peers.Flag && !row.Shared {
			add(row.Theirs, "", row.HasValue && (row.Theirs != "diff" || t.tool == peers.Nh))
		}
	}
	for _, arg := range slices.Concat(args, []string{"--keep-going", "--keep-failed"}) {
		flag, _, _ := strings.Cut(arg, "=")
		if values := t.NixValues(flag); strings.HasPrefix(flag, "--") && (values == 0 || values == 1) {
			add(flag[2:], "", values == 1)
		}
	}
	longNames = map[string]string{}
	letters := peers.Letters(t.tool)
	if t.ours.Lookup("to") != nil { // as in nh os rollback
		letters["t"] = "to"
	}
	for letter, name := range letters {
		if long := all.Lookup(name); long != nil && all.ShorthandLookup(letter) == nil {
			longNames[letter] = name
			add(letter, letter, long.NoOptDefVal == "")
			all.Lookup(letter).NoOptDefVal = long.NoOptDefVal
		}
	}
	return all, longNames
}

var (
	// placeholder is where a hint has the flag's value.
	placeholder = regexp.MustCompile(`[A-Z]+( [A-Z]+)?$`)
	wholeNumber = regexp.MustCompile(`^[1-9][0-9]*$`)
)

// take translates one flag.
func (t *translation) take(f *pflag.Flag, value string) {
	if t.ours.Lookup(f.Name) == f {
		t.takeOurs(f, value)
		return
	}
	t.isForeign = true
	row, isTheirs := peers.Find(peers.Flag, f.Name)
	t.isDeployRS = t.isDeployRS || slices.Equal(row.Tools, []peers.Tool{peers.DeployRS})
	replacement := row.Ours
	if value == "false" && !row.HasValue {
		replacement = row.Off
	}
	switch {
	case !isTheirs:
		t.nix = append(t.nix, FlagWords(f, value)...)
	case row.How == peers.ByHand || !fits(row, value):
		t.refused = append(t.refused, row)
	case row.How == peers.ByRule:
		t.theirs[f.Name] = append(t.theirs[f.Name], value)
		t.unused[f.Name] = t.theirs[f.Name]
	case row.How == peers.Drop:
		t.drop("--"+f.Name, row.Note)
	case replacement != "":
		words := strings.Fields(replacement)
		if place := placeholder.FindStringIndex(replacement); place != nil {
			words = strings.Fields(replacement[:place[0]] + "?")
			words[len(words)-1] = strings.TrimSuffix(words[len(words)-1], "?") + value
		}
		t.add(words...)
	}
}

// fits reports whether another tool's flag can have this value. An empty one may come from a variable that is not set, and only
// deploy-rs has flags that take true or false.
func fits(row peers.Row, value string) bool {
	if row.HasValue {
		return value != ""
	}
	return value == "true" || value == "false" && slices.Contains(row.Tools, peers.DeployRS) && row.Theirs != "targets"
}

// takeOurs keeps a flag that we have too. Other tools give some of them other values.
func (t *translation) takeOurs(f *pflag.Flag, value string) {
	name := t.Own(f).Name
	row, _ := peers.Lookup(peers.Flag, f.Name)
	t.isDeployRS = t.isDeployRS || slices.Equal(row.Tools, []peers.Tool{peers.DeployRS})
	t.isForeign = t.isForeign || f.Hidden && slices.Equal(row.Tools, []peers.Tool{peers.NixosRebuild})
	switch {
	case row.How == peers.Drop && value == "true": // it asks for what we always do
	case f.Name == "ask-sudo-password": // it means more than our name for it
		t.add(FlagWords(f, value)...)
	case (f.Name == "confirm-timeout" || f.Name == "activation-timeout") && wholeNumber.MatchString(value):
		t.isForeign = true
		t.add("--"+name, value+"s")
	case name == "ssh-config" && t.tool == peers.NixosRebuild && (strings.Contains(value, "#") || value == "." || t.exists(value+"/flake.nix")): // its -F
		t.fixesRef = true
		t.add("--flake", value)
	case name == "build-host" && strings.HasPrefix(value, "ssh://"): // as in nh
		t.isForeign = true
		t.add("--build-host", strings.TrimPrefix(value, "ssh://"))
	case name == "flake" && value == "": // as in nixos-rebuild
		t.isForeign = true
		t.add("--flake", nodemap.DefaultFlake)
	case (name == "boot" || name == "test") && value == "true" && t.ours.Lookup("goal") != nil: // as in deploy-rs
		t.add("--goal", name)
	default:
		t.isForeign = t.isForeign || name == "auto-rollback"
		t.add(FlagWords(&pflag.Flag{Name: name, NoOptDefVal: f.NoOptDefVal}, value)...)
	}
}

// FlagWords are the arguments that give a flag this value.
func FlagWords(f *pflag.Flag, value string) []string {
	switch f.NoOptDefVal {
	case "":
		return []string{"--" + f.Name, value}
	case value:
		return []string{"--" + f.Name}
	}
	return []string{"--" + f.Name + "=" + value}
}

// flagName is the name of the flag in some words, such as reboot for --reboot=needed.
func flagName(words []string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(words[0], "--"), "=")
	return name
}

// add adds one of our flags with its value.
func (t *translation) add(words ...string) { t.flags = append(t.flags, words) }

func (t *translation) hasAny(names ...string) bool {
	return slices.ContainsFunc(t.flags, func(words []string) bool { return slices.Contains(names, flagName(words)) })
}

// valueOf is the last word of one of our flags; empty without that flag.
func (t *translation) valueOf(name string) (value string) {
	for _, words := range t.flags {
		if flagName(words) == name {
			value = words[len(words)-1]
		}
	}
	return value
}

func (t *translation) remove(name string) {
	t.flags = slices.DeleteFunc(t.flags, func(words []string) bool { return flagName(words) == name })
}

// their is the value of another tool's flag, under any of these names; empty without that flag. Two different values stay unused.
func (t *translation) their(names ...string) string {
	values := slices.Compact(t.allTheir(names...))
	if len(values) > 1 {
		t.unused[names[0]] = values
	}
	return cmp.Or(values...)
}

// allTheir returns the values of a flag that may be repeated, and counts them as used.
func (t *translation) allTheir(names ...string) (values []string) {
	for _, name := range names {
		values = append(values, t.theirs[name]...)
		delete(t.unused, name)
	}
	return values
}

func (t *translation) drop(flag, why string) {
	t.notes = append(t.notes, fmt.Sprintf("dropped %s: %s", flag, why))
}

// reconcile settles the flags whose meaning depends on others.
func (t *translation) reconcile() {
	dryGoal := []string{"--goal", "dry-activate"}
	if slices.ContainsFunc(t.flags, func(words []string) bool { return slices.Equal(words, dryGoal) }) { // it wins over --boot
		t.remove("goal")
		t.add(dryGoal...)
	}
	activates := !slices.Contains([]string{"boot", "dry-activate"}, t.valueOf("goal"))
	switch magic := t.their("magic-rollback"); {
	case !activates && (magic != "" || t.hasAny("confirm-timeout")):
		t.remove("confirm-timeout")
		t.drop("the guard's flags", "this goal activates nothing")
	case magic == "false":
		t.remove("confirm-timeout")
		t.add("--confirm-timeout", "0")
	case magic != "" && !t.hasAny("confirm-timeout"):
		t.add("--confirm-timeout", "2m")
	}
	if dir := t.their("result-path"); dir != "" {
		t.remove("keep-result")
		t.add("--keep-result=" + dir)
	}
	if t.hasAny("keep-result") && t.hasAny("build-on-target", "build-host") && t.valueOf("build-on-target") != "--build-on-target=false" {
		t.remove("keep-result")
		t.drop("--keep-result", "the systems are built on other machines")
	}
}
