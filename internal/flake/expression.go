package flake

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/nix"
)

// front is the function that reads a map of ours or of another tool; see the heads of nix/readers/default.nix and nix/contract.nix.
var front = sync.OnceValue(func() string {
	return fmt.Sprintf(`let definitions = builtins.fromJSON %s; clan = %s; in (%s) { inherit definitions clan; deployRs = %s; colmena = %s; hive = %s; sharedPkgs = %s;
contract = (%s) { inherit definitions; inherit (clan null) refusalOf; uses = %s; profilesWith = %s; }; }`,
		nixString(schema.Fields()), nix.Clan, nix.Readers, nix.DeployRS, nix.Colmena, nix.Hive, nix.SharedPkgs, nix.Contract, nix.Uses, nix.Profiles)
})

// reading is the beginning of a text for --apply. The nodes of a hive that it names may share their packages.
func (r Request) reading(together ...string) string {
	_, attribute, _ := strings.Cut(r.Ref, "#")
	isHive := r.hive || strings.TrimPrefix(attribute, ".") == layer.RawHive
	return fmt.Sprintf("value: let read = %s; in (read %t %s %s)", front(), isHive, nixList(together), r.mapValue())
}

// mapValue is the expression for the map, given the attribute's value as `value`.
func (r Request) mapValue() string {
	switch {
	case r.inFile():
		return r.fileMapValue()
	case r.impliedNodes != nil:
		return fmt.Sprintf("((read false [ ] value).withNodes %s)", nixList(r.impliedNodes))
	}
	return "value"
}

// mapExpression is the text for --apply that returns the map without its systems.
func (r Request) mapExpression() string {
	function, patterns := ".answer ", "null"
	if r.atOnce {
		function = ".answerAtOnce "
	}
	if names := r.namePatterns(); names != nil {
		patterns = nixList(names)
	}
	return r.reading() + function + patterns
}

// shareExpression is [Request.mapExpression] for exactly these nodes of another tool.
func (r Request) shareExpression(names []string) string {
	return r.reading() + ".share " + nixList(names)
}

// namePatterns are regular expressions for the names of all nodes that the request can select; nil if it needs the
// settings of all nodes, as for a tag.
func (r Request) namePatterns() (patterns []string) {
	for _, selector := range slices.Concat(r.Include, r.Exclude) {
		if r.AllSettings || slices.ContainsFunc(selector.Terms, func(t nodemap.Term) bool { return t.Kind == nodemap.TagPattern }) {
			return nil
		}
	}
	if r.Include == nil {
		return nil
	}
	for i, selector := range slices.Concat(r.Include, r.Exclude) {
		for _, reading := range selector.Readings() {
			if i < len(r.Include) || reading.Profile != "" { // only a node's settings say whether it has a profile
				patterns = append(patterns, reading.Terms[0].Value) // a dot in an exact name only matches more
			}
		}
	}
	return patterns
}

// systemsExpression is the text for --apply that traces the named systems, each behind the mark.
func (r Request) systemsExpression(mark string, names []string) string {
	return r.readingSystems(names) + ".announce " + nixString(mark) + " " + nixList(names)
}

// headStartExpression is [Request.systemsExpression] for those candidates that the run will probably need, after a [preface].
func (r Request) headStartExpression(mark string, candidates []candidate) string {
	text, _ := json.Marshal(candidates)
	return fmt.Sprintf("%s.headStart %s (builtins.fromJSON %s)", r.readingSystems(namesOf(candidates)), nixString(mark), nixString(string(text)))
}

// readingSystems is [Request.reading] for a process that evaluates these systems.
func (r Request) readingSystems(names []string) string {
	if r.byConfiguration {
		// Only the named configurations are touched, so that a mistake in another one doesn't matter.
		return fmt.Sprintf("value: let nodes = map (name: { inherit name; toplevel = value.${name}; }) %s; in ((%s) false [ ] nodes)", nixList(names), front())
	}
	nodes := lists.Distinct(lists.Map(names, nodeOf))
	return r.reading(nodes[:min(len(nodes), mostTogether)]...)
}

// mostTogether is how many nodes of one process may share their packages. No process has the memory for more real systems.
const mostTogether = 32

func nixList(texts []string) string {
	return strings.Join(slices.Concat([]string{"["}, lists.Map(texts, nixString), []string{"]"}), " ")
}

// nixString writes a text as a Nix string literal. Nix strings hold no NUL
// byte; it is dropped.
func nixString(text string) string {
	return `"` + strings.NewReplacer(
		`\`, `\\`,
		`"`, `\"`,
		`$`, `\$`, // no interpolation
		"\n", `\n`,
		"\r", `\r`, // Nix reads a raw carriage return as a newline
		"\x00", "",
	).Replace(text) + `"`
}
