package nodemap

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// Unmatched says that a selector matches no node, and what does if a hint is wanted.
func Unmatched(selector string, hint bool, nodes []Node) string {
	if strings.Contains(selector, "&") {
		return fmt.Sprintf("%q selects no node: none matches all of its terms", selector)
	}
	text := fmt.Sprintf("%q selects no node", selector)
	if !hint {
		return text
	}
	name, isTag := strings.CutPrefix(selector, "@")
	for _, n := range nodes {
		switch {
		case isTag && n.Name == name:
			return text + "; for the node of that name, leave out the @"
		case !isTag && strings.HasPrefix(name, n.Name+".") && len(n.ProfilesOrder) > 0:
			return text + "; the profiles of " + n.Name + " are " + strings.Join(n.ProfilesOrder, ", ")
		case !isTag && slices.Contains(n.Tags, name):
			return text + "; for the tag, write @" + name
		}
	}
	known := Names(nodes)
	if isTag {
		tags := lists.Distinct(lists.Map(nodes, func(n Node) []string { return n.Tags })...)
		known = lists.Map(tags, func(tag string) string { return "@" + tag })
	}
	if hint := nearest.Hint(selector, known); hint != "" {
		return text + hint
	}
	if strings.HasSuffix(selector, ".nix") {
		return text + "; for the file, write ./" + selector
	}
	const most = 12
	switch {
	case len(nodes) == 0:
		return text
	case len(known) == 0:
		return text + "; no node has tags"
	case len(known) > most:
		known = append(known[:most], "…")
	}
	return text + "; the map has " + strings.Join(known, ", ")
}
