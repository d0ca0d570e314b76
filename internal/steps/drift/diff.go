package drift

import "github.com/deploy-ssh/deploy-ssh/internal/util/textdiff"

// Diff is a unified diff from the text that a file has on the host to the one that is wanted. It is empty if one of them is
// not a text, or if both are the same but for keys and password hashes, which no diff has. A long one ends with a line that says so.
func Diff(path, node string, found, wanted []byte) string {
	before, after := string(found), string(wanted)
	if !textdiff.IsText(before) || !textdiff.IsText(after) {
		return ""
	}
	return textdiff.Unified(path+" on "+node, path+" in the flake", before, after).Text
}
