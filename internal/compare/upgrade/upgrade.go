// Package upgrade finds the services that keep data and that another system would start with another version of their program.
// README.md explains the rule.
package upgrade

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Upgrade is a change of the program that works on a service's data. It may also lead to an older version.
type Upgrade struct {
	// Service is the unit without ".service". In a NixOS container it looks like container@db/postgresql, and for users like user/shop.
	Service string `json:"service"`
	// Program is the name of the package or image.
	Program string `json:"program"`
	// Before and After are its versions, or hashes if it has none. Before is empty for a new service that may use existing data.
	Before string `json:"before,omitempty"`
	After  string `json:"after"`
	// Major is set if the first number of the version changes, or if another program takes over.
	Major bool `json:"major,omitempty"`
	// Downgrade is set if After is an older version, or the one that the host had before a failed deploy.
	Downgrade bool `json:"downgrade,omitempty"`
	// IsRunning says that a service without Before is not new any more, because an earlier deploy has brought it.
	IsRunning bool `json:"-"`
}

// Reversed is the change that undoes an upgrade.
func (u Upgrade) Reversed() Upgrade {
	u.Before, u.After, u.Downgrade = u.After, u.Before, !u.Downgrade
	return u
}

// MayDowngrade reports whether a change toward an earlier system may start an older program. Hashes and other programs have no order.
func (u Upgrade) MayDowngrade() bool {
	return u.Before != "" && compareVersions(u.Before, u.After) >= 0
}

// IsLower reports whether the numbers of the versions prove a downgrade.
func (u Upgrade) IsLower() bool { return u.Downgrade && compareVersions(u.Before, u.After) > 0 }

func (u Upgrade) String() string {
	if u.IsRunning {
		return u.Program + " " + u.After + " (" + u.Service + " may have taken over another service's data)"
	}
	if u.Before == "" {
		return u.Program + " " + u.After + " (the new service " + u.Service + " may use existing data)"
	}
	text := u.Program + " " + u.Before + " → " + u.After
	if !system.IsNamesake(u.Program, u.Service) {
		text += " (" + u.Service + ")"
	}
	return text
}

// described matches the result of [Upgrade.String] for two versions of a program.
var described = regexp.MustCompile(`^(\S+) (\S+) → (\S+)(?: \((\S+)\))?$`)

// Parse reads such a text, which is how hosts remember a change. It names the service only if that isn't named after its program.
func Parse(text string) (u Upgrade, ok bool) {
	m := described.FindStringSubmatch(text)
	if m == nil {
		return u, false
	}
	u = Upgrade{Service: cmp.Or(m[4], path.Base(m[1])), Program: m[1], Before: m[2], After: m[3]}
	u.Major, u.Downgrade = isMajor(u.Before, u.After), compareVersions(u.Before, u.After) > 0
	return u, true
}

// List names upgrades in one line.
func List(all []Upgrade) string { return strings.Join(lists.Map(all, Upgrade.String), ", ") }

// Downgrading is the verb "downgrade", with an ending such as "s", and the changes to which it applies. Those that only a hash
// tells apart have no lower version, so they get other words. Hosts remember changes as strings.
func Downgrading[Change Upgrade | string](ending string, all []Change) string {
	var lower, builds, parts []string
	for _, change := range all {
		if text := fmt.Sprint(change); strings.Contains(text, "#") {
			builds = append(builds, text)
		} else {
			lower = append(lower, text)
		}
	}
	if len(lower) > 0 {
		parts = append(parts, "downgrade"+ending+" "+strings.Join(lower, ", "))
	}
	if len(builds) > 0 {
		parts = append(parts, "restore"+ending+" an earlier build of "+strings.Join(builds, ", "))
	}
	return strings.Join(parts, " and ")
}

// Candidate is a service whose program changes. It is an upgrade if the service is sure to keep data, or if one of its folders has files.
type Candidate struct {
	Upgrade
	KeepsData bool
	Folders   []string
}

