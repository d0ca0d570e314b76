package diagnosis

import "regexp"

// noBuilder is how older and newer versions of Nix say that no machine can build a derivation: the platform that
// it needs, and Nix's own.
var noBuilder = regexp.MustCompile(`(?s)(?:error: a|Required system:) '([\w-]{1,32})'.*?(?:but I am a|Current system:) '([\w-]+)'`)

// ForeignPlatform returns the platform for which Nix has found no builder; empty if the build failed for another
// reason, such as a missing feature.
func ForeignPlatform(words string) string {
	m := noBuilder.FindStringSubmatch(builderLine.ReplaceAllString(words, ""))
	if m == nil || m[1] == m[2] {
		return ""
	}
	return m[1]
}
