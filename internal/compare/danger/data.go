package danger

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"
)

// This file has the rules about files that would be out of sight after the switch. People often copy their files first, so a new
// place is a danger only if the host shows that it is empty.

const (
	stateRoot = "/var/lib"
	copyFirst = "Stop what uses the files, and copy them to the new place before you deploy."
)

// isDisposable reports whether a folder is for files that nobody would miss, or that the system makes again.
func isDisposable(folder string) bool {
	roots := []string{"/tmp", "/run", "/dev", "/proc", "/sys", "/bin", "/usr", "/var/run", "/var/log", "/var/empty", "/var/lib/systemd", "/var/lib/nfs", "/nix/var/nix/builds"}
	isCache := func(name string) bool { return name == "cache" || name == ".cache" || name == "tmp" }
	return slices.ContainsFunc(roots, func(root string) bool { return isWithin(folder, root) }) || slices.ContainsFunc(strings.Split(folder, "/"), isCache)
}

// covers reports whether a mount is new, and may hide files that matter.
func (m mountChange) covers() bool {
	isManual := m.new.hasOption("noauto") && !m.new.hasOption("x-systemd.automount")
	hides := m.new.kind != "swap" && m.new.kind != "overlay" && !m.new.isFile
	return m.old.point == "" && m.new.point != "/" && hides && !isManual && !isDisposable(m.new.point)
}

func coversFiles(c *Change) (all []finding) {
	for _, m := range c.changedMounts() {
		point := m.new.point
		if !m.covers() || slices.Contains(c.Host.Mounted, point) || c.keepsPlace(point) || c.lacks(m.new) {
			continue
		}
		switch min(c.Host.hasFiles(point), c.willHaveFiles(point).not()) {
		case yes:
			all = append(all, foundAbout(point, fmt.Sprintf("the files in %s would be hidden by a mount of %s, which has none", point, m.new.source()), copyFirst)...)
		case maybe:
			all = append(all, doubt(fmt.Sprintf("whether %s has the files that it would hide in %s", m.new.source(), point))...)
		}
	}
	return all
}

func (m mount) source() string {
	if m.subvolume() == "" {
		return m.device
	}
	return "subvolume " + m.subvolume() + " of " + m.device
}

// inUse reports whether the host has data mounted there.
func (h Host) inUse(m mount) bool {
	if m.isFile { // it may be a link
		return m.holdsData() && h.hasFiles(m.point) == yes
	}
	return m.holdsData() && slices.Contains(h.Mounted, m.point) && (!m.isBind() || h.hasFiles(m.point) != no)
}

func unmounts(c *Change) (all []finding) {
	changes := c.changedMounts()
	for _, m := range changes {
		point := m.old.point
		followsFstab := !c.Host.Container && c.New.has(fstab)
		isRemoved := m.new.point == "" && (m.old.isUnit || followsFstab)
		if !isRemoved || !c.Host.inUse(m.old) {
			continue
		}
		moves := slices.ContainsFunc(changes, func(other mountChange) bool {
			return c.Host.sameDevice(other.new, m.old) && other.new.subvolume() == m.old.subvolume()
		})
		retires := m.old.isBind() && c.Old.keepsStateIn(point) && path.Dir(point) != "/"
		// ZFS mounts such a dataset by itself.
		stays := c.Host.Datasets[m.old.device] == point || c.keepsPlace(point) || c.willHaveFiles(point) == yes
		looksIntended := moves || retires || c.readsKeysFrom(m.old)
		if stays {
			continue
		}
		if c.New.keepsStateIn(point) || !looksIntended {
			all = append(all, finding{subject: point, text: fmt.Sprintf("%s (%s) is in use, and would no longer be mounted", point, m.old.device)})
		} else if unit, file := c.New.leftBehind(point); moves && unit != "" {
			all = append(all, finding{subject: point, text: fmt.Sprintf("%s would move away from %s, but %s still uses %s", m.old.device, point, unit, file)})
		}
	}
	return all
}

var (
	// usingLine matches the settings that give a service paths to work with, and namedPath a path in one of them.
	usingLine = regexp.MustCompile(`(?m)^(?:Exec\w+|Environment\w*|(?:Working|Root)Directory|ReadWritePaths|Bind\w*Paths)=.*`)
	namedPath = regexp.MustCompile(`[=\s"',](/[^\s"',:;]+)`)
)

