package units

import (
	"maps"
	"slices"
	"strings"
)

// setting names a key in a section of a unit file.
type setting struct{ section, key string }

// definition is a unit file together with its drop-ins.
type definition struct {
	sections set
	values   map[setting][]string
}

// parse reads a unit file and its drop-ins as switch-to-configuration does. An empty value resets any key.
func parse(text string) definition {
	d := definition{sections: set{}, values: map[setting][]string{}}
	for s, value := range assignments(text) {
		switch {
		case s.section == "":
		case s.key == "":
			d.sections[s.section] = true
		case value == "":
			d.values[s] = nil
		default:
			d.values[s] = append(d.values[s], value)
		}
	}
	return d
}

// flag is the last value of a boolean setting.
func (d definition) flag(section, key string, byDefault bool) bool {
	values := d.values[setting{section, key}]
	if len(values) == 0 {
		return byDefault
	}
	return isOn(values[len(values)-1])
}

// Says reports whether a setting that forbids restarts has this value, in the section in which switch-to-configuration looks for it.
func (d definition) Says(key string, isOn bool) bool {
	section := "Unit"
	if key == "X-RestartIfChanged" {
		section = "Service"
	}
	return d.flag(section, key, !isOn) == isOn
}

// words returns the space-separated values of some keys.
func (d definition) words(section string, keys ...string) (all []string) {
	for _, key := range keys {
		all = append(all, strings.Fields(strings.Join(d.values[setting{section, key}], " "))...)
	}
	return all
}

// conditional reports whether systemd may decide not to start the unit.
func (d definition) conditional() bool {
	for s := range d.values {
		if s.section == "Unit" && strings.HasPrefix(s.key, "Condition") {
			return true
		}
	}
	return false
}

// need is what it takes to bring a running unit up to date. A larger one includes the smaller ones.
type need int

const (
	nothing need = iota
	reload
	restart
)

// descriptive are the keys of [Unit] that don't affect a running unit.
var descriptive = []string{
	"Description", "Documentation", "OnFailure", "OnSuccess", "OnFailureJobMode", "IgnoreOnIsolate", "StopWhenUnneeded",
	"RefuseManualStart", "RefuseManualStop", "AllowIsolate", "CollectMode", "SourcePath",
}

var (
	reloadTriggers = setting{"Unit", "X-Reload-Triggers"}
	execReload     = setting{"Service", "ExecReload"}
	mountOptions   = setting{"Mount", "Options"}
)

// needs compares two versions of a unit.
func needs(before, after definition) need {
	added, removed := after.sections.without(before.sections), before.sections.without(after.sections)
	if len(added) > 1 || slices.ContainsFunc(added, after.essential) || slices.ContainsFunc(removed, before.essential) {
		return restart
	}
	all := maps.Clone(before.values)
	maps.Copy(all, after.values)
	most := nothing
	for s := range all {
		was, had := before.values[s]
		is, has := after.values[s]
		switch {
		case had == has && slices.Equal(was, is):
		case s.section == "Unit" && slices.Contains(descriptive, s.key):
		case s == reloadTriggers || s == execReload:
			if has {
				most = reload
			}
		case s == mountOptions && had && has:
			most = reload
		default:
			return restart
		}
	}
	return most
}

// essential reports whether adding or removing a section restarts the unit, whatever else is in it.
func (d definition) essential(section string) bool {
	_, reloads := d.values[execReload]
	return section != "Unit" && (section != "Service" || !reloads)
}

// isJob reports whether a service is inactive again when its start has succeeded.
func (d definition) isJob() bool {
	return slices.Contains(d.words("Service", "Type"), "oneshot") && !d.flag("Service", "RemainAfterExit", false)
}
