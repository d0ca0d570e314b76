package release

import (
	"path"
	"regexp"
	"slices"
	"strings"
)

var link = regexp.MustCompile(`\[([^\]\n]+)\]\(([^):#\s]+)(?:#[^)\s]*)?\)`)

// withoutDeadLinks replaces the links of a page that lead to none of the archive's files by their path in the source.
func withoutDeadLinks(page, text string, archived []string) string {
	return link.ReplaceAllStringFunc(text, func(whole string) string {
		part := link.FindStringSubmatch(whole)
		words, target := part[1], path.Join(path.Dir(page), part[2])
		switch {
		case slices.Contains(archived, target):
			return whole
		case strings.Trim(words, "`") == target:
			return "`" + target + "` in the source"
		}
		return words + " (`" + target + "` in the source)"
	})
}
