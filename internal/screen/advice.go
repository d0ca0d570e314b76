package screen

import (
	"cmp"
	"regexp"
	"strings"
)

var (
	// settingToPaste matches a setting of Nix in backticks at the end of a line, or one that is an indented line.
	settingToPaste = regexp.MustCompile("(?m) `[\\w.]+ = [^`\\n]*;`$|\\n +[\\w.]+ = [^`'\\n]*;( # .{1,30})?$")
	// nixWord matches a string, or what lies between two spaces outside of strings.
	nixWord = regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|\S)+`)
)

// Advice is [Flow] for our own sentences, which may end in a setting to paste.
func (s Layout) Advice(head, text, under string) string {
	return Flow(head, s.withSettingsInLines(text, under), under, s.prose())
}

// withSettingsInLines spreads a setting over several lines, which Nix reads alike, if the terminal would break it in the middle of a
// word. A log keeps it on one.
func (s Layout) withSettingsInLines(text, under string) string {
	if !s.isTerminal {
		return text
	}
	room := s.Width - Columns(under)
	return settingToPaste.ReplaceAllStringFunc(text, func(quoted string) string {
		if Columns(strings.TrimPrefix(quoted, "\n")) <= room {
			return quoted
		}
		return "\n" + nixLines(strings.Trim(quoted, "\n `"), room)
	})
}

// nixLines indents a setting, with each attribute of a set on a line of its own. Other lines break between words.
func nixLines(setting string, room int) string {
	const step = "  "
	var lines []string
	indent, line := step, ""
	endLine := func() {
		if line != "" {
			lines = append(lines, line)
		}
		line = ""
	}
	for _, word := range nixWord.FindAllString(setting, -1) {
		if strings.HasPrefix(word, "}") {
			endLine()
			indent = cmp.Or(strings.TrimPrefix(indent, step), step)
		}
		switch {
		case line == "":
			line = indent + word
		case Columns(line+" "+word) > room:
			endLine()
			line = indent + step + word
		default:
			line += " " + word
		}
		if word == "{" {
			indent += step
		}
		if word == "{" || strings.HasSuffix(word, ";") {
			endLine()
		}
	}
	endLine()
	return strings.Join(lines, "\n")
}
