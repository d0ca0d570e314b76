package secret

import (
	"encoding/json"
	"slices"
	"strings"
	"unicode"

	"github.com/charmbracelet/x/ansi"
)

// OneLine makes any output a printable line, in which a [Redactor] still finds secrets.
func OneLine(text string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case unicode.IsSpace(r):
			return ' '
		case !unicode.IsPrint(r):
			return '\uFFFD'
		}
		return r
	}, strings.TrimSpace(strings.ToValidUTF8(colour.ReplaceAllString(text, ""), "\uFFFD")))
}

// reworded returns what becomes of a secret before the redactor sees it. Whoever changes a host's text in another way
// must add that here.
func reworded(text string) (others []string) {
	line, _ := strings.CutSuffix(text, "\n")
	valid := strings.ToValidUTF8(line, "\uFFFD")
	var each []string
	for part := range strings.SplitSeq(line, "\n") {
		each = append(each, OneLine(part))
	}
	others = []string{
		strings.Trim(line, " \t"),                  // a shell's read
		strings.Join(strings.Fields(line), " "),    // our own errors
		strings.ReplaceAll(line, "\t", "        "), // systemd's strip_tab_ansi
		colour.ReplaceAllString(line, ""),          // [Redactor.Text]
		valid, ansi.Strip(valid),                   // logs of steps, Nix and units
		OneLine(line), strings.Join(each, "\n"), // answers of checks
	}
	var value any
	if json.Unmarshal([]byte(text), &value) == nil {
		if _, object := value.(map[string]any); object { // we write the JSON of a fact anew
			sorted, _ := json.Marshal(value)
			others = append(others, string(sorted))
		}
	}
	slices.Sort(others)
	return slices.DeleteFunc(slices.Compact(others), func(other string) bool { return other == "" || other == line })
}
