package input

import (
	"cmp"
	"encoding/base64"
	"regexp"
	"slices"
	"strings"
)

// block is a PEM block in any layout. Its body has no dash, so a block with headers is none.
var block = regexp.MustCompile(`(-----BEGIN [A-Z0-9 ]+-----)([^-]*)(-----END [A-Z0-9 ]+-----)`)

// Key returns a file with a key in its clean form, and what kept it from that, as [Flaw] does. On its way through a variable,
// a PEM block may have got quotes, blanks or \n in the place of its line ends, or base64 around it.
func Key(raw string) (clean, flaw string) {
	clean = Lines(raw)
	if inner, err := base64.StdEncoding.DecodeString(clean); err == nil && block.Match(inner) {
		clean, _ = Key(string(inner))
		return clean, "base64 around the key"
	}
	parts := block.FindStringSubmatch(clean)
	if parts == nil || strings.HasPrefix(clean, parts[1]+"\n") && strings.Contains(clean, "\n"+parts[3]+"\n") {
		return clean, Flaw(raw)
	}
	lines := []string{parts[1]}
	body := strings.NewReplacer(`\n`, "", `\r`, "", " ", "", "\t", "", "\n", "").Replace(parts[2])
	for line := range slices.Chunk([]byte(body), 64) {
		lines = append(lines, string(line))
	}
	if !strings.Contains(parts[2], "\n") {
		flaw = "the whole key in one line"
	}
	return strings.Join(append(lines, parts[3], ""), "\n"), cmp.Or(flaw, "other text around the key")
}
