package systemd

import "strings"

// ParseLine reads the properties of a unit from words of the form KEY=VALUE, as scripts print them in one line. A word without
// "=" continues the value before it, and a repeated property replaces the earlier one.
func ParseLine(name, line string) Unit {
	unit := Unit{"Id": name}
	last := ""
	for word := range strings.FieldsSeq(line) {
		if key, value, ok := strings.Cut(word, "="); ok {
			unit[key] = value
			last = key
		} else if last != "" {
			unit[last] += " " + word
		}
	}
	return unit
}
