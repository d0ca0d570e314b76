// Package packages compares two closures by the names and versions of their packages. It is pure:
// it gets store paths as texts and reads no store.
package packages

import (
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Change is one package whose versions differ between two closures.
type Change struct {
	Name string `json:"name"`
	// Before and After are its versions, sorted. One of the two is empty if the package was added
	// or removed.
	Before []string `json:"before,omitempty"`
	After  []string `json:"after,omitempty"`
}

// Changes are the differences between two closures, each list sorted by name.
type Changes struct {
	Changed []Change `json:"changed"`
	Added   []Change `json:"added"`
	Removed []Change `json:"removed"`
	// Rebuilt counts the packages that have the same versions but other store paths, because their
	// inputs or their configuration changed.
	Rebuilt int `json:"rebuilt"`
	// RebuiltNames names them.
	RebuiltNames []string `json:"rebuiltNames,omitempty"`
	// Configuration counts the new paths that are not packages: units, scripts, /etc.
	Configuration int `json:"configuration"`
}

// Diff compares the store paths of two closures.
func Diff(before, after []string) Changes {
	old, was := group(before)
	new, is := group(after)
	c := Changes{Changed: []Change{}, Added: []Change{}, Removed: []Change{}}
	for p := range is {
		if !was[p] {
			c.Configuration++
		}
	}
	for _, name := range lists.Union(slices.Collect(maps.Keys(old)), slices.Collect(maps.Keys(new))) {
		was, is := old[name].sorted(), new[name].sorted()
		change := Change{Name: name, Before: was, After: is}
		switch {
		case len(was) == 0:
			c.Added = append(c.Added, change)
		case len(is) == 0:
			c.Removed = append(c.Removed, change)
		case !slices.Equal(was, is):
			c.Changed = append(c.Changed, change)
		case !maps.Equal(old[name].paths, new[name].paths):
			c.Rebuilt++
			c.RebuiltNames = append(c.RebuiltNames, name)
		}
	}
	return c
}

// pkg is what a closure has under one name.
type pkg struct {
	paths, versions map[string]bool
}

var (
	// outputSuffix matches the end of a version that could be the name of an output, as in 6.12.1-modules-shrunk.
	outputSuffix = regexp.MustCompile(`(-[a-z]+)+$`)
	preRelease   = regexp.MustCompile(`-(alpha|beta|rc|pre|git|unstable)$`)
)

// sorted returns the versions. One that only adds a word to another is an output that [Split] doesn't know.
func (p pkg) sorted() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(p.versions)), func(version string) bool {
		bare := outputSuffix.ReplaceAllString(version, "")
		return bare != version && p.versions[bare] && !preRelease.MatchString(version)
	})
}

// group sorts a closure's paths into packages by name, and the rest.
func group(paths []string) (all map[string]pkg, rest map[string]bool) {
	all, rest = map[string]pkg{}, map[string]bool{}
	for _, p := range paths {
		if !IsPackage(p) {
			rest[p] = true
			continue
		}
		name, version := Split(p)
		entry, ok := all[name]
		if !ok {
			entry = pkg{map[string]bool{}, map[string]bool{}}
			all[name] = entry
		}
		entry.paths[p], entry.versions[version] = true, true
	}
	return all, rest
}

// IsPackage reports whether a store path has the name of a package, not that of a part of a configuration.
func IsPackage(storePath string) bool {
	name, version := Split(storePath)
	if version == "" || slices.Contains(fileTypes, path.Ext(version)) || slices.Contains(folders, name+"-"+version) {
		return false
	}
	return !slices.ContainsFunc(configuration, func(prefix string) bool { return strings.HasPrefix(name+"-", prefix) })
}

// configuration has the prefixes of names that NixOS gives to parts of a configuration, and that
// can hold a number which looks like a version.
var configuration = []string{"nixos-system-", "unit-", "X-Restart-Triggers-", "X-Reload-Triggers-", "etc-", "darwin-system-", "hm_"}

// folders are generated folders of /etc whose names end in a number.
var folders = []string{"dbus-1", "polkit-1"}

// fileTypes end the names of configuration files such as nginx-10.conf.
var fileTypes = []string{
	".age", ".cfg", ".conf", ".crt", ".env", ".ini", ".json", ".pem", ".plist", ".rules", ".service", ".sh", ".toml", ".txt", ".xml", ".yaml", ".yml",
}

// outputs are the outputs whose names nixpkgs adds to a store path: all but a package's first one.
var outputs = []string{
	"bin", "data", "debug", "dev", "devdoc", "dist", "doc", "getent", "info", "lib", "libgcc", "man", "modules", "out", "static", "terminfo",
	"lastlog", "login", "mount", "su", "swap", // of shadow and util-linux, which a system often has without the first output
}

// Split returns the package's name and version in a store path. As in nixpkgs, the version begins
// after the first dash before a digit; it is empty without one. All outputs of a package have the
// same name and version.
func Split(storePath string) (name, version string) {
	name, version, _ = split(storePath)
	return name, version
}

// Output returns the name of the output behind a store path's version; empty for a package's first one.
func Output(storePath string) string {
	_, _, output := split(storePath)
	return output
}

func split(storePath string) (name, version, output string) {
	name = path.Base(storePath)
	if len(name) > 33 && name[32] == '-' {
		name = name[33:]
	}
	for i := 1; i+1 < len(name); i++ {
		if name[i] == '-' && name[i+1] >= '0' && name[i+1] <= '9' {
			name, version = name[:i], name[i+1:]
			break
		}
	}
	if i := strings.LastIndexByte(version, '-'); i > 0 && slices.Contains(outputs, version[i+1:]) {
		version, output = version[:i], version[i+1:]
	}
	return name, version, output
}
