// Package upgrade finds the services that keep data and that another system would start with another version of their program.
// README.md explains the rule.
package upgrade

import (
	"cmp"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// Upgrade is a change of the program that works on a service's data. It may also lead to an older version.
type Upgrade struct {
	// Service is the unit without ".service". In a NixOS container it looks like container@db/postgresql.
	Service string `json:"service"`
	// Program is the name of the package or image.
	Program string `json:"program"`
	// Before and After are its versions, or hashes if it has none. Before is empty for a new service that may use existing data.
	Before string `json:"before,omitempty"`
	After  string `json:"after"`
	// Major is set if the first number of the version changes, or if another program takes over.
	Major bool `json:"major,omitempty"`
}

func (u Upgrade) String() string {
	if u.Before == "" {
		return u.Program + " " + u.After + " (the new service " + u.Service + " may use existing data)"
	}
	text := u.Program + " " + u.Before + " → " + u.After
	if !isNamesake(u.Program, u.Service) {
		text += " (" + u.Service + ")"
	}
	return text
}

// List names upgrades in one line.
func List(all []Upgrade) string {
	var texts []string
	for _, u := range all {
		texts = append(texts, u.String())
	}
	return strings.Join(texts, ", ")
}

// Candidate is an upgrade, unless it has Folders and all of them are missing or empty on the host.
type Candidate struct {
	Upgrade
	Folders []string
}

// Find compares the services of two systems.
func Find(before, after System) (all []Candidate) {
	for _, name := range slices.Sorted(maps.Keys(after)) {
		was, is := before[name], after[name]
		var u Upgrade
		var changed bool
		if was == nil {
			u, changed = newProgram(before, is.programs)
		} else {
			u, changed = changedProgram(was.programs, is.programs)
		}
		if !changed {
			continue
		}
		u.Service = name
		data := is.data()
		var certain bool
		if u.Before == "" {
			hasNewDatabase := len(data.servers) > 0 && !slices.ContainsFunc(data.servers, func(server string) bool { return before[server] != nil })
			certain = data.database && !hasNewDatabase
		} else {
			certain = data.kept || (was != nil && was.data().kept)
		}
		if certain {
			all = append(all, Candidate{Upgrade: u})
		} else if len(data.folders) > 0 {
			all = append(all, Candidate{u, data.folders})
		}
	}
	return all
}

// Confirm returns the upgrades among candidates, each program once. A folder that hasFiles doesn't list may have files.
func Confirm(candidates []Candidate, hasFiles map[string]bool) (all []Upgrade) {
	mayHaveFiles := func(folder string) bool {
		has, known := hasFiles[folder]
		return has || !known
	}
	for _, c := range candidates {
		if len(c.Folders) > 0 && !slices.ContainsFunc(c.Folders, mayHaveFiles) {
			continue
		}
		i := slices.IndexFunc(all, func(u Upgrade) bool { return u.Program == c.Program && u.Before == c.Before && u.After == c.After })
		if i < 0 {
			all = append(all, c.Upgrade)
		} else if !isNamesake(c.Program, all[i].Service) && isNamesake(c.Program, c.Service) {
			all[i] = c.Upgrade // a database's own service, and not one that calls its client
		}
	}
	return all
}

// changedProgram returns the most important program of a service that has a new version or replaces another one. A program
// that is only added or removed comes from a setting, such as one that turns on a plugin.
func changedProgram(was, is []program) (Upgrade, bool) {
	gone, added := without(was, is), without(is, was)
	if u, found := otherVersion(slices.Concat(gone, was), added); found {
		return u, true
	}
	if len(gone) == 0 || len(added) == 0 || gone[0] != was[0] {
		return Upgrade{}, false
	}
	return Upgrade{Program: gone[0].name, Before: gone[0].version, After: added[0].name + " " + added[0].version, Major: added[0].role != nearby}, true
}

// newProgram returns a program of a new service that no old one runs. The service may only have been renamed.
func newProgram(before System, is []program) (Upgrade, bool) {
	var was []program
	for _, name := range slices.Sorted(maps.Keys(before)) {
		was = append(was, before[name].programs...)
	}
	added := without(is, was)
	if len(added) == 0 {
		return Upgrade{}, false
	}
	if u, found := otherVersion(was, added[:1]); found {
		return u, true
	}
	return Upgrade{Program: added[0].name, After: added[0].version}, true
}

// otherVersion returns the first of the added programs that has the name of an earlier one.
func otherVersion(earlier, added []program) (Upgrade, bool) {
	for _, p := range added {
		if i := slices.IndexFunc(earlier, func(old program) bool { return old.name == p.name }); i >= 0 {
			old := earlier[i].version
			return Upgrade{Program: p.name, Before: old, After: p.version, Major: p.role != nearby && isMajor(old, p.version)}, true
		}
	}
	return Upgrade{}, false
}

func without(programs, others []program) []program {
	return slices.DeleteFunc(slices.Clone(programs), func(p program) bool { return slices.ContainsFunc(others, p.is) })
}

var majorVersion = regexp.MustCompile(`^v?(\d+)\b`)

func isMajor(before, after string) bool {
	was, is := majorVersion.FindStringSubmatch(before), majorVersion.FindStringSubmatch(after)
	return was != nil && is != nil && was[1] != is[1]
}

// byImportance puts nextcloud before nextcloud-app-calendar.
func byImportance(a, b program) int {
	return cmp.Or(cmp.Compare(a.role, b.role), cmp.Compare(len(a.name), len(b.name)), cmp.Compare(a.name, b.name), cmp.Compare(a.version, b.version))
}
