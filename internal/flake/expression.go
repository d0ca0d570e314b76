package flake

import (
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
	return fmt.Sprintf(`let definitions = builtins.fromJSON %s; clan = %s; in (%s) { inherit definitions clan; deployRs = %s; colmena = %s; hive = %s;
contract = (%s) { inherit definitions; inherit (clan null) refusalOf; uses = %s; profilesWith = %s; }; }`,
		nixString(schema.Fields()), nix.Clan, nix.Readers, nix.DeployRS, nix.Colmena, nix.Hive, nix.Contract, nix.Uses, nix.Profiles)
})

// reading is the beginning of a text for --apply.
func (r Request) reading() string {
	_, attribute, _ := strings.Cut(r.Ref, "#")
	return fmt.Sprintf("value: let read = %s; in (read %t %s)", front(), r.hive || strings.TrimPrefix(attribute, ".") == layer.RawHive, r.mapValue())
}

// mapValue is the expression for the map, given the attribute's value as `value`.
func (r Request) mapValue() string {
	switch {
	case r.inFile():
		return r.fileMapValue()
	case r.impliedNodes != nil:
		return fmt.Sprintf("((read false value).withNodes %s)", nixList(r.impliedNodes))
	}
	return "value"
}

// mapExpression is the text for --apply that returns the map without its systems.
func (r Request) mapExpression() string {
	patterns := "null"
	if names := r.namePatterns(); names != nil {
		patterns = nixList(names)
	}
	return r.reading() + ".answer " + patterns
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
	if r.byConfiguration {
		// Only the named configurations are touched, so that a mistake in another one doesn't matter.
		return fmt.Sprintf("value: let names = %s; nodes = map (name: { inherit name; toplevel = value.${name}; }) names; in ((%s) false nodes).announce %s names",
			nixList(names), front(), nixString(mark))
	}
	function := ".announce "
	if r.withSettings {
		function = ".announceAndShare "
	}
	return r.reading() + function + nixString(mark) + " " + nixList(names)
}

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
