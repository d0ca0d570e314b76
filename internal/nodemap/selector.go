package nodemap

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// Selector selects the nodes that match all of its terms.
type Selector struct {
	// Text is the selector as it was written.
	Text  string
	Terms []Term
}

// Term is one condition of a selector.
type Term struct {
	Text string
	Kind TermKind
	// Value is a whole name, or a POSIX extended regular expression of
	// letters, digits, `_`, `-`, bracket expressions and `.*`.
	Value string
}

// TermKind says what a term's value is compared with.
type TermKind string

// The kinds of terms.
const (
	ExactName   TermKind = "exact"
	NamePattern TermKind = "name"
	TagPattern  TermKind = "tag"
)

// String is the selector as it was written.
func (s Selector) String() string { return s.Text }

// IsName reports whether the selector is just one node's name.
func (s Selector) IsName() bool { return len(s.Terms) == 1 && s.Terms[0].Kind == ExactName }

// Matches reports whether the selector selects a node.
func (s Selector) Matches(name string, tags []string) bool {
	return !slices.ContainsFunc(s.Terms, func(t Term) bool { return !t.matcher()(name, tags) })
}

// matcher returns the term as a function, which is faster for many nodes.
func (t Term) matcher() func(name string, tags []string) bool {
	if t.Kind == ExactName {
		return func(name string, _ []string) bool { return t.Value == name }
	}
	pattern := regexp.MustCompile("^(" + t.Value + ")$") // of letters, brackets and dots alone
	if t.Kind == TagPattern {
		return func(_ string, tags []string) bool { return slices.ContainsFunc(tags, pattern.MatchString) }
	}
	return func(name string, _ []string) bool { return pattern.MatchString(name) }
}

// Select marks the nodes that an inclusion selects, or all if include is nil, and that no exclusion
// selects. It returns the selectors and terms that match no node, which are probably misspelt.
func Select(nodes []Node, include, exclude []Selector) (unmatched []string) {
	included, unmatched := Matching(nodes, include, true)
	excluded, more := Matching(nodes, exclude, false)
	for i := range nodes {
		nodes[i].Selected = (include == nil || included[i]) && !excluded[i]
	}
	return append(unmatched, more...)
}

// Names reports whether one of the selectors is just this name.
func Names(selectors []Selector, name string) bool {
	return slices.ContainsFunc(selectors, func(s Selector) bool { return s.IsName() && s.Terms[0].Value == name })
}

// Withhold leaves out the manual nodes that no inclusion names.
func Withhold(nodes []Node, include []Selector) {
	for i, n := range nodes {
		if n.Selected && n.Manual && !Names(include, n.Name) {
			nodes[i].Selected, nodes[i].Withheld = false, true
		}
	}
}

// WithheldNote names the nodes that [Withhold] has left out; nil if there are none.
func WithheldNote(nodes []Node) []string {
	var names []string
	for _, n := range nodes {
		if n.Withheld {
			names = append(names, n.Name)
		}
	}
	if names == nil {
		return nil
	}
	return []string{"leaving out manual nodes, which need --on NAME: " + strings.Join(names, ", ")}
}

// Matching says which nodes any of the selectors selects. If each must select a node, one whose terms
// match only different nodes is unmatched, too.
func Matching(nodes []Node, selectors []Selector, each bool) (matched map[int]bool, unmatched []string) {
	matched = map[int]bool{}
	byName := map[string]int{}
	for i, n := range nodes {
		byName[n.Name] = i
	}
	for _, s := range selectors {
		if s.IsName() {
			i, found := byName[s.Terms[0].Value]
			if found {
				matched[i] = true
			} else {
				unmatched = append(unmatched, s.Text)
			}
			continue
		}
		count := make([]int, len(nodes)) // how many terms match each node
		misspelt, selected := false, false
		for _, t := range s.Terms {
			matches, some := t.matcher(), false
			for i, n := range nodes {
				if matches(n.Name, n.Tags) {
					count[i]++
					some = true
				}
			}
			if !some {
				misspelt, unmatched = true, append(unmatched, t.Text)
			}
		}
		for i, terms := range count {
			if terms == len(s.Terms) {
				matched[i], selected = true, true
			}
		}
		if each && !selected && !misspelt {
			unmatched = append(unmatched, s.Text)
		}
	}
	return matched, unmatched
}

// ParseSelectors reads selectors, separated by commas. Each is NAME, GLOB or @TAG, or
// several of them joined by &, which selects the nodes that match all of them.
// In a glob, * stands for any characters and ? for one. A tag may be a glob too.
func ParseSelectors(list string) ([]Selector, error) {
	var selectors []Selector
	for _, item := range strings.Split(list, ",") {
		s, err := parseSelector(strings.TrimSpace(item))
		if err != nil {
			return nil, err
		}
		selectors = append(selectors, s)
	}
	return selectors, nil
}

func parseSelector(item string) (Selector, error) {
	s := Selector{Text: item}
	for _, text := range strings.Split(item, "&") {
		t, err := parseTerm(strings.TrimSpace(text))
		if err != nil && text != item {
			err = fmt.Errorf("%q: %w", item, err)
		}
		if err != nil {
			return Selector{}, err
		}
		s.Terms = append(s.Terms, t)
	}
	return s, nil
}

var errNegation = errors.New("there is no `!`; leave nodes out with --exclude")

func parseTerm(text string) (Term, error) {
	glob, tag := strings.CutPrefix(text, "@")
	if glob == "" {
		return Term{}, fmt.Errorf("%q selects nothing; wanted a node name, a glob such as web-*, or @TAG", text)
	}
	var pattern strings.Builder
	for _, r := range glob {
		switch {
		case r == '*':
			pattern.WriteString(".*")
		case r == '?':
			pattern.WriteString(".")
		case r == '.':
			pattern.WriteString("[.]")
		case isNameRune(r):
			pattern.WriteRune(r)
		case r == '!':
			return Term{}, fmt.Errorf("%q: %w", text, errNegation)
		default:
			return Term{}, fmt.Errorf("%q: no node name or tag has the character %q", text, r)
		}
	}
	switch {
	case tag:
		return Term{Text: text, Kind: TagPattern, Value: pattern.String()}, nil
	case strings.ContainsAny(glob, "*?"):
		return Term{Text: text, Kind: NamePattern, Value: pattern.String()}, nil
	}
	return Term{Text: text, Kind: ExactName, Value: glob}, nil
}

func isNameRune(r rune) bool {
	return r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z' || r >= '0' && r <= '9' || strings.ContainsRune("_.-", r)
}
