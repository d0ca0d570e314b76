// Package lists works with lists of names. It is pure.
package lists

import (
	"fmt"
	"slices"
	"strings"
)

// Set is for looking names up in a list whose length a host chooses.
func Set(names []string) map[string]bool {
	in := make(map[string]bool, len(names))
	for _, name := range names {
		in[name] = true
	}
	return in
}

// Without returns a new list of the names that are not among the others; nil if there are none.
func Without(names, others []string) []string {
	in := Set(others)
	return append([]string(nil), slices.DeleteFunc(slices.Clone(names), func(name string) bool { return in[name] })...)
}

// Intersect returns the names that are also among the others, in their order; nil if there are none.
func Intersect(names, others []string) []string {
	in := Set(others)
	return Filter(names, func(name string) bool { return in[name] })
}

// Union returns the sorted names of all lists, each once.
func Union(all ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(all...))))
}

// Distinct returns the items of all lists in their order, each once; nil if there are none.
func Distinct[T comparable](all ...[]T) (distinct []T) {
	seen := map[T]bool{}
	for _, item := range slices.Concat(all...) {
		if !seen[item] {
			seen[item] = true
			distinct = append(distinct, item)
		}
	}
	return distinct
}

// Map returns what convert makes of each item; nil if there are none.
func Map[T, U any](items []T, convert func(T) U) (all []U) {
	for _, item := range items {
		all = append(all, convert(item))
	}
	return all
}

// WithoutLines returns a text without the lines that are unwanted. Each line comes with its newline.
func WithoutLines(text string, unwanted func(line string) bool) string {
	return strings.Join(slices.DeleteFunc(slices.Collect(strings.Lines(text)), unwanted), "")
}

// Some joins names for a person. If there are more than most, it shows only the first few.
func Some(names []string, most, few int) string {
	if len(names) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:few], ", "), len(names)-few)
	}
	return strings.Join(names, ", ")
}

// Reach returns some names and all that next leads to from them, the nearest first. It stops at 100,000, because a template of
// systemd can want ever new instances.
func Reach(from []string, next func(string) []string) (all []string) {
	seen := map[string]bool{}
	for queue := slices.Clone(from); len(queue) > 0 && len(all) < 100_000; queue = queue[1:] {
		if name := queue[0]; !seen[name] {
			seen[name] = true
			all = append(all, name)
			queue = append(queue, next(name)...)
		}
	}
	return all
}
