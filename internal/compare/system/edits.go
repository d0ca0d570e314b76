package system

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// Edits reports whether a unit is new in the second system, or has other settings, scripts or configuration files there.
func Edits(before, after *System, unit string) bool {
	return !slices.Equal(before.definition(unit), after.definition(unit))
}

// Keeps reports whether two systems both have a unit, and define it in the same way.
func Keeps(before, after *System, unit string) bool {
	isDefined := slices.ContainsFunc(after.definition(unit), func(line string) bool { return line != "" })
	return isDefined && !Edits(before, after, unit)
}

// definition has the lines of all that the system says about a unit, sorted.
func (s *System) definition(unit string) []string {
	text := s.Units.Text(unit)
	if service := s.Services[strings.TrimSuffix(unit, ".service")]; service != nil {
		text += "\n" + service.Text()
	}
	for point, m := range s.Mounts {
		if units.Escape(point)+".mount" == unit {
			text += "\n" + strings.Join(slices.Concat([]string{m.Device, m.Kind}, m.Options), " ")
		}
	}
	return slices.Sorted(strings.SplitSeq(text, "\n"))
}
