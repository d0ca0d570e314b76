package drift

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff"
)

// mostLines and mostBytes bound a diff.
const (
	mostLines = 400
	mostBytes = 32 << 10
)

// Diff is a unified diff from the text that a file has on the host to the one that is wanted. It is empty if one of them is
// not a text, or if both are the same. A long one ends with a line that says so.
func Diff(path, node string, found, wanted []byte) string {
	if !isText(found) || !isText(wanted) {
		return ""
	}
	old, text := string(found), string(wanted)
	diff, err := udiff.ToUnified(path+" on "+node, path+" as wanted", old, udiff.Lines(old, text), udiff.DefaultContextLines)
	if err != nil {
		return ""
	}
	lines := strings.SplitAfter(diff, "\n")
	size := 0
	for i, line := range lines {
		if size += len(line); i == mostLines || size > mostBytes {
			return strings.Join(lines[:i], "") + fmt.Sprintf("… and %d more lines\n", len(lines)-1-i)
		}
	}
	return diff
}

func isText(content []byte) bool { return utf8.Valid(content) && !bytes.ContainsRune(content, 0) }
