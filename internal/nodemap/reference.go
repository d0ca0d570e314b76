package nodemap

import "strings"

const (
	// DefaultFlake is the flake of a command that names none.
	DefaultFlake = "."
	// Attribute is where a flake has its node map, unless a reference names another attribute.
	Attribute = "nodes"
	// Configurations is the attribute that stands in for a missing map.
	Configurations = "nixosConfigurations"
	// Macs is its counterpart for nix-darwin.
	Macs = "darwinConfigurations"
	// Hive is the file in which colmena looks for its hosts where there is no flake.
	Hive = "hive.nix"
)

// IsHive reports whether a word is the path of a file with a hive of colmena.
func IsHive(word string) bool {
	return strings.HasSuffix(word, Hive) && !strings.ContainsAny(word, ":#")
}

// IsFlake reports whether a word is the path or URL of a flake, without an attribute. No verb, node
// or fact has such a name.
func IsFlake(word string) bool {
	place, _, _ := strings.Cut(word, "?")
	return !strings.Contains(word, "#") && !IsHive(word) && (place == "." || place == ".." || strings.ContainsAny(place, "/:"))
}

// WithAttribute completes a reference that names only a flake: . becomes .#nodes.
func WithAttribute(ref string) string {
	if IsFlake(ref) {
		return ref + "#" + Attribute
	}
	return ref
}
