package nodemap

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Selector selects the nodes that match all of its terms.
type Selector struct {
	// Text is the selector as it was written.
	Text  string
	Terms []Term
	// Profile, if not empty, is the one profile of these nodes that it selects; see [Selector.Readings].
	Profile string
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
// selects; the same goes for their profiles. It returns the selectors and terms that match no node, which are probably misspelt.
func Select(nodes []Node, include, exclude []Selector) (unmatched []string) {
	included, unmatched := parts(nodes, include, true)
	excluded, more := parts(nodes, exclude, false)
	for i := range nodes {
		nodes[i].Named = included[i].named
		nodes[i].take(slices.DeleteFunc(slices.Clone(nodes[i].Parts()), func(name string) bool {
			return include != nil && !included[i].has(name) || excluded[i].has(name)
		}))
	}
	return append(unmatched, more...)
}

// chosen is what some selectors select of a node.
type chosen struct {
	named    bool
	profiles []string
}

func (c chosen) has(profile string) bool { return slices.Contains(c.profiles, profile) }

// partsOf returns the parts that the selector selects of a node that matches each of its terms.
func (s Selector) partsOf(n Node) []string {
	return slices.DeleteFunc(slices.Clone(n.Parts()), func(part string) bool {
		if s.Profile != "" && part != s.Profile {
			return true
		}
		return n.Theirs != nil && len(n.Theirs.ProfileTags) > 0 && !s.Matches(n.Name, n.tagsOf(part))
	})
}

// parts is [Matching] for selectors that may end in the name of a profile.
func parts(nodes []Node, selectors []Selector, each bool) (all []chosen, unmatched []string) {
	all = make([]chosen, len(nodes))
	byName := indices(nodes)
	for _, s := range selectors {
		matched, missed := s.matching(nodes, byName, each)
		for _, reading := range s.Readings()[1:] {
			if len(matched) > 0 {
				break
			}
			if matched, _ = reading.matching(nodes, byName, each); len(matched) > 0 {
				s, missed = reading, nil
			}
		}
		unmatched = append(unmatched, missed...)
		for _, i := range matched {
			c := &all[i]
			c.named = c.named || s.IsName()
			c.profiles = append(c.profiles, s.partsOf(nodes[i])...)
		}
	}
	return all, unmatched
}

// Readings are what a selector can mean, of which the first that matches counts: nodes, or a profile of nodes.
// Names can have dots, so web.eu.home is also the profile home of web.eu, and then eu.home of web.
func (s Selector) Readings() []Selector {
	all := []Selector{s}
	last := len(s.Terms) - 1
	text := s.Terms[last].Text
	for i := len(text) - 2; i > 0 && s.Profile == ""; i-- {
		if text[i] != '.' {
			continue
		}
		if term, err := parseTerm(text[:i]); err == nil {
			all = append(all, Selector{Text: s.Text, Terms: append(slices.Clone(s.Terms[:last]), term), Profile: text[i+1:]})
		}
	}
	return all
}

// Selectors select again what this run takes of the node.
func (n Node) Selectors() (all []Selector) {
	parts := n.SelectedParts()
	if len(parts) == len(n.Parts()) {
		return []Selector{SelectorOf(n.Name, "")}
	}
	for _, profile := range parts {
		all = append(all, SelectorOf(n.Name, profile))
	}
	return all
}

// PartialSelector is [Node.Selectors] as one argument; empty if the run takes the whole node.
func (n Node) PartialSelector() string {
	var texts []string
	for _, s := range n.Selectors() {
		if s.Profile != "" {
			texts = append(texts, s.Text)
		}
	}
	return strings.Join(texts, ",")
}

// SelectorOf selects one profile of a node, or all of them if that is empty.
func SelectorOf(node, profile string) Selector {
	s := Selector{Text: node, Terms: []Term{{Text: node, Kind: ExactName, Value: node}}, Profile: profile}
	if profile != "" {
		s.Text += "." + profile
	}
	return s
}

// Withhold leaves out the manual nodes that no inclusion names.
func Withhold(nodes []Node) {
	for i, n := range nodes {
		if n.Selected && n.Manual && !n.Named {
			nodes[i].Selected, nodes[i].Withheld = false, true
		}
	}
}

// WithheldNote names the nodes that [Withhold] has left out; nil if there are none.
func WithheldNote(nodes []Node) []string {
	names := Names(lists.Filter(nodes, func(n Node) bool { return n.Withheld }))
	if len(names) == 0 {
		return nil
	}
	return []string{"skipping manual nodes, which must be selected by name: " + strings.Join(names, ", ")}
}

// Matching says which nodes any of the selectors selects. If each must select a node, one whose terms
// match only different nodes is unmatched, too.
func Matching(nodes []Node, selectors []Selector, each bool) (matched map[int]bool, unmatched []string) {
	matched = map[int]bool{}
	byName := indices(nodes)
	for _, s := range selectors {
		found, missed := s.matching(nodes, byName, each)
		for _, i := range found {
			matched[i] = true
		}
		unmatched = append(unmatched, missed...)
	}
	return matched, unmatched
}

func indices(nodes []Node) map[string]int {
	byName := map[string]int{}
	for i, n := range nodes {
		byName[n.Name] = i
	}
	return byName
}

// matching is [Matching] for one selector.
func (s Selector) matching(nodes []Node, byName map[string]int, each bool) (matched []int, unmatched []string) {
	has := func(i int) bool { return len(s.partsOf(nodes[i])) > 0 }
	if s.IsName() {
		if i, found := byName[s.Terms[0].Value]; found && has(i) {
			return []int{i}, nil
		}
		return nil, []string{s.Text}
	}
	count := make([]int, len(nodes)) // how many terms match each node
	for _, t := range s.Terms {
		matches, some := t.matcher(), false
		for i, n := range nodes {
			if matches(n.Name, n.Tags) {
				count[i]++
				some = true
			}
		}
		if !some {
			unmatched = append(unmatched, t.Text)
		}
	}
	for i, terms := range count {
		if terms == len(s.Terms) && has(i) {
			matched = append(matched, i)
		}
	}
	if each && matched == nil && unmatched == nil {
		unmatched = []string{s.Text}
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

var errNegation = errors.New("`!` is not supported; use --exclude to leave nodes out")

func parseTerm(text string) (Term, error) {
	glob, tag := strings.CutPrefix(text, "@")
	if glob == "" {
		return Term{}, fmt.Errorf("%q selects nothing; expected a node name, a glob such as web-*, or @TAG", text)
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
