package screen

import (
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Shared is a text that several nodes have.
type Shared struct {
	Key string
	// text is that of the first node; varies is set if another node's is only similar.
	text   string
	varies bool
	Nodes  []string
}

// Share adds a node's text to those with the same key, or as a new one.
func Share(all []Shared, node, key, text string) []Shared {
	i := slices.IndexFunc(all, func(s Shared) bool { return s.Key == key })
	if i < 0 || slices.Contains(all[i].Nodes, node) && all[i].text != text {
		return append(all, Shared{Key: key, text: text, Nodes: []string{node}})
	}
	all[i].varies = all[i].varies || all[i].text != text
	if !slices.Contains(all[i].Nodes, node) {
		all[i].Nodes = append(all[i].Nodes, node)
	}
	return all
}

// particular matches addresses, fingerprints, hashes and numbers.
var particular = regexp.MustCompile(`SHA256:\S+|\b[0-9a-z]{32}\b|\b[0-9a-f]*:[0-9a-f]*:[0-9a-f:]+|\b\d[\w.-]*`)

// gist is the first line of a node's text, without what differs from host to host anyway.
func gist(node, text string) string {
	first, _, _ := strings.Cut(text, "\n")
	name := regexp.MustCompile(`\b` + regexp.QuoteMeta(report.Printable(node)) + `\b`)
	return particular.ReplaceAllString(name.ReplaceAllString(first, ""), "")
}

// mostNodes is how many nodes a short list names.
const mostNodes = 12

// SomeNodes names nodes, however many there are.
func SomeNodes(nodes []string) string { return lists.Some(nodes, mostNodes, mostNodes/2) }

// jointCommands returns the commands of several nodes, each once, by purpose. Calls of deploy-ssh
// that differ only in their node become one call for all these nodes.
func jointCommands(results []report.Result) [][]report.Command {
	var purposes []string
	lines := map[string][]Shared{}
	for _, r := range results {
		for _, c := range r.Commands {
			if lines[c.Purpose] == nil {
				purposes = append(purposes, c.Purpose)
			}
			lines[c.Purpose] = Share(lines[c.Purpose], r.Node, selecting(c.Line, r.Node, nil), c.Line)
		}
	}
	all := make([][]report.Command, len(purposes))
	for i, purpose := range purposes {
		for _, s := range lines[purpose] {
			// A line that already names several nodes is that of each of them.
			if c := (report.Command{Purpose: purpose, Line: selecting(s.text, s.Nodes[0], s.Nodes)}); !slices.Contains(all[i], c) {
				all[i] = append(all[i], c)
			}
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
