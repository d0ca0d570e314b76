package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file deals with words that can mean a node or something else: a goal, as in `apply test`, or an output of the
// flake, as in `apply .#web`.

// ambiguity is a word with two meanings.
type ambiguity struct {
	// what names both meanings, reading is the one that scripts keep, and spellings show how to write each.
	what, reading, spellings string
	// stopsScripts says that a wrong guess would do too much harm to continue with a warning.
	stopsScripts bool
}

// resolve stops a person at a terminal, who can retype the command. A script keeps its meaning and gets a warning.
func (a ambiguity) resolve(p Process) error {
	if p.interactive() || a.stopsScripts {
		return usageError{fmt.Errorf("%s, so no host was contacted%s", a.what, a.spellings)}
	}
	say(p.Stderr, "warning: %s; using %s%s", a.what, a.reading, a.spellings)
	return nil
}

func isGoal(word string) bool { return slices.Contains(job.Goals(), job.Goal(word)) }

// cutGoal takes the goal out of the words of apply, as in `apply boot`.
func cutGoal(cmd *cobra.Command, own, nix []string) (goal string, others []string) {
	for i, word := range own {
		attribute := i == 0 && noFlake(nix)
		if cmd.Name() == "apply" && !attribute && isGoal(word) {
			return word, slices.Concat(own[:i], own[i+1:])
		}
	}
	return "", own
}

// takeGoal makes a goal that was written as a word the value of --goal.
func (f *applyFlags) takeGoal(p Process, a arguments) error {
	if a.goal == "" {
		return nil
	}
	if f.given("goal") && string(f.job.Goal) != a.goal {
		return usageError{fmt.Errorf("the goal %q conflicts with --goal %s; for a node of that name, use --on %[1]s", a.goal, f.job.Goal)}
	}
	if isFlakeDir(p, a.goal) && !a.named {
		return usageError{fmt.Errorf("%q is a goal and a flake; write --goal %[1]s or ./%[1]s", a.goal)}
	}
	return f.set.Set("goal", a.goal)
}

func isFlakeDir(p Process, dir string) bool {
	_, err := os.Stat(p.path(filepath.Join(dir, "flake.nix")))
	return err == nil
}

// checkGoalWord handles `apply test` when test is also a node or a tag. A script keeps the goal and gets a warning, but
// only if its flags choose the hosts or the goal contacts none. Otherwise `apply "$node"` would reach the whole fleet.
func (f *applyFlags) checkGoalWord(p Process, m nodemap.Map, a arguments) error {
	var kind, selector string
	for _, n := range m.Nodes {
		if n.Name == a.goal {
			kind, selector = "node", a.goal
			break
		}
		if slices.Contains(n.Tags, a.goal) {
			kind, selector = "tag", "@"+a.goal
		}
	}
	if kind == "" {
		return nil
	}
	spellings := fmt.Sprintf("\n  for the goal, write --goal %s\n  for the %s, write --on %s", a.goal, kind, selector)
	chosen := len(a.words) == 0 && (f.nodes.ThisMachine || slices.ContainsFunc([]string{"on", "all", "retry-failed", "plan"}, f.given))
	return ambiguity{
		what: fmt.Sprintf("%q is a goal and a %s", a.goal, kind), reading: "it as the goal", spellings: spellings,
		stopsScripts: !chosen && f.job.Goal != job.GoalBuild,
	}.resolve(p)
}

// mapAndNode handles `apply .#web` when web is an output with a node map, and also a node of the flake's default map.
func (f *mapFlags) mapAndNode(p Process, node string) error {
	flake, _, _ := strings.Cut(f.ref, "#")
	forNode := shell.Line(flake, "--on", node)
	if flake == nodemap.DefaultFlake {
		forNode = shell.Line("--on", node)
	}
	spellings := fmt.Sprintf("\n  for all nodes of that map, write %s --all\n  for the node, write %s", shell.Line(f.ref), forNode)
	return ambiguity{what: fmt.Sprintf("%q is a node map and a node", node), reading: "it as the map", spellings: spellings}.resolve(p)
}

// checkFolder handles `apply web/`, which a shell completes from a folder that is named after a node. If the folder has
// no flake of its own, Nix uses the flake above it, and the run would reach all of its nodes.
func (f *mapFlags) checkFolder(p Process, m nodemap.Map) error {
	dir := filepath.Clean(f.ref)
	node := filepath.Base(dir)
	if !f.forChange() || f.nodes.All || f.nodes.ThisMachine || len(f.on) > 0 || !nodemap.IsFlake(f.ref) || noFlake(f.source.NixArgs) || isFlakeDir(p, dir) {
		return nil
	}
	if _, err := os.Stat(p.path(dir)); err != nil || !slices.ContainsFunc(m.Nodes, func(n nodemap.Node) bool { return n.Name == node }) {
		return nil
	}
	spellings := fmt.Sprintf("\n  for the node, write --on %s\n  for all nodes of the flake, add --all", shell.Line(node))
	return ambiguity{what: fmt.Sprintf("%q is a folder of the flake and not a node", f.ref), reading: "all nodes", spellings: spellings}.resolve(p)
}

// interactive reports whether a person has typed the command. Some CI services give their jobs a terminal.
func (p Process) interactive() bool {
	return isTTY(p.Stdin) && !p.inCI() && !p.nested()
}

func (p Process) inCI() bool { return !slices.Contains([]string{"", "false", "0"}, p.getenv("CI")) }

// errSelectionChanged has a run start again, because the map has shown that some arguments are nodes.
var errSelectionChanged = errors.New("the selection has changed")

// orAsNode calls once, and repeats that after [errSelectionChanged]. If that fails because the flake has no output such as .#web, it selects the node web of the
// flake's default map and tries again. Beside any other selection the word must have meant a map, and without a
// verb a node deploys nothing, so these keep their error.
func (f *mapFlags) orAsNode(once func() error) error {
	attempt := func() error {
		if err := once(); !errors.Is(err, errSelectionChanged) {
			return err
		}
		return once()
	}
	err := attempt()
	ref, node := flake.NodeInRef(f.ref)
	isSelected := slices.Equal(f.on, []string{node}) && !f.fromVariable
	selects := f.given("on") && !isSelected || slices.ContainsFunc([]string{"all", "exclude", "combined", "retry-failed", "plan"}, f.given)
	if node == "" || !flake.LacksOutput(err, f.ref) {
		return err
	}
	// Without --local, a variable that somebody has forgotten would choose the host.
	if f.fromVariable && (!f.nodes.ThisMachine || selects) {
		return fmt.Errorf("%s: the flake has no output %q. The variable can name a node only for --local without another selection; otherwise name just the flake:\n  export %[1]s=%[3]s",
			settings.KeyFlake, node, shell.Line(ref))
	}
	if selects || f.withoutVerb {
		return err
	}
	f.ref = ref
	if !isSelected {
		f.selectNodes(node)
	}
	second := attempt()
	if errors.Is(second, flake.ErrNoNodes) {
		return err
	}
	if errors.As(second, new(*flake.MapError)) {
		return fmt.Errorf("the flake has no output %q, so deploy-ssh looked for a node of that name:\n%w", node, second)
	}
	return second
}

// safeAsArgument reports whether every verb reads this name as a node when it is an argument.
func safeAsArgument(node string) bool {
	reserved := isGoal(node) || slices.Contains([]string{nodemap.Attribute, "true", "false"}, node)
	return !reserved && !isRef(node) && !strings.HasPrefix(node, "-") && nearest.Word(node, []string{"edit", "rekey"}) == ""
}
