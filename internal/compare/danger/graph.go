package danger

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file works out which units a boot starts, and in which order. It follows the sections "Automatic Dependencies" in
// systemd's manual. Leaving a dependency out can hide a cycle, but never invents one.

func hasDefaults(u units.Settings) bool { return u != nil && !isOff(u.Last("DefaultDependencies")) }

func pulls(u units.Settings) []string { return u.Words("Wants", "Requires", "BindsTo", "Upholds") }

func isOff(value string) bool { return slices.Contains([]string{"no", "false", "off", "0"}, value) }
func isOn(value string) bool  { return slices.Contains([]string{"yes", "true", "on", "1"}, value) }

// bootGraph has the units of a system with their implicit dependencies.
type bootGraph struct {
	system System
	mounts system.Mounts
	// generated are the units that systemd makes of fstab, and linked has what folders such as NAME.wants add to a unit.
	generated map[string]units.Settings
	linked    map[string][]string
	loaded    map[string]units.Settings
}

func (s System) bootGraph() *bootGraph {
	g := &bootGraph{system: s, mounts: s.Mounts, generated: map[string]units.Settings{}, linked: map[string][]string{}, loaded: map[string]units.Settings{}}
	for _, name := range slices.Sorted(maps.Keys(s.Units)) {
		if linked := strings.Fields(s.Units[name].Wants + s.Units[name].Requires); len(linked) > 0 {
			g.linked[g.realName(name)] = append(g.linked[g.realName(name)], linked...)
		}
	}
	for _, point := range slices.Sorted(maps.Keys(g.mounts)) {
		if m := g.mounts[point]; !m.IsUnit && !m.IsEarly() {
			g.generate(m)
		}
	}
	return g
}

// generate does what systemd-fstab-generator(8) does with a line.
func (g *bootGraph) generate(m system.Mount) {
	u := units.Settings{"Where": {m.Point}}
	var wantedBy []string
	for _, option := range m.Options {
		key, value, _ := strings.Cut(option, "=")
		other := value
		if path.IsAbs(value) {
			other = system.Mount{Point: value}.Unit()
		}
		switch key {
		case "x-systemd.requires", "x-systemd.wants":
			u.Add("Wants", other)
			u.Add("After", other)
		case "x-systemd.after":
			u.Add("After", other)
		case "x-systemd.before":
			u.Add("Before", other)
		case "x-systemd.requires-mounts-for":
			u.Add("RequiresMountsFor", value)
		case "x-systemd.wanted-by", "x-systemd.required-by":
			wantedBy = append(wantedBy, other)
			u.Add("DefaultDependencies", "no")
		}
	}
	if wantedBy == nil && !m.HasOption("noauto", "x-systemd.automount") {
		wantedBy = []string{m.Target()}
	}
	for _, owner := range wantedBy {
		g.linked[owner] = append(g.linked[owner], m.Unit())
	}
	g.generated[m.Unit()] = u
}

func (g *bootGraph) realName(name string) string { return g.system.Units.RealName(name) }

// unit returns nil for one that is masked or missing.
func (g *bootGraph) unit(name string) units.Settings {
	if u, ok := g.loaded[name]; ok {
		return u
	}
	kind := path.Ext(name)
	text := g.system.Units.Text(name)
	exists := text != ""
	if g.system.Units[name].Masked || (!exists && g.generated[name] == nil && g.linked[name] == nil) {
		return nil
	}
	u := units.Parse(text)
	for key, words := range g.generated[name] {
		u.Add(key, words...)
	}
	if !exists && g.generated[name] == nil { // its file is elsewhere, and may say this
		u.Add("DefaultDependencies", "no")
	}
	u.Add("Wants", g.linked[name]...)
	u.Add("Before", triggered(name, u)...)
	g.addMounts(name, u)
	if hasDefaults(u) {
		g.addDefaults(kind, u)
	}
	g.loaded[name] = u
	return u
}

// triggered returns the unit that a socket, a timer or a path starts.
func triggered(name string, u units.Settings) []string {
	kind := path.Ext(name)
	if !slices.Contains([]string{".socket", ".timer", ".path"}, kind) || isOn(u.Last("Accept")) {
		return nil
	}
	return []string{cmp.Or(u.Last("Service"), u.Last("Unit"), strings.TrimSuffix(name, kind)+".service")}
}

