package cli

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/trust"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// completionLimit is how long completion waits for Nix. Tests wait longer, because their
// machine may be busy.
var completionLimit = 10 * time.Second

// nothing tells the shell not to complete file names.
const nothing = cobra.ShellCompDirectiveNoFileComp

// addCompletions adds completion to the arguments and flags of a command. It recognises
// flags by the names of their values, so that a new flag needs nothing here. Completion
// contacts no host, and an error gives no candidates.
func addCompletions(cmd *cobra.Command, p Process) {
	if len(p.Args) == 0 || !strings.HasPrefix(p.Args[0], cobra.ShellCompRequestCmd) {
		return // cobra keeps each flag's completion in a global map, and with it the whole tree of commands
	}
	c := completer{p: p}
	if cmd.ValidArgsFunction == nil && strings.Contains(cmd.Use, "[FLAKE") {
		cmd.ValidArgsFunction = c.words(strings.Contains(cmd.Use, "NODE"))
	} else if cmd.ValidArgsFunction == nil && cmd.ValidArgs == nil {
		cmd.ValidArgsFunction = cobra.NoFileCompletions
	}
	cmd.Flags().VisitAll(func(f *pflag.Flag) {
		if complete := c.flag(f); complete != nil {
			// The root has the flags of apply, but needs its own registration.
			_ = cmd.RegisterFlagCompletionFunc(f.Name, complete)
		}
	})
}

// completer finds candidates.
type completer struct{ p Process }

// flag returns the completion of a flag's value; nil makes the shell complete files.
func (c completer) flag(f *pflag.Flag) cobra.CompletionFunc {
	value, _ := pflag.UnquoteUsage(f)
	switch {
	case f.Name == "goal":
		return fixed(goalWords()...)
	case f.Name == "reboot":
		return fixed("always\tboot each new system", "needed\tonly if a switch is not enough", "never\teven if the map asks for it")
	case f.Name == "trial-boot":
		return fixed("auto\ton hosts that support it", "required\trefuse the other hosts", "never\teven if the map asks for it")
	case f.Name == "build-host", f.Name == "build-hosts":
		return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
			user := word[:strings.Index(word, "@")+1] // its @ follows a user, and begins no tag
			all := lists.Map(c.nodes(cmd, args, ""), func(n nodemap.Node) string { return user + n.Name })
			return beginning(all, word), nothing
		}
	case f.Name == "delta":
		return fixed("auto\tpatches over slow links", "always\tpatches over any link", "never\twhole paths")
	case f.Name == "elevate":
		return fixed("sudo", "doas", "run0", "su", "none")
	case f.Name == "compress":
		return fixed("zstd", "none")
	case f.Name == "host-key-check":
		return fixed("strict\trefuse unknown hosts", "accept-new\tsave their keys")
	case f.Name == "strategy":
		return fixed("serial\tone node after the other", "parallel\tseveral nodes at once", "lockstep\tphase by phase")
	case f.Name == "option", f.Name == "specialisation", f.Name == "max-failures", f.Name == "max-unavailable", f.Value.Type() == "duration", f.Value.Type() == "int":
		return cobra.NoFileCompletions
	case strings.HasPrefix(value, "NAME="):
		return c.assignments
	case strings.Contains(value, "@TAG"):
		return c.selectors
	}
	return nil
}

// goalWords are the goals, each with what it adds to the one before.
func goalWords() []string {
	meanings := map[job.Goal]string{
		job.GoalBuild: "only builds", job.GoalPush: "builds and copies", job.GoalDryActivate: "shows what a switch would do",
		job.GoalTest: "activates, keeps the boot default", job.GoalBoot: "sets the boot default, no activation", job.GoalSwitch: "activates and sets the boot default",
	}
	return lists.Map(job.Goals(), func(goal job.Goal) string { return string(goal) + "\t" + meanings[goal] })
}

func fixed(words ...string) cobra.CompletionFunc {
	return func(_ *cobra.Command, _ []string, word string) ([]string, cobra.ShellCompDirective) {
		return beginning(slices.Clone(words), word), nothing | cobra.ShellCompDirectiveKeepOrder
	}
}

// words completes the flake reference and, if the verb takes nodes, the nodes.
func (c completer) words(nodes bool) cobra.CompletionFunc {
	return func(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
		// Cobra appends a -- to what it parses, so the flag set can't say where ours is.
		if given := c.p.Args; slices.Contains(given[:max(0, len(given)-1)], "--") {
			return nil, cobra.ShellCompDirectiveDefault // arguments for Nix
		}
		if !slices.ContainsFunc(args, isRef) && (isRef(word) || word == "~" || !nodes && len(args) == 0) {
			return c.references(cmd.Context(), word)
		}
		if !nodes {
			return nil, nothing
		}
		names, directive := c.selectors(cmd, args, word)
		return slices.DeleteFunc(names, func(candidate string) bool {
			name, _, _ := strings.Cut(candidate, "\t")
			// As an argument of apply, the node "test" would be the goal.
			return slices.Contains(args, name) || cmd.Name() == "apply" && isGoal(name)
		}), directive
	}
}

// namesOf are a node's name and, once the word has come that far, those of its profiles.
func namesOf(n nodemap.Node, given, word string) []string {
	names := []string{given + n.Name + "\t" + cmp.Or(n.Host, n.Name)}
	if strings.HasPrefix(word, given+n.Name+".") {
		for _, profile := range n.ProfilesOrder {
			names = append(names, given+n.Name+"."+profile+"\tonly this profile")
		}
	}
	return names
}

// beginning returns the candidates that start with the word.
func beginning(candidates []string, word string) []string {
	return slices.DeleteFunc(candidates, func(c string) bool { return !strings.HasPrefix(c, word) })
}