// leftBehind returns a service that names a path in a former mount point, where no other mount or link provides it.
func (s System) leftBehind(point string) (unit, file string) {
	provided := slices.AppendSeq(s.tmpfilesPaths("L"), maps.Keys(s.mounts()))
	for _, unit := range slices.Sorted(maps.Keys(s.Units)) {
		settings := strings.Join(usingLine.FindAllString(s.Units[unit], -1), "\n")
		for _, m := range namedPath.FindAllStringSubmatch(settings, -1) {
			file := m[1]
			provides := func(place string) bool { return isWithin(file, place) && isWithin(place, point) }
			if isWithin(file, point) && !slices.ContainsFunc(provided, provides) {
				return unit, file
			}
		}
	}
	return "", ""
}

// readsKeysFrom reports whether the new sshd takes its host keys straight from the source of a bind mount in /etc/ssh.
func (c *Change) readsKeysFrom(m mount) bool {
	source := strings.TrimSuffix(m.device, ".pub")
	return isWithin(m.point, "/etc/ssh") && slices.ContainsFunc(c.hostKeyFiles(c.New), func(file string) bool { return isWithin(file, source) })
}

func mountsAnotherDevice(c *Change) (all []finding) {
	for _, m := range c.changedMounts() {
		point := m.old.point
		if m.new.point == "" || !c.Host.inUse(m.old) || c.keepsPlace(point) {
			continue
		}
		was, is := c.Host.identity(m.old), c.Host.identity(m.new)
		bothNamed := m.old.subvolume() != "" && m.new.subvolume() != "" // otherwise it may be the default one
		another := was != "" && is != "" && (was != is || (bothNamed && m.old.subvolume() != m.new.subvolume()))
		hides := matchIf(another || (m.new.kind == "tmpfs" && !isDisposable(point)))
		if m.old.isBind() || m.new.isBind() {
			hides = c.willHaveFiles(point).not()
		}
		switch hides {
		case yes:
			all = append(all, finding{subject: point, text: fmt.Sprintf("%s would be mounted from %s, but its files are on %s", point, m.new.source(), m.old.source())})
		case maybe:
			all = append(all, doubt(fmt.Sprintf("whether %s has the files of %s", m.new.source(), point))...)
		}
	}
	return all
}

// dataOption matches the usual arguments and variables that tell a program where its data is.
var dataOption = regexp.MustCompile(`(?i)(?:data[-_.]?(?:dir|root|folder)|dbpath|tsdb\.path)["']?[= ]["']?(/[\w./@+-]+)`)

// stateFolders returns where a service keeps its data.
func stateFolders(unit string) (all []string) {
	for _, word := range strings.Fields(strings.Join(values(unit, "StateDirectory"), " ")) {
		name, _, _ := strings.Cut(strings.Trim(word, `"`), ":")
		all = append(all, path.Join(stateRoot, name))
	}
	for _, m := range dataOption.FindAllStringSubmatch(unit, -1) {
		all = append(all, path.Clean(m[1]))
	}
	if folder := path.Clean(lastValue(unit, "WorkingDirectory")); all == nil && strings.Count(folder, "/") > 1 {
		all = append(all, strings.TrimPrefix(folder, "-"))
	}
	slices.Sort(all)
	return slices.DeleteFunc(slices.Compact(all), func(folder string) bool {
		return strings.Contains(folder, "%") || isDisposable(folder) || storeFile.MatchString(folder)
	})
}

// keepsStateIn reports whether a service has its data in a folder, or below it.
func (s System) keepsStateIn(folder string) bool {
	folder = strings.Replace(folder, stateRoot+"/private/", stateRoot+"/", 1)
	for _, unit := range s.Units {
		if strings.Contains(unit, path.Base(folder)) && slices.ContainsFunc(stateFolders(unit), func(state string) bool { return isWithin(state, folder) }) {
			return true
		}
	}
	return false
}

// stateMove has the folders that a service leaves, and those that it gets.
type stateMove struct {
	unit     string
	from, to []string
}

