package ssh

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/hostkeys"
)

// source is a known_hosts file, with its entries under each name of one host.
type source struct {
	path string
	// exposed is whether others can write to it.
	exposed bool
	entries map[string][]hostkeys.Entry
}

// choice says which saved keys count for a host.
type choice struct {
	// files are those that ssh may read.
	files []string
	// entries are those under name, and name a key to trust. Both are empty at a first contact.
	name    string
	entries []hostkeys.Entry
	// ignored are keys in exposed files that don't count.
	ignored []hostkeys.Entry
}

// choose decides among the sources. The first of the host's names that has a key counts. An exposed file is better than a
// first contact, but adds no key to those of a protected one.
func choose(names []string, sources []source) (choice, error) {
	all := firstKnown(names, sources)
	c := firstKnown(names, slices.DeleteFunc(slices.Clone(sources), func(s source) bool { return s.exposed }))
	if c.entries == nil {
		return all, nil
	}
	for _, e := range all.entries {
		if e.Trusts() && !slices.Contains(c.entries, e) {
			c.ignored = append(c.ignored, e)
		}
	}
	// Unless they share a key, the exposed file has a planted one, or the two names are two machines.
	if all.name != c.name && !slices.ContainsFunc(c.entries, func(e hostkeys.Entry) bool { return e.Trusts() && hasKey(c.ignored, e.Key) }) {
		return choice{}, fmt.Errorf("DNS chooses between %s and %s, whose keys differ\n  %[1]s: %[3]s\n  %[2]s: %[4]s\n%s",
			all.name, c.name, c.ignored[0], c.known(), protect(c.ignored[0].File))
	}
	return c, nil
}

// firstKnown is the choice if all sources count.
func firstKnown(names []string, sources []source) (c choice) {
	for _, s := range sources {
		c.files = append(c.files, s.path)
	}
	for _, name := range names {
		var entries []hostkeys.Entry
		for _, s := range sources {
			entries = append(entries, s.entries[name]...)
		}
		if slices.ContainsFunc(entries, hostkeys.Entry.Trusts) {
			c.name, c.entries = name, entries
			break
		}
	}
	return c
}

// known is the first entry that names a key to trust; nil if there is none.
func (c choice) known() *hostkeys.Entry {
	for _, e := range c.entries {
		if e.Trusts() {
			return &e
		}
	}
	return nil
}

func hasKey(entries []hostkeys.Entry, key string) bool {
	return slices.ContainsFunc(entries, func(e hostkeys.Entry) bool { return e.Key == key })
}

// protect is the advice about a key in an exposed file.
func protect(file string) string {
	return "others can write to " + file + " or its folder, so its key doesn't count\n" +
		"if the host's /etc/ssh has that key, let only yourself write there, or pin it"
}
