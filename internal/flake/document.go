package flake

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/othertools"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// document is the contract; its shape is in nix/schema.json.
type document struct {
	Ordered bool
	// OnlyConfigurations says that the map is nothing but a set of configurations.
	OnlyConfigurations bool
	// OnlyDefaults says that it has no nodes, so that it takes them from another output.
	OnlyDefaults bool
	Outline      outline
	Defaults     struct {
		SSH     nodemap.SSH
		Elevate nodemap.Elevation
		Deploy  nodemap.Deploy
		nodemap.Steps
	}
	Rollout    nodemap.Rollout
	Nodes      []nodemap.Node
	Recipients []string
	// Combined is nil where the map has none.
	Combined *struct{}
	Problems []finding
	Theirs   othertools.Found

	// answer is the document as Nix gave it, ref is where it was read, and invalid is what the schema has found.
	answer  []byte
	ref     string
	invalid []settings.Problem
	// defaulted, apart and inBoth are as in [Session], and grows as in [layer.Fleet]; see [Session.complete].
	defaulted, apart, inBoth []string
	grows                    bool
}

func (doc document) has(node string) bool {
	return slices.ContainsFunc(doc.Nodes, func(n nodemap.Node) bool { return n.Name == node })
}

// problem is what nix/contract.nix says is wrong, and where.
type problem struct{ Path, Text string }

// finding is a problem that the flake may resolve.
type finding struct {
	problem
	// Configuration names a node that has no system. The NixOS configuration of that name is its default.
	Configuration string
	// UnlessTheirs names a node whose entry lacks something that another tool's node of that name may have.
	UnlessTheirs string
}

func (p problem) of(ref string) settings.Problem {
	return settings.Problem{Source: ref, Path: p.Path, Text: p.Text}
}

// decode checks and reads the answer of Nix. The mistakes of the map are in the document, and not in the error.
func decode(ref string, answer []byte) (document, error) {
	found, err := schema.Check(schema.Contract, answer)
	if err != nil {
		return document{}, &MapError{Ref: ref, Cause: fmt.Errorf("the answer of nix eval: %w", err)}
	}
	var problems []settings.Problem
	for _, p := range settings.Problems(ref, found) {
		p.Path = inMap(p.Path, answer)
		// A module of all nodes has the same mistake on each.
		if !slices.Contains(problems, p) {
			problems = append(problems, p)
		}
	}
	var doc document
	renamed, err := schema.WithStoredNames(schema.Contract, answer)
	if err == nil {
		err = json.Unmarshal(renamed, &doc)
	}
	if err != nil {
		if len(found) == 0 {
			return document{}, &MapError{Ref: ref, Cause: fmt.Errorf("the answer of nix eval: %w", err)}
		}
		doc = readable(answer)
	}
	doc.answer, doc.ref, doc.invalid = answer, ref, problems
	for i, n := range doc.Nodes {
		doc.Nodes[i].Unread = doc.Theirs.Tool != "" && doc.Theirs.Nodes[n.Name] == nil
	}
	return doc, nil
}

// chosen is the document with the nodes of the request selected. The error also has the problems that were found before.
func (doc document) chosen(r Request, problems []settings.Problem) (document, error) {
	ref := r.Ref
	doc.Nodes = slices.Clone(doc.Nodes)
	unmatched := map[string]int{}
	onlySelection := len(problems) == 0 && !r.Combined
	for i, selector := range nodemap.Select(doc.Nodes, r.Include, r.Exclude) {
		unmatched[selector] = len(problems)
		// Each hint compares with every name, and nobody reads more of them.
		problems = append(problems, settings.Problem{Source: ref, Text: nodemap.Unmatched(selector, i < 20, doc.Nodes)})
	}
	if r.ForChange && !r.Combined {
		nodemap.Withhold(doc.Nodes)
	}
	if r.Combined && len(problems) == 0 {
		if doc.Combined == nil {
			problems = append(problems, noCombined(ref))
		}
		for i, n := range doc.Nodes {
			if doc.Nodes[i].Selected = i == 0; len(n.ProfilesOrder) > 0 {
				problems = append(problems, problem{schema.Location([]string{"nodes", n.Name, "profiles"}), "--combined deploys one NixOS system, and no profiles; leave out the flag"}.of(ref))
			}
		}
		doc.Nodes[0].Combined = true
	}
	if len(problems) == 0 && !slices.ContainsFunc(doc.Nodes, func(n nodemap.Node) bool { return n.Selected }) {
		why := append([]string{"no node is left after the selection"}, nodemap.WithheldNote(doc.Nodes)...)
		problems = append(problems, settings.Problem{Source: ref, Text: strings.Join(why, "; ")})
	}
	if len(problems) > 0 {
		return document{Theirs: doc.Theirs}, &MapError{Ref: ref, Problems: problems, OnlySelection: onlySelection, Tool: doc.Theirs.Tool, Nodes: doc.Nodes, unmatched: unmatched}
	}
	return doc, nil
}

// readable is what an answer has that says more about a wrong map: its own problems, and what selects nodes. A wrong
// shape ends the reading of the rest.
func readable(answer []byte) document {
	var doc document
	doc.Theirs.Unrelated, doc.Theirs.Tool = gjson.GetBytes(answer, "theirs.unrelated").String(), gjson.GetBytes(answer, "theirs.tool").String()
	doc.OnlyDefaults = gjson.GetBytes(answer, "onlyDefaults").Bool()
	_ = json.Unmarshal([]byte(gjson.GetBytes(answer, "outline").Raw), &doc.Outline) // a wrong part is a problem of its own
	_ = json.Unmarshal([]byte(gjson.GetBytes(answer, "problems").Raw), &doc.Problems)
	for _, node := range gjson.GetBytes(answer, "nodes").Array() {
		texts := func(field string) []string { return lists.Map(node.Get(field).Array(), gjson.Result.String) }
		doc.Nodes = append(doc.Nodes, nodemap.Node{Name: node.Get("name").String(), Tags: texts("tags"), ProfilesOrder: texts("profilesOrder")})
	}
	return doc
}

// indexed is a place in the answer: that of a node, and perhaps of one of its modules.
var indexed = regexp.MustCompile(`^nodes\[([0-9]+)\](?:[.]modules\[([0-9]+)\])?`)

// inMap is where the map has what has this place in the answer, whose shape may be wrong elsewhere.
func inMap(place string, answer []byte) string {
	at := indexed.FindStringSubmatch(place)
	if at == nil {
		return place
	}
	node := gjson.GetBytes(answer, "nodes."+at[1])
	written := ""
	if at[2] != "" {
		written = node.Get("modules." + at[2] + ".place").String()
	} else if name := node.Get("name").String(); name != "" {
		written = schema.Location([]string{"nodes", name})
	}
	if written == "" {
		return place
	}
	return written + place[len(at[0]):]
}

func noCombined(ref string) settings.Problem {
	return settings.Problem{Source: ref, Text: "the map has no `combined`, the one system of all nodes; add it beside `nodes`: a derivation, a NixOS configuration, or a store path"}
}
