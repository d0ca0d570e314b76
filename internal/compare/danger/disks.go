package danger

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"
)

// This file compares the file systems of two systems with the devices that the host has.

// mount is a line of fstab(5) or crypttab(5). The point of swap is its device.
type mount struct {
	device, point, kind string
	options             []string
	// isUnit is set if it comes from a unit instead, isOptional if the boot goes on without that, and isFile if it is for a single file.
	isUnit, isOptional, isFile bool
}

// path is that of its device; empty if it has none, like tmpfs, ZFS and network file systems.
func (m mount) path() string {
	tag, value, _ := strings.Cut(m.device, "=")
	switch {
	case slices.Contains([]string{"UUID", "LABEL", "PARTUUID", "PARTLABEL"}, tag):
		return "/dev/disk/by-" + strings.ToLower(tag) + "/" + strings.ReplaceAll(strings.Trim(value, `"`), " ", `\x20`) // as udev names the link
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
	return !m.isOptional && !m.hasOption("nofail", "noauto", "x-systemd.automount", "_netdev")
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
		persists := strings.HasSuffix(m.device, m.point) // as /persist/srv does for /srv
		return (persists || m.point == "/home" || isWithin(m.point, stateRoot)) && !isDisposable(m.point)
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

// mountChange has the two versions of a mount. One of them may be the zero value.
type mountChange struct{ old, new mount }

func (c *Change) changedMounts() (all []mountChange) {
	before, after := c.Old.mounts(), c.New.mounts()
	points := slices.Concat(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after)))
	slices.Sort(points)
	for _, point := range slices.Compact(points) {
		was, is := before[point], after[point]
		sameSource := was.device == is.device && was.kind == is.kind && was.subvolume() == is.subvolume()
		if !sameSource || was.isRequired() != is.isRequired() || was.hasOption("zfsutil") != is.hasOption("zfsutil") {
			all = append(all, mountChange{was, is})
		}
	}
	return all
}

func parseCrypttab(text string) (all []mount) {
	for _, f := range table(text) {
		all = append(all, mount{device: f[1], point: f[0], options: strings.Split(f[3], ",")})
	}
	return all
}

// isRequiredIn reports whether a boot with these mounts waits for the same device.
func (m mount) isRequiredIn(mounts []mount) bool {
	return slices.ContainsFunc(mounts, func(other mount) bool { return other.device == m.device && other.isRequired() })
}

// newCrypttab returns the encrypted devices that only the new system waits for.
func (c *Change) newCrypttab() []mount {
	before := parseCrypttab(c.Old.Files[crypttab])
	return slices.DeleteFunc(parseCrypttab(c.New.Files[crypttab]), func(m mount) bool { return !m.isRequired() || m.isRequiredIn(before) })
}

// lacks reports whether the host doesn't have the device of a mount, and won't get it from the new system.
func (c *Change) lacks(m mount) bool {
	if m.kind == "zfs" {
		pool, _, _ := strings.Cut(m.device, "/")
		_, hasPool := c.Host.Datasets[pool]
		_, hasDataset := c.Host.Datasets[m.device]
		return !hasDataset && (hasPool || m.point == "/") // another pool may be imported later
	}
	if names := c.Host.Subvolumes[m.path()]; names != nil && m.subvolume() != "" {
		return !slices.Contains(names, path.Base(m.subvolume())) && c.New.preparing(m) == ""
	}
	path := m.path()
	name, isMapped := strings.CutPrefix(path, "/dev/mapper/")
	switch {
	case path == "" || c.Host.Paths[path] != "" || matchesAny([]string{"/dev/zram*", "/dev/md*", "/dev/md/*", "/dev/root"}, path):
		return false
	case isMapped: // the new system chooses the names of encrypted devices
		inCrypttab := slices.ContainsFunc(table(c.New.Files[crypttab]), func(f []string) bool { return f[0] == name })
		isEncryptedSwap := m.kind == "swap" && len(c.New.matching(unitsFolder, "mkswap-*")) > 0
		mayBeOpened := c.Host.Encrypted || c.Host.Closed
		return !mayBeOpened && !inCrypttab && !isEncryptedSwap
	}
	return !c.Host.Closed || m.point == "/"
}

// mayBeEnclosed doubts a required device that the host doesn't show, but that may be inside another one.
func (c *Change) mayBeEnclosed(m mount, purpose string) []finding {
	isAbsent := m.path() != "" && c.Host.Paths[m.path()] == ""
	if !isAbsent || !m.isRequired() || !c.Host.Closed {
		return nil
	}
	return doubt(fmt.Sprintf("whether %s (%s) is inside a LUKS, LVM or RAID device that is closed now", m.device, purpose))
}