// IsUpgrade decides with the host's answers. A folder that hasFiles doesn't list may have files.
func (c Candidate) IsUpgrade(hasFiles map[string]bool) bool {
	return c.KeepsData || slices.ContainsFunc(c.Folders, func(folder string) bool {
		has, known := hasFiles[folder]
		return has || !known
	})
}

// Find compares the services of two systems. A system that is nil has none.
func Find(before, after *system.System) (all []Candidate) {
	before, after = cmp.Or(before, &system.System{}), cmp.Or(after, &system.System{})
	for _, name := range slices.Sorted(maps.Keys(after.Services)) {
		was, is := before.Services[name], after.Services[name]
		var u Upgrade
		var changed bool
		if was == nil {
			u, changed = newProgram(before, is.Programs)
		} else {
			u, changed = changedProgram(was.Programs, is.Programs)
		}
		if !changed {
			continue
		}
		u.Service = name
		if len(is.Images) == 0 && isRenumbered(u) && system.NixpkgsIn(before.Files).IsOlderThan(system.NixpkgsIn(after.Files)) {
			u.Downgrade = false
		}
		c := Candidate{Upgrade: u, Folders: is.Folders(system.Guessed)}
		if u.Before == "" { // no old program can be put on its data, unless it takes over from another service
			c.KeepsData = is.KeepsData() && removesData(before, after)
		} else {
			c.KeepsData = is.KeepsData() || (was != nil && was.KeepsData())
		}
		if c.KeepsData {
			c.Folders = nil
		}
		all = append(all, c)
	}
	return all
}

// FindSince is [Find] for a host that has gone on from the system before to the running one. The files of a service that has come
// meanwhile may be its own work. So it counts only if a rollback would start another service on them.
func FindSince(before, running, after *system.System) (all []Candidate) {
	for _, c := range Find(before, after) {
		c.IsRunning = c.Before == "" && running != nil && running.Services[c.Service] != nil
		if !c.IsRunning || c.KeepsData || usesAny(before, c.Folders) {
			all = append(all, c)
		}
	}
	return all
}

// usesAny reports whether a service of a system probably keeps its data in one of these folders. A system that is nil may.
func usesAny(s *system.System, folders []string) bool {
	if s == nil {
		return true
	}
	for _, service := range s.Services {
		for _, used := range service.Folders(system.Likely) {
			isShared := slices.ContainsFunc(folders, func(folder string) bool { return system.IsWithin(used, folder) || system.IsWithin(folder, used) })
			if isShared && !service.IsBase {
				return true
			}
		}
	}
	return false
}

var buildNumber = regexp.MustCompile(`^\d+$`)

// isRenumbered reports whether a package's versions count in another way: a bare build number becomes a version, or any version
// becomes that of a project without releases. In a newer nixpkgs, a lower number then means nothing.
func isRenumbered(u Upgrade) bool {
	const unreleased = "0-unstable-"
	getsVersion := buildNumber.MatchString(u.Before) && !buildNumber.MatchString(u.After)
	return getsVersion || (strings.HasPrefix(u.After, unreleased) && !strings.HasPrefix(u.Before, unreleased))
}

// removesData reports whether a service that keeps data goes away.
func removesData(before, after *system.System) bool {
	for name, s := range before.Services {
		if after.Services[name] == nil && !s.IsBase && s.KeepsData() {
			return true
		}
	}
	return false
}

// Confirm returns the upgrades among candidates, each program once. If they come from several comparisons, the first one that
// has a service's program counts.
func Confirm(candidates []Candidate, hasFiles map[string]bool) (all []Upgrade) {
	seen := map[[2]string]bool{}
	for _, c := range candidates {
		key := [2]string{c.Service, c.Program}
		if seen[key] || !c.IsUpgrade(hasFiles) {
			continue
		}
		seen[key] = true
		i := slices.IndexFunc(all, func(u Upgrade) bool { return u.Program == c.Program && u.Before == c.Before && u.After == c.After })
		if i < 0 {
			all = append(all, c.Upgrade)
		} else if !system.IsNamesake(c.Program, all[i].Service) && system.IsNamesake(c.Program, c.Service) {
			all[i] = c.Upgrade // a database's own service, and not one that calls its client
		}
	}
	return all
}

