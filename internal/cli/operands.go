package cli

import (
	"github.com/spf13/cobra"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

// This file is for the verbs whose nodes are followed by other arguments, as in `facts web db disk`. Only the map can tell
// where the nodes end.

// takeOperands is [mapFlags.takeArguments] for a verb that [takesOperands]. Once the map is read, the leading words that select
// nodes become the selection, and f.operands has the rest. claims may keep a word for the verb although it names a node.
func (f *mapFlags) takeOperands(cmd *cobra.Command, args []string, claims func(words []string, m nodemap.Map) bool) {
	a := argumentsOf(cmd, args)
	f.ref, f.source.NixArgs, f.namesFlake = a.ref, a.nix, a.named
	_, f.afterDash = atDash(cmd, args)
	f.operands = a.words
	f.accept = func(m nodemap.Map) error {
		count := 0
		for count < len(f.operands) && !claims(f.operands[count:], m) && selectsNodes(f.operands[count], m) {
			count++
		}
		if count == 0 {
			return nil
		}
		f.selectNodes(f.operands[:count]...)
		f.operands = f.operands[count:]
		return errSelectionChanged
	}
}

// selectsNodes reports whether a word names a node of the map, or is a glob or a tag.
func selectsNodes(word string, m nodemap.Map) bool {
	selectors, err := nodemap.ParseSelectors(word)
	if err != nil {
		return false
	}
	matched, _ := nodemap.Matching(m.Nodes, selectors, true)
	return len(matched) > 0 || !selectors[0].IsName()
}
