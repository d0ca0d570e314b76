package activate

import (
	"regexp"
	"slices"
	"strings"
)

// decrypting matches the line with which agenix begins a secret (modules/age.nix). Its group is the secret's name.
var decrypting = regexp.MustCompile(`^decrypting '.*' to '(?:.*/)?([\w.@+-]{1,100})'\.\.\.$`)

// takeAgenix notes the secrets that age or rage can't decrypt, unless an earlier snippet has failed.
func (s *logScanner) takeAgenix(line string) {
	switch m := decrypting.FindStringSubmatch(line); {
	case m != nil:
		s.secret = m[1]
	case strings.HasSuffix(line, "...") || len(s.messages.Snippets) > 0:
		s.secret = ""
	case s.secret != "" && len(line) <= maxQuote && hasAnyPrefix(line, "age: error: ", "Error: "):
		s.messages.Undecrypted = add(s.messages.Undecrypted, s.secret)
		s.ageErrors = add(s.ageErrors, line)
	}
}

// explainSnippet picks the lines that explain the first failed snippet. After an error of age, the others are only its consequences.
func (s *logScanner) explainSnippet() []string {
	if len(s.ageErrors) == 0 {
		return explaining(s.recent)
	}
	warnings := slices.DeleteFunc(slices.Clone(s.recent), func(line string) bool { return !strings.HasPrefix(line, "[agenix] WARNING") })
	lines := slices.Concat(s.ageErrors, warnings)
	return lines[:min(len(lines), maxQuotes)]
}
