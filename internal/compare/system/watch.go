package system

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/systemd"
)

// WatchList says what a host notes while it switches between some systems: the inputs of each one's services, and the settings
// of the services that a switch to one of them would leave running with those of another.
func WatchList(systems ...*System) host.WatchList {
	var kept []string
	for _, s := range systems {
		for _, unit := range s.serviceNames() {
			if !slices.Contains(kept, unit) && s.keepsOldSettings(unit) {
				kept = append(kept, unit)
			}
		}
	}
	slices.Sort(kept)
	list := host.WatchList{}
	for _, s := range systems {
		watched := slices.Clone(s.Inputs)
		for _, unit := range kept {
			if settings := effectiveSettings(s.Units.Text(unit)); settings != "" {
				watched = append(watched, host.Watched{Unit: unit, Kind: host.WatchedUnit, Path: "-", Settings: settings})
			}
		}
		list[s.Toplevel] = watched
	}
	return list
}

func (s *System) settingsOf(unit string) units.Settings { return units.Parse(s.Units.Text(unit)) }

// keepsOldSettings reports whether a switch leaves a daemon running although its unit has changed, and a person would restart it.
func (s *System) keepsOldSettings(unit string) bool {
	settings := s.settingsOf(unit)
	return systemd.ForbidsRestart(settings) && settings.Last("Type") != "oneshot" && !host.IsRoutineUnit(unit)
}

// effectiveSettings returns, in one line, those lines of a unit that only a restart applies. Hosts keep this text until they reboot,
// and compare it with that of a later system, so its format must not change.
func effectiveSettings(unit string) string {
	var text strings.Builder
	for _, line := range unitLines(unit) {
		isOfService := line.section == "[Service]" && line.key != "" && line.key != "ExecReload" && !strings.HasPrefix(line.key, "X-")
		if isOfService || line.key == "X-Restart-Triggers" {
			text.WriteString(line.text + ";")
		}
	}
	return text.String()
}

// unitLine is a line of a unit file as it was written. One that continues another has the key of that.
type unitLine struct{ section, key, text string }

func unitLines(unit string) (all []unitLine) {
	var line unitLine
	for text := range strings.SplitSeq(unit, "\n") {
		if strings.HasPrefix(text, "#") || strings.HasPrefix(text, ";") {
			continue
		}
		if !strings.HasSuffix(line.text, `\`) {
			line.key = text[:max(strings.Index(text, "="), 0)]
		}
		if strings.HasPrefix(text, "[") {
			line.section = text
		}
		line.text = text
		all = append(all, line)
	}
	return all
}
