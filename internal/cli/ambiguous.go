package cli

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/flake"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/pipeline"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// This file deals with words that can mean a node or something else: a goal, as in `apply test`, or an output of the
// flake, as in `apply .#web`.

// ambiguous is the error for a word with two meanings. what names both, and spellings show how to write each.
func ambiguous(what, spellings string) error {
	return usageError{fmt.Errorf("%s, so no host was contacted%s", what, spellings)}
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
	return pipeline.HasFile(p.deployer(), filepath.Join(dir, "flake.nix"))
}

// checkGoalWord refuses `apply test` when test is also a node or a tag. As a goal, the word in `apply "$node"` would
// reach the whole fleet.
func checkGoalWord(m nodemap.Map, goal string) error {
	kind, selector := "node", goal
	if !slices.Contains(nodemap.Names(m.Nodes), goal) {
		if !slices.ContainsFunc(m.Nodes, func(n nodemap.Node) bool { return slices.Contains(n.Tags, goal) }) {
			return nil
		}
		kind, selector = "tag", "@"+goal
	}
	spellings := fmt.Sprintf("\n  for the goal, write --goal %s\n  for the %s, write --on %s", goal, kind, selector)
	return ambiguous(fmt.Sprintf("%q is a goal and a %s", goal, kind), spellings)
}

// mapAndNode refuses `apply .#web` when web is an output with a node map, and also a node of the flake's default map.
func (f *mapFlags) mapAndNode(node string) error {
	flake, _, _ := strings.Cut(f.ref, "#")
	forNode := shell.Line(flake, "--on", node)
	if flake == nodemap.DefaultFlake {
		forNode = shell.Line("--on", node)
	}
	spellings := fmt.Sprintf("\n  for all nodes of that map, write %s --all\n  for the node, write %s", shell.Line(f.ref), forNode)
	return ambiguous(fmt.Sprintf("%q is a node map and a node", node), spellings)
}

// checkFolder refuses `apply web/`, which a shell completes from a folder that is named after a node. If the folder has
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
	return ambiguous(fmt.Sprintf("%q is a folder of the flake and not a node", f.ref), spellings)
}

// interactive reports whether a person has typed the command. Some CI services give their jobs a terminal.
func (p Process) interactive() bool {
	return isTTY(p.Stdin) && !p.deployer().InCI() && !p.nested()
}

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