// changedProgram returns the most important program of a service that has a new version or replaces another one. A program
// that is only added or removed comes from a setting, such as one that turns on a plugin.
func changedProgram(was, is []system.Program) (Upgrade, bool) {
	gone, added := without(was, is), without(is, was)
	if u, found := otherVersion(slices.Concat(gone, was), added); found {
		return u, true
	}
	if len(gone) == 0 || len(added) == 0 || !gone[0].Is(was[0]) {
		return newCode(was, is)
	}
	return Upgrade{Program: gone[0].Name, Before: gone[0].Version, After: added[0].Name + " " + added[0].Version, Major: added[0].Role != system.Nearby}, true
}

// newCode returns a package that keeps its version, as people's own programs do, although it is no mere rebuild: its path has
// changed, while nothing that it refers to has.
func newCode(was, is []system.Program) (Upgrade, bool) {
	for _, p := range is {
		isUnchanged := slices.ContainsFunc(was, func(old system.Program) bool { return old.Code == p.Code })
		if isUnchanged || p.Code == "" {
			continue
		}
		for _, old := range was {
			if old.Code != "" && old.Is(p) && old.References == p.References {
				return Upgrade{Program: p.Name, Before: old.Version + system.ShortHash(old.Code), After: p.Version + system.ShortHash(p.Code)}, true
			}
		}
	}
	return Upgrade{}, false
}

// newProgram returns a program of a new service that no old one runs. The service may only have been renamed.
func newProgram(before *system.System, is []system.Program) (Upgrade, bool) {
	var was []system.Program
	for _, name := range slices.Sorted(maps.Keys(before.Services)) {
		was = append(was, before.Services[name].Programs...)
	}
	added := without(is, was)
	if len(added) == 0 {
		return newCode(was, is)
	}
	if u, found := otherVersion(was, added[:1]); found {
		return u, true
	}
	return Upgrade{Program: added[0].Name, After: added[0].Version}, true
}

// otherVersion returns the first of the added programs that has the name of an earlier one.
func otherVersion(earlier, added []system.Program) (Upgrade, bool) {
	for _, p := range added {
		if i := slices.IndexFunc(earlier, func(old system.Program) bool { return old.Name == p.Name }); i >= 0 {
			old := earlier[i].Version
			major := p.Role != system.Nearby && isMajor(old, p.Version)
			return Upgrade{Program: p.Name, Before: old, After: p.Version, Major: major, Downgrade: compareVersions(old, p.Version) > 0}, true
		}
	}
	return Upgrade{}, false
}

func without(programs, others []system.Program) []system.Program {
	return slices.DeleteFunc(slices.Clone(programs), func(p system.Program) bool { return slices.ContainsFunc(others, p.Is) })
}

var majorVersion = regexp.MustCompile(`^v?(\d+)\b`)

func isMajor(before, after string) bool {
	was, is := majorVersion.FindStringSubmatch(before), majorVersion.FindStringSubmatch(after)
	return was != nil && is != nil && was[1] != is[1]
}

// numbered matches the numbers with which a version begins, and the date of nixpkgs' unstable versions. A commit's hash has no match.
var numbered = regexp.MustCompile(`^v?(\d+(?:[.p]\d+)*)(?:-unstable)?((?:-\d+)*)(?:$|[-+_~])`)

// compareVersions orders two versions by those numbers. It returns 0 if they don't tell.
func compareVersions(a, b string) int {
	numbers := func(version string) (all []int) {
		if m := numbered.FindStringSubmatch(version); m != nil {
			for digits := range strings.FieldsFuncSeq(m[1]+m[2], func(r rune) bool { return !unicode.IsDigit(r) }) {
				n, _ := strconv.Atoi(digits)
				all = append(all, n)
			}
		}
		return all
	}
	x, y := numbers(a), numbers(b)
	shared := min(len(x), len(y)) // the tag 16 may be newer than 16.4
	return slices.Compare(x[:shared], y[:shared])
}