func needsMissingDevice(c *Change) (all []finding) {
	if c.Host.Container || c.Host.Paths == nil {
		return nil
	}
	add := func(m mount, purpose string) {
		if m.isRequired() && c.lacks(m) {
			all = append(all, finding{subject: m.point, text: fmt.Sprintf("the boot would wait for %s (%s), which this host doesn't have", m.source(), purpose),
				advice: "Check that hardware-configuration.nix is this host's. A disk that isn't always there needs the option nofail."})
		} else {
			all = append(all, c.mayBeEnclosed(m, purpose)...)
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
	if _, exists := h.Datasets[m.device]; exists {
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
		actual := mount{kind: c.Host.Types[m.new.path()]}
		if c.Host.identity(m.old) != "" && c.Host.sameDevice(m.old, m.new) && slices.Contains(c.Host.Mounted, m.old.point) {
			actual.kind = cmp.Or(actual.kind, m.old.kind)
		}
		isKnown := !slices.Contains([]string{"", "auto", NoFileSystem}, actual.kind)
		isNamed := m.new.kind != "auto" && m.new.kind != "swap" && !strings.ContainsAny(m.new.kind, ",.-")
		if isKnown && isNamed && family(actual) != family(m.new) && m.new.isRequired() {
			all = append(all, finding{subject: m.new.point, text: fmt.Sprintf("%s would be mounted as %s, but %s is %s", m.new.point, m.new.kind, m.new.device, actual.kind)})
		}
	}
	return all
}

// foreignOptions has common options of other file systems, which make a mount of each type fail.
var foreignOptions = map[string]string{
	"ext4":  btrfsOptions + fatOptions + "zfsutil size mode",
	"xfs":   btrfsOptions + fatOptions + "zfsutil size mode commit data errors",
	"btrfs": fatOptions + "zfsutil size mode data errors",
	"vfat":  btrfsOptions + "zfsutil size mode commit data",
}

const (
	btrfsOptions = "compress compress-force subvol subvolid space_cache autodefrag ssd "
	fatOptions   = "uid gid umask fmask dmask "
)

func (m mount) foreignOption() string {
	for _, option := range m.options {
		name, _, _ := strings.Cut(option, "=")
		if m.isRequired() && !m.isBind() && slices.Contains(strings.Fields(foreignOptions[m.kind]), name) {
			return option
		}
	}
	return ""
}

func addsForeignOption(c *Change) (all []finding) {
	before, after := c.Old.mounts(), c.New.mounts()
	for _, point := range slices.Sorted(maps.Keys(after)) {
		if option := after[point].foreignOption(); option != "" && before[point].foreignOption() == "" && !c.Host.Container {
			all = append(all, finding{subject: point, text: fmt.Sprintf("the boot would fail to mount %s, because %s has no option %s", point, after[point].kind, option)})
		}
	}
	return all
}

// NoFileSystem is in [Host.Types] for a device that has none.
const NoFileSystem = "none"

func needsBlankDevice(c *Change) (all []finding) {
	for _, change := range c.changedMounts() {
		m := change.new
		isBlank := c.Host.Types[m.path()] == NoFileSystem
		if !isBlank || !m.isRequired() || m.kind == "swap" || m.hasOption("x-systemd.makefs") { // a boot goes on without swap
			continue
		}
		if unit := c.New.preparing(m); unit != "" {
			all = append(all, doubt(fmt.Sprintf("whether %s formats %s, which has no file system", unit, m.device))...)
			continue
		}
		all = append(all, foundAbout(m.point, fmt.Sprintf("the boot would fail to mount %s, because %s has no file system", m.point, m.device),
			"Format the device first, or set the file system's `autoFormat`. disko formats disks only when it installs a host.")...)
	}
	return all
}

// preparing names a service that may prepare the device of a mount; empty if there is none.
func (s System) preparing(m mount) string {
	for _, name := range slices.Sorted(maps.Keys(s.Units)) {
		text := s.Units[name]
		precedes := slices.Contains(parseUnit(text)["Before"], m.unit()) || m.hasOption("x-systemd.requires="+name, "x-systemd.after="+name)
		if path.Ext(name) == ".service" && (precedes || mentions(text, m.device)) {
			return name
		}
	}
	return ""
}
