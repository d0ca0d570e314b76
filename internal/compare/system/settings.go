package system

import (
	"regexp"
	"slices"
	"strings"
)

// This file finds the keys and values in any kind of text.

// setting has its key in snake case. The section comes first, as in database_type.
type setting struct{ key, value string }

var (
	// keyAndValue matches a variable, a line of INI, TOML, YAML or JSON, an entry of a PHP array, or an option.
	keyAndValue = regexp.MustCompile(`(?:--([\w.-]+) |([\w.-]+)["']?\s*(?:=>|=|:))\s*["']?([^\s"',;{\[]*)`)
	// sectionStart matches a heading of INI or TOML, and a key of YAML or JSON that opens a map.
	sectionStart = regexp.MustCompile(`^\[+([\w.-]+)\]+$|^["']?([\w.-]+)["']?\s*(?::|[:=]?\s*\{)$`)
)

// allSettings returns those of the service's unit, commands and configuration files.
func (s *Service) allSettings() (all []setting) {
	for _, text := range slices.Concat(s.Settings["Environment"], s.commands, s.configs) {
		all = append(all, settingsIn(text)...)
	}
	return all
}

func settingsIn(text string) (all []setting) {
	var open []section
	for line := range strings.Lines(text) {
		trimmed := strings.TrimSpace(line)
		if trimmed == "" || trimmed[0] == '#' {
			continue
		}
		indent := len(line) - len(strings.TrimLeft(line, " \t"))
		for len(open) > 0 && open[len(open)-1].indent >= indent {
			open = open[:len(open)-1]
		}
		if m := sectionStart.FindStringSubmatch(trimmed); m != nil {
			if m[1] != "" {
				open = []section{{m[1], -1}}
			} else {
				open = append(open, section{m[2], indent})
			}
			continue
		}
		for _, m := range keyAndValue.FindAllStringSubmatch(trimmed, -1) {
			key := m[1] + m[2]
			if len(open) > 0 {
				key = open[len(open)-1].name + "_" + key
			}
			all = append(all, setting{snakeCase(key), m[3]})
		}
	}
	return all
}

// section lasts until a line that is indented no further than its heading. One of INI lasts until the next.
type section struct {
	name   string
	indent int
}

var wordBreak = regexp.MustCompile(`([a-z])([A-Z])|[-.]`)

func snakeCase(key string) string {
	return strings.ToLower(wordBreak.ReplaceAllString(strings.TrimLeft(key, "-"), "${1}_$2"))
}