// addMounts makes a unit wait for the file systems of its paths.
func (g *bootGraph) addMounts(name string, u units.Settings) {
	paths := u.Words("RequiresMountsFor", "WantsMountsFor", "WorkingDirectory")
	for _, folder := range u.Words("StateDirectory") {
		paths = append(paths, path.Join(system.StateRoot, folder))
	}
	if m := g.mounts[u.Last("Where")]; m.Unit() == name {
		paths = append(paths, m.Point)
		if m.IsBind() {
			paths = append(paths, m.Device)
		}
	}
	for _, file := range paths {
		for ; path.IsAbs(file) && file != "/"; file = path.Dir(file) {
			if m, ok := g.mounts[file]; ok && m.Kind != "swap" && !m.IsEarly() {
				u.Add("Wants", m.Unit())
				u.Add("After", m.Unit())
			}
		}
	}
}

func (g *bootGraph) addDefaults(kind string, u units.Settings) {
	switch kind {
	case ".service":
		u.Add("Wants", "sysinit.target")
		u.Add("After", "sysinit.target", "basic.target")
	case ".socket", ".timer", ".path":
		u.Add("After", "sysinit.target")
		u.Add("Before", kind[1:]+"s.target")
	case ".mount", ".swap":
		m, known := g.mounts[u.Last("Where")]
		if !known || m.IsEarly() {
			return
		}
		if !m.HasOption("nofail") {
			u.Add("Before", m.Target())
		}
		u.Add("After", strings.Replace(m.Target(), ".", "-pre.", 1))
		if m.Target() == "remote-fs.target" {
			u.Add("Wants", "network-online.target")
			u.Add("After", "network.target", "network-online.target")
		}
	}
}

func (g *bootGraph) defaultTarget() string {
	return cmp.Or(g.system.kernelParam("systemd.unit"), g.system.Units["default.target"].Alias, "multi-user.target")
}

// reach returns the units that some others lead to.
func (g *bootGraph) reach(from []string, next func(string, units.Settings) []string) map[string]bool {
	existing := func(names []string) []string {
		const longestName = 255
		return lists.Filter(lists.Map(names, g.realName), func(name string) bool { return len(name) <= longestName && g.unit(name) != nil })
	}
	return lists.Set(lists.Reach(existing(from), func(name string) []string { return existing(next(name, g.unit(name))) }))
}

// started returns the units that start without anybody's help: with the boot, or later for a device, a socket or a timer.
func (g *bootGraph) started() map[string]bool {
	roots := []string{g.defaultTarget(), "sysinit.target", "sockets.target", "timers.target"}
	for owner := range g.linked {
		if path.Ext(owner) == ".device" {
			roots = append(roots, owner)
		}
	}
	return g.reach(roots, func(name string, u units.Settings) []string {
		return slices.Concat(pulls(u), u.Words("OnSuccess"), triggered(name, u))
	})
}

// ordering has the units that each job of a boot waits for.
type ordering map[string][]string

func (g *bootGraph) ordering() ordering {
	jobs := g.reach([]string{g.defaultTarget()}, func(_ string, u units.Settings) []string { return pulls(u) })
	names, waits := slices.Sorted(maps.Keys(jobs)), ordering{}
	order := func(first, then string) {
		if jobs[first] && jobs[then] && first != then {
			waits[then] = append(waits[then], first)
		}
	}
	for _, name := range names {
		for _, other := range g.unit(name).Words("After") {
			order(g.realName(other), name)
		}
		for _, other := range g.unit(name).Words("Before") {
			order(name, g.realName(other))
		}
	}
	// A target waits for what it wants, unless that waits for the target: unit_add_default_target_dependency in systemd's unit.c.
	for _, name := range names {
		if path.Ext(name) != ".target" || !hasDefaults(g.unit(name)) {
			continue
		}
		for _, other := range pulls(g.unit(name)) {
			other = g.realName(other)
			if hasDefaults(g.unit(other)) && !slices.Contains(waits[other], name) {
				order(other, name)
			}
		}
	}
	return waits
}

// cycle returns the shortest chain of waiting units that leads from one back to itself; nil if there is none.
func (o ordering) cycle(start string) []string {
	waiter := map[string]string{}
	for queue := []string{start}; len(queue) > 0 && waiter[start] == ""; queue = queue[1:] {
		for _, next := range o[queue[0]] {
			if waiter[next] == "" {
				waiter[next] = queue[0]
				queue = append(queue, next)
			}
		}
	}
	if waiter[start] == "" {
		return nil
	}
	chain := []string{start}
	for name := waiter[start]; name != start; name = waiter[name] {
		chain = append(chain, name)
	}
	chain = append(chain, start)
	slices.Reverse(chain)
	return chain
}
