package danger

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// This file compares the file systems of two systems with the devices that the host has.

// mount is a line of fstab(5) or crypttab(5). The point of swap is its device.
type mount struct {
	device, point, kind string
	options             []string
}

// path is that of its device; empty if it has none, like tmpfs, ZFS and network file systems.
func (m mount) path() string {
	tag, value, _ := strings.Cut(m.device, "=")
	switch {
	case slices.Contains([]string{"UUID", "LABEL", "PARTUUID", "PARTLABEL"}, tag):
		return "/dev/disk/by-" + strings.ToLower(tag) + "/" + strings.Trim(value, `"`)
	case strings.HasPrefix(m.device, "/dev/") && !m.hasOption("bind", "rbind"):
		return m.device
	}
	return ""
}

func (m mount) hasOption(names ...string) bool {
	return slices.ContainsFunc(m.options, func(option string) bool { return slices.Contains(names, option) })
}

// isRequired reports whether the boot waits for it.
func (m mount) isRequired() bool {
	return !m.hasOption("nofail", "noauto", "x-systemd.automount", "_netdev")
}

func (m mount) subvolume() string {
	for _, option := range m.options {
		if name, ok := strings.CutPrefix(option, "subvol="); ok {
			return strings.Trim(name, "/")
		}
	}
	return ""
}

// storingTypes are the file systems that store data.
var storingTypes = []string{
	"auto", "ext*", "xfs", "btrfs", "zfs", "f2fs", "bcachefs", "jfs", "reiserfs", "vfat", "exfat", "ntfs*", "nfs*", "cifs", "ceph", "glusterfs", "virtiofs", "9p",
}

// holdsData is false for what lives in memory, and for a second view of files. A bind mount counts where programs keep their state.
func (m mount) holdsData() bool {
	switch {
	case m.hasOption("ro", "noauto"):
		return false
	case m.hasOption("bind", "rbind"):
		return m.point == "/home" || m.point == "/var/lib" || strings.HasPrefix(m.point, "/var/lib/")
	}
	return matchesAny(storingTypes, m.kind)
}

// table returns the fields of each line of a file, at least four.
func table(text string) (rows [][]string) {
	for line := range strings.Lines(text) {
		if fields := strings.Fields(line); len(fields) >= 2 && !strings.HasPrefix(fields[0], "#") {
			for i := range fields {
				fields[i] = strings.ReplaceAll(fields[i], `\040`, " ")
			}
			rows = append(rows, append(fields, "", ""))
		}
	}
	return rows
}

func (s System) mounts() map[string]mount {
	all := map[string]mount{}
	for _, f := range table(s.Files[fstab]) {
		m := mount{f[0], f[1], f[2], strings.Split(f[3], ",")}
		if m.kind == "swap" {
			m.point = m.device
		}
		all[m.point] = m
	}
	return all
}

// mountChange has the two versions of a mount. One of them may be the zero value.
type mountChange struct{ old, new mount }

func (c *Change) changedMounts() (all []mountChange) {
	before, after := c.Old.mounts(), c.New.mounts()
	points := slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after)))
	slices.Sort(points)
	for _, point := range slices.Compact(points) {
		was, is := before[point], after[point]
		if was.device != is.device || was.kind != is.kind || was.subvolume() != is.subvolume() || was.isRequired() != is.isRequired() {
			all = append(all, mountChange{was, is})
		}
	}
	return all
}

// newCrypttab returns the encrypted devices that the new system adds.
func (c *Change) newCrypttab() (all []mount) {
	for _, f := range table(c.New.Files[crypttab]) {
		if !slices.ContainsFunc(table(c.Old.Files[crypttab]), func(old []string) bool { return old[1] == f[1] }) {
			all = append(all, mount{device: f[1], point: f[0], options: strings.Split(f[3], ",")})
		}
	}
	return all
}

// lacks reports whether the host doesn't have the device of a mount, and won't get it from the new system.
func (c *Change) lacks(m mount) bool {
	if m.kind == "zfs" {
		pool, _, _ := strings.Cut(m.device, "/")
		_, hasPool := c.Host.Datasets[pool]
		_, hasDataset := c.Host.Datasets[m.device]
		return !hasDataset && (hasPool || m.point == "/") // another pool may be imported later
	}
	path := m.path()
	name, isMapped := strings.CutPrefix(path, "/dev/mapper/")
	switch {
	case path == "" || c.Host.Paths[path] != "" || matchesAny([]string{"/dev/zram*", "/dev/md*", "/dev/md/*", "/dev/root"}, path):
		return false
	case isMapped: // the new system chooses the names of encrypted devices
		inCrypttab := slices.ContainsFunc(table(c.New.Files[crypttab]), func(f []string) bool { return f[0] == name })
		return !c.Host.Encrypted && !c.Host.Closed && !inCrypttab && !(m.kind == "swap" && len(c.New.matching(unitsFolder, "mkswap-*")) > 0)
	}
	return !c.Host.Closed || m.point == "/"
}

