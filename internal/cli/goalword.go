package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/deploy/job"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// cutGoal takes the goal out of the words of apply, as in `apply boot`.
func cutGoal(cmd *cobra.Command, own, nix []string) (goal string, others []string) {
	for i, word := range own {
		attribute := i == 0 && noFlake(nix)
		if cmd.Name() == "apply" && !attribute && slices.Contains(job.Goals(), job.Goal(word)) {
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
	if f.given("goal") && string(f.Goal) != a.goal {
		return usageError{fmt.Errorf("%q with --goal %s: write one goal", a.goal, f.Goal)}
	}
	if _, err := os.Stat(p.path(filepath.Join(a.goal, "flake.nix"))); err == nil && !a.named {
		return usageError{fmt.Errorf("%q is a goal and a flake; write --goal %[1]s or ./%[1]s", a.goal)}
	}
	return f.set.Set("goal", a.goal)
}

// checkGoalWord refuses `apply test` where somebody may mean the node test: as a goal, the word reaches all hosts.
func checkGoalWord(m nodemap.Map, word string) error {
	for _, n := range m.Nodes {
		switch {
		case n.Name == word:
			return usageError{fmt.Errorf("%q is a goal and a node; write --goal %[1]s or --on %[1]s", word)}
		case slices.Contains(n.Tags, word):
			return usageError{fmt.Errorf("%q is a goal and a tag; write --goal %[1]s or --on @%[1]s", word)}
		}
	}
	return nil
}
