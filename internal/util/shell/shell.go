// Package shell quotes strings for a POSIX shell, and assembles scripts from their files. Nothing else in the program does.
package shell

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Quote makes a word that means just this text. The text has no NUL.
func Quote(text string) string {
	return "'" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}

// Words makes words that mean just these texts.
func Words(texts ...string) string {
	return strings.Join(lists.Map(texts, Quote), " ")
}

// plain is a word that means itself to every shell.
var plain = regexp.MustCompile(`^[A-Za-z0-9_@%+=:,./-]+$`)

// Line is a command for a person to paste, with quotes only where they are needed.
func Line(args ...string) string {
	words := make([]string, len(args))
	for i, arg := range args {
		if words[i] = arg; !plain.MatchString(arg) {
			words[i] = Quote(arg)
		}
	}
	return strings.Join(words, " ")
}

// Vars are variables of a script by name. Values are written as by [fmt.Sprint], and a bool
// as 1 or 0.
type Vars map[string]any

// Assign sets variables, one a line, in front of a script that uses them.
func Assign(vars Vars) string {
	var text strings.Builder
	for _, name := range slices.Sorted(maps.Keys(vars)) {
		value := vars[name]
		if yes, ok := value.(bool); ok {
			value = map[bool]int{true: 1}[yes]
		}
		text.WriteString(name + "=" + Quote(fmt.Sprint(value)) + "\n")
	}
	return text.String()
}

// WithoutComments removes the lines of a script that are only comments, except shellcheck's
// directives. They are a quarter of what would go to each host. The script must have no text in which such a line means something
// else.
func WithoutComments(script string) string {
	return lists.WithoutLines(script, func(line string) bool {
		return strings.HasPrefix(strings.TrimLeft(line, " \t"), "#") && !strings.Contains(line, "# shellcheck ")
	})
}

// Decode is the script that runs the word of [Argument], which it has as $1.
const Decode = `eval "$(printf %b "$1")"`

// Argument makes the arguments by which a sh runs a script, which has no secret. Every login shell reads the
// quoted word alike, since what one of them would change is written in octal.
func Argument(script string) string {
	var word strings.Builder
	for _, b := range []byte(script) {
		if b < ' ' || b > '~' || strings.IndexByte(`'\!`, b) >= 0 {
			fmt.Fprintf(&word, `\0%03o`, b)
		} else {
			word.WriteByte(b)
		}
	}
	return " -c '" + Decode + "' sh '" + word.String() + "'"
}