func needsMissingDevice(c *Change) (all []finding) {
	if c.Host.Container || c.Host.Paths == nil {
		return nil
	}
	add := func(m mount, purpose string) {
		if m.device != "" && m.isRequired() && c.lacks(m) {
			all = append(all, finding{fmt.Sprintf("the boot would wait for %s (%s), which this host doesn't have", m.device, purpose),
				"Check that hardware-configuration.nix is this host's. A disk that isn't always there needs the option nofail."})
		}
	}
	for _, m := range c.changedMounts() {
		if m.new.kind == "swap" {
			add(m.new, "swap")
		} else {
			add(m.new, "for "+m.new.point)
		}
	}
	for _, m := range c.newCrypttab() {
		add(m, "the encrypted device "+m.point)
	}
	return all
}

// identity is the same for two mounts of one file system; empty if that is unknown.
func (h Host) identity(m mount) string {
	if _, exists := h.Datasets[m.device]; exists || m.hasOption("bind") {
		return m.device
	}
	if h.Paths[m.path()] == "unknown" {
		return ""
	}
	return h.Paths[m.path()]
}

func changesType(c *Change) (all []finding) {
	family := func(m mount) string {
		return cmp.Or(map[string]string{"ext2": "ext4", "ext3": "ext4", "ntfs3": "ntfs", "ntfs-3g": "ntfs", "msdos": "vfat"}[m.kind], m.kind)
	}
	for _, m := range c.changedMounts() {
		sameDevice := m.old.path() != "" && c.Host.identity(m.old) != "" && c.Host.identity(m.old) == c.Host.identity(m.new)
		named := m.old.kind != "auto" && m.new.kind != "auto"
		if sameDevice && named && family(m.old) != family(m.new) && m.new.isRequired() && slices.Contains(c.Host.Mounted, m.old.point) {
			all = append(all, finding{text: fmt.Sprintf("%s would be mounted as %s, but %s is %s", m.new.point, m.new.kind, m.new.device, m.old.kind)})
		}
	}
	return all
}

// inUse reports whether the host has data mounted there.
func (h Host) inUse(m mount) bool { return m.holdsData() && slices.Contains(h.Mounted, m.point) }

func unmounts(c *Change) (all []finding) {
	changes := c.changedMounts()
	for _, m := range changes {
		if m.new.device != "" || !c.Host.inUse(m.old) || c.Host.Container || !c.New.has(fstab) {
			continue
		}
		moves := slices.ContainsFunc(changes, func(other mountChange) bool {
			same := other.new.device == m.old.device || (c.Host.identity(m.old) != "" && c.Host.identity(other.new) == c.Host.identity(m.old))
			return same && other.new.subvolume() == m.old.subvolume()
		})
		// ZFS mounts such a dataset by itself, and a unit can take the place of the line.
		stays := c.Host.Datasets[m.old.device] == m.old.point || slices.ContainsFunc(c.New.matching(unitsFolder, "*.mount"), func(unit string) bool {
			return slices.Contains(values(c.New.Files[unit], "Where"), m.old.point)
		})
		if !moves && !stays {
			all = append(all, finding{text: fmt.Sprintf("%s (%s) is in use, and would no longer be mounted", m.old.point, m.old.device)})
		}
	}
	return all
}

func mountsAnotherDevice(c *Change) (all []finding) {
	describe := func(m mount) string {
		if m.subvolume() == "" {
			return m.device
		}
		return "subvolume " + m.subvolume() + " of " + m.device
	}
	for _, m := range c.changedMounts() {
		was, is := c.Host.identity(m.old), c.Host.identity(m.new)
		bothNamed := m.old.subvolume() != "" && m.new.subvolume() != "" // otherwise it may be the default one
		another := was != "" && is != "" && (was != is || (bothNamed && m.old.subvolume() != m.new.subvolume()))
		if c.Host.inUse(m.old) && (another || m.new.kind == "tmpfs") {
			all = append(all, finding{text: fmt.Sprintf("%s would be mounted from %s, but its files are on %s", m.old.point, describe(m.new), describe(m.old))})
		}
	}
	return all
}
