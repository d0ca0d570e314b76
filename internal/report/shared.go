package report

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// GroupBy puts the items with the same key together, in the order of their first ones.
func GroupBy[T any, K comparable](items []T, keyOf func(T) K) [][]T {
	var groups [][]T
	places := map[K]int{}
	for _, item := range items {
		key := keyOf(item)
		if _, known := places[key]; !known {
			places[key], groups = len(groups), append(groups, nil)
		}
		groups[places[key]] = append(groups[places[key]], item)
	}
	return groups
}

// shared is a text that several nodes have.
type shared struct {
	key string
	// text is that of the first node; varies is set if another node's is only similar.
	text   string
	varies bool
	nodes  []string
}

// share adds a node's text to those with the same key, or as a new one.
func share(all []shared, node, key, text string) []shared {
	i := slices.IndexFunc(all, func(s shared) bool { return s.key == key })
	if i < 0 || slices.Contains(all[i].nodes, node) && all[i].text != text {
		return append(all, shared{key: key, text: text, nodes: []string{node}})
	}
	all[i].varies = all[i].varies || all[i].text != text
	if !slices.Contains(all[i].nodes, node) {
		all[i].nodes = append(all[i].nodes, node)
	}
	return all
}

// particular matches addresses, fingerprints, hashes and numbers.
var particular = regexp.MustCompile(`SHA256:\S+|\b[0-9a-z]{32}\b|\b[0-9a-f]*:[0-9a-f]*:[0-9a-f:]+|\b\d[\w.-]*`)

// gist is the first line of a node's text, without what differs from host to host anyway.
func gist(node, text string) string {
	first, _, _ := strings.Cut(text, "\n")
	name := regexp.MustCompile(`\b` + regexp.QuoteMeta(Printable(node)) + `\b`)
	return particular.ReplaceAllString(name.ReplaceAllString(first, ""), "")
}

// mostNodes is how many nodes a short list names.
const mostNodes = 12

// someNodes names nodes, however many there are.
func someNodes(nodes []string) string {
	if len(nodes) > mostNodes {
		return fmt.Sprintf("%s and %d more", strings.Join(nodes[:mostNodes/2], ", "), len(nodes)-mostNodes/2)
	}
	return strings.Join(nodes, ", ")
}

// jointCommands returns the commands of several nodes, each once, by purpose. Calls of deploy-ssh
// that differ only in their node become one call for all these nodes.
func jointCommands(results []Result) [][]Command {
	var purposes []string
	lines := map[string][]shared{}
	for _, r := range results {
		for _, c := range r.Commands {
			if lines[c.Purpose] == nil {
				purposes = append(purposes, c.Purpose)
			}
			lines[c.Purpose] = share(lines[c.Purpose], r.Node, selecting(c.Line, r.Node, nil), c.Line)
		}
	}
	all := make([][]Command, len(purposes))
	for i, purpose := range purposes {
		for _, s := range lines[purpose] {
			all[i] = append(all[i], Command{purpose, selecting(s.text, s.nodes[0], s.nodes)})
		}
	}
	return all
}

// selecting changes a call of deploy-ssh that selects one node so that it selects others.
func selecting(line, node string, others []string) string {
	words := strings.Split(line, " ")
	if words[0] != "deploy-ssh" {
		return line
	}
	flags := false
	for i := 2; i < len(words) && words[i] != "--"; i++ {
		switch {
		case words[i] == node && words[i-1] == "--on":
			words[i] = strings.Join(others, ",")
			return strings.Join(words, " ")
		case words[i] == node && !flags && i <= 3: // after the verb, or after the flake
			words[i] = strings.Join(others, " ")
			return strings.Join(words, " ")
		}
		flags = flags || strings.HasPrefix(words[i], "-")
	}
	return line
}