// selectors completes the last name or tag of a list such as web,@eu&@data.
func (c completer) selectors(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	given := word[:strings.LastIndexAny(word, ",&")+1]
	var candidates []string
	tagged := map[string][]string{}
	for _, n := range c.nodes(cmd, args, word) {
		candidates = append(candidates, namesOf(n, given, word)...)
		for _, tag := range n.Tags {
			tagged[tag] = append(tagged[tag], n.Name)
		}
	}
	var tags []string
	for tag, names := range tagged {
		tags = append(tags, given+"@"+tag+"\t"+strings.Join(names, ", "))
	}
	slices.Sort(tags)
	return beginning(append(candidates, tags...), word), nothing | cobra.ShellCompDirectiveKeepOrder
}

// assignments completes the name of NAME=PATH; the shell completes the path.
func (c completer) assignments(cmd *cobra.Command, args []string, word string) ([]string, cobra.ShellCompDirective) {
	if strings.Contains(word, "=") {
		return nil, cobra.ShellCompDirectiveDefault
	}
	names := lists.Map(c.nodes(cmd, args, word), func(n nodemap.Node) string { return n.Name + "=\t" + cmp.Or(n.Host, n.Name) })
	return beginning(names, word), nothing | cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveKeepOrder
}

// nodes evaluates the map on the command line without its systems. It returns no nodes if
// that takes too long.
func (c completer) nodes(cmd *cobra.Command, args []string, word string) []nodemap.Node {
	r := flake.Request{Ref: nodemap.DefaultFlake, SettingsOnly: true, Listing: true}
	given, _ := cmd.Flags().GetString("flake")
	if i := slices.IndexFunc(args, isRef); i >= 0 {
		given = args[i]
	}
	if isRef(given) {
		r.Ref = given
	} else if ref, err := defaultFlake(c.p); err == nil {
		r.Ref = ref
	}
	r.NamesOnly = !strings.ContainsAny(word, "@.") // it is no tag and no profile
	r.Impure, _ = cmd.Flags().GetBool("impure")
	items, _ := cmd.Flags().GetStringArray("option")
	for _, item := range items {
		if name, value, ok := cut(item); ok {
			r.Options = append(r.Options, [2]string{name, value})
		}
	}
	pipeline.ConfineNix(&r) // nobody decides to trust a flake by pressing TAB
	// An earlier completion may have evaluated the map already.
	from := pipeline.Source{Timeout: completionLimit}
	from.NoEvalCache, _ = cmd.Flags().GetBool("no-eval-cache")
	evaluator, dir, err := pipeline.Request{Deployer: c.p.deployer(), Source: from}.CompletionEvaluator(cmd.Context(), r.Ref)
	if err != nil {
		return nil
	}
	defer func() { _ = dir.Close() }()
	m, err := evaluator.Evaluate(cmd.Context(), r)
	if err != nil {
		cobra.CompDebugln(err.Error(), false)
		return nil
	}
	return m.Nodes
}

// references completes a flake reference: Nix's own completion knows the attributes, the shell
// the directories.
func (c completer) references(ctx context.Context, word string) ([]string, cobra.ShellCompDirective) {
	ask := word
	if !strings.Contains(word, "#") {
		_, err := os.Stat(filepath.Join(c.p.Dir, "flake.nix"))
		switch {
		case strings.Contains(word, "/"), word == "..", word == "~":
			return nil, cobra.ShellCompDirectiveFilterDirs
		case strings.Trim(word, ".") != "" || err != nil:
			// It may be the beginning of a verb, and directories would hide the verbs.
			return nil, nothing
		}
		ask = ".#"
	}
	evaluator, dir, err := pipeline.Request{Deployer: c.p.deployer()}.CompletionEvaluator(ctx, ask)
	if err != nil {
		return nil, nothing
	}
	defer func() { _ = dir.Close() }()
	ctx, cancel := context.WithTimeout(ctx, completionLimit)
	defer cancel()
	args := []string{"--extra-experimental-features", "nix-command flakes", "eval"}
	for _, o := range slices.Concat(trust.BuildOptions, trust.EvalOptions) {
		args = append(args, "--option", o[0], o[1])
	}
	args = slices.Concat(args, trust.EvalArgs, []string{evaluator.ForNix(ask)})
	result, err := evaluator.Runner.Run(ctx, child.Command{
		Name: "nix", Args: args, Env: []string{fmt.Sprintf("NIX_GET_COMPLETIONS=%d", len(args))},
	})
	if err != nil {
		cobra.CompDebugln(err.Error(), false)
		return nil, nothing
	}
	typed, _, _ := strings.Cut(ask, "#")
	answer := strings.ReplaceAll(string(result.Stdout), "\n"+evaluator.ForNix(typed)+"#", "\n"+typed+"#")
	return beginning(attributes(answer, ask == word), word), nothing
}

// plainAttribute is a reference whose attribute no shell expands, as bash's compgen does with candidates.
var plainAttribute = regexp.MustCompile(`^[^#]*#[\w.+-]+$`)

// attributes reads Nix's answer: the kind of the candidates, then one candidate a line. If the
// person has not begun with the attribute, it returns only .#nodes if that exists.
func attributes(answer string, begun bool) []string {
	kind, lines, _ := strings.Cut(answer, "\n")
	if kind != "attrs" {
		return nil
	}
	var found []string
	for line := range strings.Lines(lines) {
		if name, _, _ := strings.Cut(strings.TrimSpace(line), "\t"); plainAttribute.MatchString(name) {
			found = append(found, name)
		}
	}
	if !begun && slices.Contains(found, ".#nodes") {
		return []string{".#nodes"}
	}
	return found
}
