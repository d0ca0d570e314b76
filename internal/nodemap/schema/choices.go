package schema

import (
	"regexp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/nearest"
)

// choices matches a pattern that is only a list of words, such as ^(auto|always|never)$.
var choices = regexp.MustCompile(`^\^\(([a-z0-9|-]+)\)\??\$$`)

// nearestChoice suggests the word that was probably meant, if the rule allows only certain words.
func nearestChoice(rule, text string) string {
	list := choices.FindStringSubmatch(Pattern(rule))
	if list == nil {
		return ""
	}
	return nearest.Hint(text, strings.Split(list[1], "|"))
}
