package screen

import (
	"regexp"
	"strings"
)

var (
	// settingToPaste matches a setting of Nix in backticks at the end of a line.
	settingToPaste = regexp.MustCompile("(?m) `([\\w.]+ = [^`\\n]*;)`$")
	// nixWord matches a string, or what lies between two spaces outside of strings.
	nixWord = regexp.MustCompile(`(?:"(?:[^"\\]|\\.)*"|\S)+`)
)

// Advice is [Flow] for our own sentences. A terminal would break a setting that is too long for it in the middle of a word, so there
// such a setting gets several lines, which Nix reads alike. A log keeps it on one.
func (s Layout) Advice(head, text, under string) string {
	if s.isTerminal {
		room := s.Width - Columns(under)
		text = settingToPaste.ReplaceAllStringFunc(text, func(quoted string) string {
			if Columns(quoted) <= room {
				return quoted
			}
			return "\n" + nixLines(strings.Trim(quoted, " `"), room)
		})
	}
	return Flow(head, text, under, s.prose())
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
			indent = step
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
