package units

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Folder has the units in a folder such as /etc/systemd/system, by name.
type Folder map[string]Unit

// Unit is all that a folder has under one name.
type Unit struct {
	File
	// NoFile is set if it has only drop-ins or links, as an instance of a template does.
	NoFile  bool
	DropIns string
	// Wants and Requires list the links in its folders NAME.wants or NAME.upholds, and NAME.requires, with spaces between them.
	Wants, Requires string
	// Upholds are those of Wants that are in NAME.upholds.
	Upholds string
}

// NewFolder takes files by their relative names, such as sshd.service.d/overrides.conf.
func NewFolder(files map[string]File) Folder {
	f := Folder{}
	for _, relative := range slices.Sorted(maps.Keys(files)) {
		file := files[relative]
		subfolder, entry, isBelow := strings.Cut(relative, "/")
		if !isBelow {
			f[relative] = Unit{File: file}
			continue
		}
		kind := path.Ext(subfolder)
		name := strings.TrimSuffix(subfolder, kind)
		u := cmp.Or(f[name], Unit{NoFile: !f.has(name)})
		switch {
		case kind == ".wants":
			u.Wants += entry + " "
		case kind == ".upholds":
			u.Wants += entry + " "
			u.Upholds += entry + " "
		case kind == ".requires":
			u.Requires += entry + " "
		case kind == ".d" && path.Ext(entry) == ".conf" && !file.Masked:
			u.DropIns += file.Text + "\n"
			u.Unread = u.Unread || file.Unread
		default:
			continue
		}
		f[name] = u
	}
	return f
}

// Text returns what systemd reads for a unit, with its template and its drop-ins. It is empty if the unit is masked or missing.
func (f Folder) Text(name string) string {
	u, exists := f[name]
	text := u.Text + "\n" + u.DropIns
	kind := path.Ext(name)
	prefix, instance, _ := strings.Cut(strings.TrimSuffix(name, kind), "@")
	if instance != "" && !strings.Contains(u.Text, "ExecStart=") {
		template := f.Text(prefix + "@" + kind)
		text, exists = template+text, exists || template != ""
	}
	if u.Masked || !exists || (u.NoFile && text == "\n") || f.RealName(name) != name {
		return ""
	}
	if instance == "" {
		return text
	}
	return strings.NewReplacer("%i", instance, "%I", strings.ReplaceAll(instance, "-", "/")).Replace(text)
}

// RealName follows an alias. A link from an instance to its template is none.
func (f Folder) RealName(unit string) string {
	if alias := f[unit].Alias; alias != "" && !strings.Contains(alias, "@.") {
		return alias
	}
	return unit
}

// has is also true for a masked unit, unlike defines.
func (f Folder) has(name string) bool {
	u, ok := f[name]
	return ok && !u.NoFile
}

func (f Folder) defines(name string) bool { return f.has(name) && !f[name].Masked }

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

func (f Folder) fileOf(unit string) string {
	if f.has(unit) {
		return unit
	}
	return templateOf(unit)
}

// load parses a unit as switch-to-configuration does, given the name of its own file or of its template. It reports whether all
// parts were read.
func (f Folder) load(unit, file string) (definition, bool) {
	own := f[cmp.Or(f[file].Alias, file)]
	text := own.Text + "\n" + f[file].DropIns
	if file != unit {
		text += f[unit].DropIns
	}
	return parse(text), !own.Unread && !f[file].Unread && !f[unit].Unread
}

// dependencies returns the units that some keys of [Unit] name, together with those of some links.
func (f Folder) dependencies(unit, links string, keys ...string) []string {
	d, _ := f.load(unit, f.fileOf(unit))
	all := append(d.words("Unit", keys...), strings.Fields(links)...)
	// A name with a specifier, such as %i, is not that of a unit.
	return slices.DeleteFunc(lists.Map(all, f.RealName), func(name string) bool { return strings.Contains(name, "%") })
}
