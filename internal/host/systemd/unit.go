// Package systemd has what `systemctl show` says about a host's units, and the questions that we ask of it. It is pure: scripts
// print the properties, and callers decide with them.
package systemd

import (
	"path"
	"slices"
	"strconv"
	"strings"
)

// Unit has the properties of one unit, by their names in systemd. A property that the host wasn't asked for is empty.
type Unit map[string]string

// Units has units by their names.
type Units map[string]Unit

// Parse reads the output of `systemctl show`, which must include the property Id. If it has Names too, aliases are found as well.
// Of two descriptions of one unit, the first counts. The values of a property with several lines, such as ExecStart, are joined.
func Parse(shown string) Units {
	all := Units{}
	for block := range strings.SplitSeq(shown, "\n\n") {
		unit := Unit{}
		for line := range strings.Lines(block) {
			if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
				unit[key] = strings.TrimSpace(unit[key] + " " + value)
			}
		}
		for _, name := range append(unit.List("Names"), unit.Name()) {
			if name != "" && all[name] == nil {
				all[name] = unit
			}
		}
	}
	return all
}

// Name is the unit's full name, such as nginx.service.
func (u Unit) Name() string { return u["Id"] }

// unquoted undoes the quotes that systemctl puts around a name with a backslash, but only in a list.
var unquoted = strings.NewReplacer(`"`, "", `\\`, `\`)

// List returns the names in properties such as After and WantedBy.
func (u Unit) List(properties ...string) []string {
	var names []string
	for _, property := range properties {
		names = append(names, strings.Fields(unquoted.Replace(u[property]))...)
	}
	return names
}

// Number returns a count or a monotonic timestamp, which is in microseconds. It is 0 if the property is missing.
func (u Unit) Number(property string) int64 {
	n, _ := strconv.ParseInt(u[property], 10, 64)
	return n
}

// IsTriggeredBy reports whether a unit of one kind, such as ".timer" or ".socket", starts this one.
func (u Unit) IsTriggeredBy(kind string) bool {
	return slices.ContainsFunc(u.Triggers(), func(trigger string) bool { return path.Ext(trigger) == kind })
}

// IsTimerJob reports whether the unit is a service that a timer starts, and that is meant to end. A daemon may have a timer too.
// It needs the properties Id, TriggeredBy, Restart and WantedBy.
func (u Unit) IsTimerJob() bool {
	isDaemon := u["Restart"] == "always" || slices.Contains(u.List("WantedBy"), "multi-user.target")
	return path.Ext(u.Name()) == ".service" && u.IsTriggeredBy(".timer") && !isDaemon
}
