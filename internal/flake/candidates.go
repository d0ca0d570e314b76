package flake

import (
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// candidate is a node whose system a head start may evaluate. We can't tell a running Nix what the selection turned out to be,
// so it gets the conditions that depend on the node's settings. If it concludes wrongly, only time is lost.
type candidate struct {
	Name string `json:"name"`
	// IsGuess says that there are no conditions.
	IsGuess bool `json:"isGuess"`
	// Include and Exclude have the patterns for tags of each selector that the name matches.
	Include [][]string `json:"include"`
	Exclude [][]string `json:"exclude"`
	// UnlessManual leaves out a manual node.
	UnlessManual bool `json:"unlessManual"`
}

func namesOf(candidates []candidate) []string {
	return lists.Map(candidates, func(c candidate) string { return c.Name })
}

// candidates says under which conditions the run will ask Nix for the systems of these nodes.
func (s *Session) candidates(names []string) []candidate {
	r := s.request
	needed := lists.Without(names, r.Given)
	if s.answers != nil {
		needed = s.answers.Unsaved(r.systemsExpression("", nil), needed)
	}
	include := r.Include
	if include == nil {
		include = []nodemap.Selector{{}} // without terms, it matches every node
	}
	return lists.Map(names, func(name string) candidate {
		c := candidate{Name: name, Include: [][]string{}, Exclude: tagsToMatch(r.Exclude, name)}
		if slices.Contains(needed, name) && !r.Combined {
			c.Include = tagsToMatch(include, name)
		}
		isNamed := slices.ContainsFunc(include, func(selector nodemap.Selector) bool { return selector.IsName() && selector.Matches(name, nil) })
		c.UnlessManual = r.ForChange && !isNamed
		return c
	})
}

// tagsToMatch returns the patterns for tags of each selector whose other terms match the name. No list is nil, since Nix would get null.
func tagsToMatch(selectors []nodemap.Selector, name string) [][]string {
	all := [][]string{}
	for _, selector := range selectors {
		var ofName nodemap.Selector
		tags := []string{}
		for _, term := range selector.Terms {
			if term.Kind == nodemap.TagPattern {
				tags = append(tags, term.Value)
			} else {
				ofName.Terms = append(ofName.Terms, term)
			}
		}
		if selector.Profile == "" && ofName.Matches(name, nil) {
			all = append(all, tags)
		}
	}
	return all
}