func stateMoves(before, after System) (all []stateMove) {
	without := func(folders, others []string) []string {
		return slices.DeleteFunc(slices.Clone(folders), func(folder string) bool { return slices.Contains(others, folder) })
	}
	for _, name := range slices.Sorted(maps.Keys(after.Units)) {
		if before.Units[name] == after.Units[name] || strings.HasPrefix(name, "postgresql") { // which has a rule of its own
			continue
		}
		was, is := stateFolders(before.Units[name]), stateFolders(after.Units[name])
		if before.Units[name] == "" && len(is) == 1 {
			was = stateBeforeRenaming(before, after, name, is[0])
		}
		move := stateMove{name, without(was, is), without(is, was)}
		if len(move.from) > 0 && len(move.to) > 0 {
			all = append(all, move)
		}
	}
	return all
}

// stateBeforeRenaming returns the folder left by a removed service that had the command of a new one, apart from that folder's name.
func stateBeforeRenaming(before, after System, name, folder string) []string {
	command := strings.TrimSpace(lastValue(after.Units[name], "ExecStart"))
	for _, old := range slices.Sorted(maps.Keys(before.Units)) {
		if after.Units[old] != "" || command == "" {
			continue
		}
		was := stateFolders(before.Units[old])
		if len(was) != 1 || after.keepsStateIn(was[0]) {
			continue
		}
		program, arguments, _ := strings.Cut(lastValue(before.Units[old], "ExecStart"), " ")
		arguments = strings.ReplaceAll(arguments, "/"+path.Base(was[0]), "/"+path.Base(folder))
		if command == strings.TrimSpace(program+" "+arguments) {
			return was
		}
	}
	return nil
}

// places are the new folders, also where systemd keeps them for a DynamicUser.
func (m stateMove) places() (all []string) {
	for _, folder := range m.to {
		all = append(all, folder, strings.Replace(folder, stateRoot+"/", stateRoot+"/private/", 1))
	}
	return all
}

// realPlace is where the files of a state folder are, which people must copy.
func (s System) realPlace(folder string) string {
	if s.linksToPrivate(folder) {
		return strings.Replace(folder, stateRoot+"/", stateRoot+"/private/", 1)
	}
	return folder
}

// mentions reports whether a text has a path, and not only a longer name that begins like it.
func mentions(text, file string) bool {
	return slices.ContainsFunc(strings.Split(text+"\n", file)[1:], func(rest string) bool { return strings.IndexAny(rest, "/\"'; \n") == 0 })
}

func movesState(c *Change) (all []finding) {
	var seen []string
	for _, m := range stateMoves(c.Old, c.New) {
		i := slices.IndexFunc(m.from, func(folder string) bool { return c.Host.hasFiles(folder) != no })
		arrived := anyOf(m.places(), c.willHaveFiles)
		if i < 0 || arrived == yes || slices.Contains(seen, m.from[i]) {
			continue
		}
		from, to := m.from[i], m.to[0]
		seen = append(seen, from)
		// A service that still names the old folder may go on using it, or move the files itself.
		text := c.New.Units[m.unit] + c.New.scripts[m.unit]
		if isWithin(to, from) {
			text = strings.ReplaceAll(text, to, "")
		}
		if arrived == maybe || c.Host.hasFiles(from) == maybe || mentions(text, from) {
			all = append(all, doubt(fmt.Sprintf("whether %s finds its files when it moves from %s to %s", m.unit, from, to))...)
			continue
		}
		all = append(all, foundAbout(from, fmt.Sprintf("%s would start with an empty %s; its files are in %s", m.unit, c.New.realPlace(to), c.Old.realPlace(from)), copyFirst)...)
	}
	return all
}

// dataFolders are the places in which these rules look for files.
func (c *Change) dataFolders() []string {
	all := c.wipedState()
	for folder, target := range c.newLinks() {
		all = append(all, folder, c.preview(target))
	}
	for _, m := range c.changedMounts() {
		if m.covers() {
			all = append(all, m.new.point, c.preview(m.new.point))
		} else if m.old.holdsData() {
			all = append(all, m.old.point, c.preview(m.old.point))
		}
	}
	for _, m := range stateMoves(c.Old, c.New) {
		all = append(all, m.from...)
		for _, folder := range m.places() {
			all = append(all, c.preview(folder))
		}
	}
	return all
}
