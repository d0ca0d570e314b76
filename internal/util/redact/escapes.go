package redact

import (
	"html"
	"strconv"
	"strings"
	"unicode/utf16"
	"unicode/utf8"
)

// longestEscape is how many bytes one byte of a secret takes at most, such as %252525XX.
const longestEscape = 9

// mostBackslashes is how many backslashes may stand before a character.
const mostBackslashes = 32

// coreutils interrupts a quoted word for characters that it escapes:
//
//	'Pa'$'\303\237''wort'
const seamBefore, seamAfter = `'$'`, `''`

// short are characters that have a letter of their own after a backslash.
var short = map[string]string{"\n": "n", "\r": "r", "\t": "t", "\f": "f", "\b": "b", "\v": "v", "\a": "a", "\x1b": "E"}

// reading compares a text with a form.
type reading struct {
	of   *form
	text string
	// escaped is % in a URL, & in HTML and ' in a quoted word of a shell, which always escape it. "" is anything else,
	// where they stand as they are.
	escaped string
}

// match returns where a character ends that stands in the text at a place, escaped or not: as in URLs, HTML and JSON,
// and by backslashes. Programs differ in what they escape. It returns -1 for another character.
func (r reading) match(at int, char string) int {
	end := r.matchHere(at, char)
	if end < 0 && strings.HasPrefix(r.text[at:], seamBefore) {
		end = r.matchHere(at+len(seamBefore), char)
	}
	isEscaped := end > at+len(char) && char != "'"
	// The two apostrophes may also be the secret's own.
	if isEscaped && strings.HasPrefix(r.text[end:], seamAfter) && !strings.Contains(r.of.text, char+seamAfter) {
		end += len(seamAfter)
	}
	return end
}

func (r reading) matchHere(at int, char string) int {
	text := r.text
	if char == "'" && r.escaped == char {
		for _, quote := range []string{`'\''`, `'"'"'`} {
			if strings.HasPrefix(text[at:], quote) {
				return at + len(quote)
			}
		}
		return -1
	}
	// Each level of quotes adds backslashes, so their number doesn't count.
	i := at
	for i < min(len(text), at+mostBackslashes) {
		if text[i] == '\\' {
			i++
		} else if end := percent(text, i, '\\'); end > 0 {
			i = end
		} else {
			break
		}
	}
	rest := text[i:]
	switch {
	case char == `\`:
		return i
	case rest == "":
		return -1
	case strings.HasPrefix(rest, char) && char != r.escaped:
		return i + len(char)
	case r.of.code && (char == "+" && rest[0] == '-' || char == "/" && rest[0] == '_'): // the alphabet for URLs
		return i + 1
	case char == " " && rest[0] == '+':
		return i + 1
	case char == "\n" && strings.HasPrefix(rest, "\r\n"): // from a terminal
		return i + 2
	case !utf8.ValidString(char) && strings.HasPrefix(rest, "\uFFFD"):
		return i + len("\uFFFD")
	case rest[0] == '&':
		if end := strings.IndexByte(rest[:min(len(rest), longestEscape)], ';') + 1; end > 0 && html.UnescapeString(rest[:end]) == char {
			return i + end
		}
		return -1
	case rest[0] == '%':
		for _, b := range []byte(char) {
			if i = percent(text, i, b); i < 0 {
				return -1
			}
		}
		return i
	case i == at && !strings.HasSuffix(text[:at], `\`): // a backslash of the form may have taken it
		return -1
	case short[char] != "" && rest[0] == short[char][0]:
		return i + 1
	case rest[0] == 'u':
		return inJSON(text, i, char)
	}
	return numbered(text, i, char)
}

// numbered returns where a character ends whose bytes stand in a text as \xc3 or \303. The first backslash is before a
// place; -1 if it doesn't stand there.
func numbered(text string, at int, char string) int {
	for i, b := range []byte(char) {
		for i > 0 && at < len(text) && text[at] == '\\' {
			at++
		}
		if len(text) < at+3 {
			return -1
		}
		if octal, err := strconv.ParseUint(text[at:at+3], 8, 8); (err != nil || octal != uint64(b)) && (text[at] != 'x' || !isHex(text[at+1:at+3], uint16(b))) {
			return -1
		}
		at += 3
	}
	return at
}

// percent returns where a byte ends that stands in a text as in a URL, perhaps in one of a URL; -1 if none does.
func percent(text string, at int, b byte) int {
	if at >= len(text) || text[at] != '%' {
		return -1
	}
	for at++; ; at += 2 {
		if len(text) < at+2 {
			return -1
		}
		if isHex(text[at:at+2], uint16(b)) {
			return at + 2
		}
		if text[at:at+2] != "25" {
			return -1
		}
	}
}

// inJSON returns where a character ends that stands in a text as in JSON. The first u is at a place; -1 if none does.
func inJSON(text string, at int, char string) int {
	r, _ := utf8.DecodeRuneInString(char)
	for i, unit := range utf16.Encode([]rune{r}) {
		if i > 0 {
			for at < len(text) && text[at] == '\\' {
				at++
			}
		}
		if len(text) < at+5 || text[at] != 'u' || !isHex(text[at+1:at+5], unit) {
			return -1
		}
		at += 5
	}
	return at
}

func isHex(digits string, number uint16) bool {
	n, err := strconv.ParseUint(digits, 16, 16)
	return err == nil && uint16(n) == number
}
