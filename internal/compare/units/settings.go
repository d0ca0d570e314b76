package units

// Settings are those of a unit.
type Settings struct{ definition definition }

// Parse reads the text of a unit file, followed by those of its drop-ins.
func Parse(text string) Settings { return Settings{parse(text)} }

// Values returns all values of some keys.
func (s Settings) Values(section string, keys ...string) (all []string) {
	for _, key := range keys {
		all = append(all, s.definition.values[setting{section, key}]...)
	}
	return all
}

// Words returns the space-separated values of some keys.
func (s Settings) Words(section string, keys ...string) []string {
	return s.definition.words(section, keys...)
}

// Flag reports whether a boolean setting is on.
func (s Settings) Flag(section, key string) bool { return s.definition.flag(section, key, false) }
