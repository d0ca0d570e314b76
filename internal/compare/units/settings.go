package units

import (
	"iter"
	"slices"
	"strings"
)

// assignments yields the lines of a unit file. The heading of a section comes as a setting without a key.
func assignments(text string) iter.Seq2[setting, string] {
	return func(yield func(setting, string) bool) {
		section := ""
		for line := range strings.Lines(strings.ReplaceAll(text, "\\\n", " ")) {
			line = strings.TrimSpace(line)
			if line == "" || line[0] == '#' || line[0] == ';' {
				continue
			}
			key, value, _ := strings.Cut(line, "=")
			if line[0] == '[' {
				section, key = strings.Trim(line, "[]"), ""
			}
			if section != "Install" && !yield(setting{section, strings.TrimSpace(key)}, strings.TrimSpace(value)) {
				return
			}
		}
	}
}

// Settings has the values of each key of a unit, or of another file of systemd, whatever their section is.
type Settings map[string][]string

// cumulative are the keys that an empty value doesn't reset for systemd, although it does for switch-to-configuration.
var cumulative = []string{"After", "Before", "Wants", "Requires", "BindsTo", "Upholds", "OnSuccess", "RequiresMountsFor", "WantsMountsFor"}

// Parse reads a file and its drop-ins as systemd does.
func Parse(text string) Settings {
	all := Settings{}
	for s, value := range assignments(text) {
		if value != "" {
			all.Add(s.key, value)
		} else if !slices.Contains(cumulative, s.key) {
			delete(all, s.key)
		}
	}
	return all
}

// Add appends values to those of a key.
func (s Settings) Add(key string, values ...string) { s[key] = append(s[key], values...) }

// Words returns the space-separated values of some keys.
func (s Settings) Words(keys ...string) (all []string) {
	for _, key := range keys {
		all = append(all, strings.Fields(strings.Join(s[key], " "))...)
	}
	return all
}

// Last returns the value that counts for a key which takes only one.
func (s Settings) Last(key string) string {
	if len(s[key]) == 0 {
		return ""
	}
	return s[key][len(s[key])-1]
}

// Flag reports whether a boolean setting is on.
func (s Settings) Flag(key string) bool { return isOn(s.Last(key)) }

// Says reports whether the last value of a boolean setting is this one. NixOS writes "false" to turn one off.
func (s Settings) Says(key string, isOn bool) bool {
	if isOn {
		return s.Flag(key)
	}
	return s.Last(key) == "false"
}

func isOn(value string) bool { return slices.Contains([]string{"1", "yes", "true", "on"}, value) }
