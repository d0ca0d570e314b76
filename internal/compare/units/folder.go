package units

import (
	"maps"
	"path"
	"slices"
	"strings"
)

// folder is the /etc/systemd/system of a system.
type folder struct {
	files map[string]File
	// below has the sorted names in each subfolder, such as sshd.service.d.
	below map[string][]string
}

func newFolder(files map[string]File) *folder {
	f := &folder{files: files, below: map[string][]string{}}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if dir, rest, ok := strings.Cut(name, "/"); ok {
			f.below[dir] = append(f.below[dir], rest)
		}
	}
	return f
}

// has is also true for a masked unit, unlike defines.
func (f *folder) has(name string) bool {
	_, ok := f.files[name]
	return ok
}

func (f *folder) defines(name string) bool { return f.has(name) && !f.files[name].Masked }

// templateOf turns getty@tty1.service into getty@.service. Like switch-to-configuration, it does not recognize an instance
// with a dot in its name.
func templateOf(unit string) string {
	at := strings.LastIndexByte(unit, '@')
	_, kind, found := strings.Cut(unit[at+1:], ".")
	if at < 0 || !found {
		return unit
	}
	return unit[:at] + "@." + kind
}

func (f *folder) fileOf(unit string) string {
	if f.has(unit) {
		return unit
	}
	return templateOf(unit)
}

func (f *folder) dropIns(unit string) (all []File) {
	for _, name := range f.below[unit+".d"] {
		if path.Ext(name) == ".conf" {
			all = append(all, f.files[unit+".d/"+name])
		}
	}
	return all
}

func (f *folder) hasDropIn(unit string) bool {
	return slices.ContainsFunc(f.dropIns(unit), func(file File) bool { return !file.Masked })
}

// load parses a unit, given the name of its own file or of its template. It reports whether all parts were read.
func (f *folder) load(unit, file string) (definition, bool) {
	parts := append([]File{f.files[f.realName(file)]}, f.dropIns(file)...)
	if file != unit {
		parts = append(parts, f.dropIns(unit)...)
	}
	var texts []string
	read := true
	for _, part := range parts {
		texts = append(texts, part.Text)
		read = read && !part.Unread
	}
	return parse(texts...), read
}

func (f *folder) realName(unit string) string {
	if alias := f.files[unit].Alias; alias != "" {
		return alias
	}
	return unit
}

// dependencies returns the units that are named by some keys of [Unit], or by links in the folder with a suffix.
func (f *folder) dependencies(unit, suffix string, keys ...string) []string {
	d, _ := f.load(unit, f.fileOf(unit))
	all := append(d.words("Unit", keys...), f.below[unit+suffix]...)
	for i, name := range all {
		all[i] = f.realName(name)
	}
	// A name with a specifier, such as %i, is not that of a unit.
	return slices.DeleteFunc(all, func(name string) bool { return strings.Contains(name, "%") })
}

// pulledIn returns all units that systemd starts with these.
func (f *folder) pulledIn(started set) set {
	return reachable(started.without(), func(unit string) []string {
		return slices.Concat(
			f.dependencies(unit, ".wants", "Wants", "Requires", "BindsTo", "Upholds"),
			f.below[unit+".requires"], f.below[unit+".upholds"],
		)
	})
}
