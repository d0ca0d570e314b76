// Package textdiff makes unified diffs of a bounded length, without keys, passwords and their hashes. It is pure.
package textdiff

import (
	"crypto/sha256"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"github.com/aymanbagabas/go-udiff"

	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// MostLines and MostBytes bound a diff.
const (
	MostLines = 400
	MostBytes = 32 << 10
)

// Diff leads from one text to another.
type Diff struct {
	// Text is the unified diff, with its two titles; empty if the texts are the same but for secrets. A long one ends with a line that says so.
	Text string
	// Added and Removed count lines, also those that Text lacks.
	Added, Removed int
	// Rest is a digest of the lines that Text lacks; empty if it has all.
	Rest string
}

// Unified compares two texts, which have the titles from and to.
func Unified(from, to, before, after string) Diff {
	before, after = withoutCredentials(before, after)
	before, after = withoutKeys(before), withoutKeys(after)
	text, err := udiff.ToUnified(from, to, before, udiff.Lines(before, after), udiff.DefaultContextLines)
	if err != nil {
		return Diff{}
	}
	d, lines, size := Diff{Text: text}, strings.SplitAfter(text, "\n"), 0
	for i, line := range lines {
		switch {
		case i < 2:
		case strings.HasPrefix(line, "+"):
			d.Added++
		case strings.HasPrefix(line, "-"):
			d.Removed++
		}
	}
	for i, line := range lines[:len(lines)-1] {
		if size += len(line); i == MostLines || size > MostBytes {
			d.Text = strings.Join(lines[:i], "") + fmt.Sprintf("… and %d more lines\n", len(lines)-1-i)
			d.Rest = fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(lines[i:], ""))))
			break
		}
	}
	return d
}

// withoutCredentials hides passwords and tokens. A line in which nothing else changes gets a remark, so that the diff still has it.
func withoutCredentials(before, after string) (string, string) {
	var hiddenBefore, hiddenAfter strings.Builder
	plain, hidden := map[string]string{}, map[string]bool{}
	for line := range strings.Lines(before) {
		plain[line] = redact.Credentials(line)
		hidden[plain[line]] = true
		hiddenBefore.WriteString(plain[line])
	}
	for line := range strings.Lines(after) {
		shown, known := plain[line]
		if !known {
			shown = redact.Credentials(line)
		}
		if !known && hidden[shown] {
			shown = strings.TrimSuffix(shown, "\n") + " (changed)\n"
		}
		hiddenAfter.WriteString(shown)
	}
	return hiddenBefore.String(), hiddenAfter.String()
}

// passwordHash matches what crypt(3) and htpasswd make.
var passwordHash = regexp.MustCompile(`\$(?:[1567y]|2[abxy]|gy|apr1|argon2i?d?)\$[./A-Za-z0-9$=,+]{20,}`)

// withoutKeys hides what is a secret by its form. It needs the whole text: a hunk may have only the middle of a key.
func withoutKeys(text string) string {
	return passwordHash.ReplaceAllLiteralString(redact.Redactor{}.Text(text), redact.Mark)
}

// IsText reports whether people can read a content.
func IsText(content string) bool {
	return utf8.ValidString(content) && !strings.Contains(content, "\x00")
}
