package facts

import (
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Wanted is a fact to read.
type Wanted struct {
	Name string
	Args map[string]string
	// Verbose asks for the entries that the answer usually leaves out.
	Verbose bool
}

// Check is the function [Check], but it lets the fact package go without a name.
func (w Wanted) Check(own map[string]nodemap.Fact) error {
	if w.ListsReplaced() {
		return nil
	}
	return Check(own, w.Name, w.Args)
}

// String is the fact as people write it, such as "user name=alice".
func (w Wanted) String() string {
	text := w.Name
	for _, name := range slices.Sorted(maps.Keys(w.Args)) {
		if name != Salt { // it means nothing to people
			text += " " + name + "=" + shell.Line(w.Args[name])
		}
	}
	return text
}

// WithoutArgs are all facts of a node that can be read without arguments, by name.
func WithoutArgs(node nodemap.Node) []Wanted {
	var all []Wanted
	for _, name := range lists.Union(namesWith(node.Facts)) {
		if Check(node.Facts, name, nil) == nil {
			all = append(all, Wanted{Name: name})
		}
	}
	return all
}
