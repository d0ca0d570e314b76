package danger

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file compares the file systems of two systems with the devices that the host has.

// storingTypes are the file systems that store data.
var storingTypes = []string{
	"auto", "ext*", "xfs", "btrfs", "zfs", "f2fs", "bcachefs", "jfs", "reiserfs", "vfat", "exfat", "ntfs*", "nfs*", "cifs", "ceph", "glusterfs", "virtiofs", "9p",
}

// holdsData is false for what lives in memory, and for a second view of files. A bind mount counts where programs keep their state.
func holdsData(m system.Mount) bool {
	switch {
	case m.HasOption("ro", "noauto"):
		return false
	case m.HasOption("bind", "rbind"):
		persists := strings.HasSuffix(m.Device, m.Point) // as /persist/srv does for /srv
		return (persists || m.Point == "/home" || isWithin(m.Point, system.StateRoot)) && !system.IsDisposable(m.Point)
	}
	return matchesAny(storingTypes, m.Kind)
}

// mountChange has the two versions of a mount. One of them may be the zero value.
type mountChange struct{ old, new system.Mount }

func (c *Change) changedMounts() (all []mountChange) {
	before, after := c.Old.Mounts, c.New.Mounts
	for _, point := range lists.Union(slices.Collect(maps.Keys(before)), slices.Collect(maps.Keys(after))) {
		was, is := before[point], after[point]
		sameSource := was.Device == is.Device && was.Kind == is.Kind && was.Subvolume() == is.Subvolume()
		if !sameSource || was.IsRequired() != is.IsRequired() || was.HasOption("zfsutil") != is.HasOption("zfsutil") {
			all = append(all, mountChange{was, is})
		}
	}
	return all
}

func parseCrypttab(text string) (all []system.Mount) {
	for _, f := range system.Table(text) {
		all = append(all, system.Mount{Device: f[1], Point: f[0], Options: strings.Split(f[3], ",")})
	}
	return all
}

// isRequiredIn reports whether a boot with these mounts waits for the same device.
func isRequiredIn(m system.Mount, mounts []system.Mount) bool {
	return slices.ContainsFunc(mounts, func(other system.Mount) bool { return other.Device == m.Device && other.IsRequired() })
}

// newCrypttab returns the encrypted devices that only the new system waits for.
func (c *Change) newCrypttab() []system.Mount {
	before := parseCrypttab(c.Old.Files[crypttab])
	return slices.DeleteFunc(parseCrypttab(c.New.Files[crypttab]), func(m system.Mount) bool { return !m.IsRequired() || isRequiredIn(m, before) })
}

// lacks reports whether the host doesn't have the device of a mount, and won't get it from the new system.
func (c *Change) lacks(m system.Mount) bool {
	if m.Kind == "zfs" {
		pool, _, _ := strings.Cut(m.Device, "/")
		_, hasPool := c.Host.Datasets[pool]
		_, hasDataset := c.Host.Datasets[m.Device]
		return !hasDataset && (hasPool || m.Point == "/") && !c.New.createsDataset(m) // another pool may be imported later
	}
	if names := c.Host.Subvolumes[m.Path()]; names != nil && m.Subvolume() != "" {
		return !slices.Contains(names, path.Base(m.Subvolume())) && c.New.preparing(m) == ""
	}
	path := m.Path()
	name, isMapped := strings.CutPrefix(path, "/dev/mapper/")
	switch {
	case path == "" || c.Host.Paths[path] != "" || matchesAny([]string{"/dev/zram*", "/dev/md*", "/dev/md/*", "/dev/root"}, path):
		return false
	case isMapped: // the new system chooses the names of encrypted devices
		inCrypttab := slices.ContainsFunc(system.Table(c.New.Files[crypttab]), func(f []string) bool { return f[0] == name })
		isEncryptedSwap := m.Kind == "swap" && len(c.New.matching(unitsFolder, "mkswap-*")) > 0
		mayBeOpened := c.Host.Encrypted || c.Host.Closed
		return !mayBeOpened && !inCrypttab && !isEncryptedSwap
	}
	return !c.Host.Closed || m.Point == "/"
}

// mayBeEnclosed doubts a required device that the host doesn't show, but that may be inside another one.
func (c *Change) mayBeEnclosed(m system.Mount, purpose string) []finding {
	isAbsent := m.Path() != "" && c.Host.Paths[m.Path()] == ""
	if !isAbsent || !m.IsRequired() || !c.Host.Closed {
		return nil
	}
	return doubt(fmt.Sprintf("whether %s (%s) is inside a LUKS, LVM or RAID device that is closed now", m.Device, purpose))
}

func needsMissingDevice(c *Change) (all []finding) {
	if c.Host.Container || c.Host.Paths == nil {
		return nil
	}
	add := func(m system.Mount, purpose string) {
		if m.IsRequired() && c.lacks(m) {
			all = append(all, finding{subject: m.Point, text: fmt.Sprintf("the boot would wait for %s (%s), which this host doesn't have", m.Source(), purpose),
				advice: "Check that hardware-configuration.nix is this host's. A disk that isn't always there needs the option nofail."})
		} else {
			all = append(all, c.mayBeEnclosed(m, purpose)...)
		}
	}
	for _, m := range c.changedMounts() {
		if m.new.Kind == "swap" {
			add(m.new, "swap")
		} else {
			add(m.new, "for "+m.new.Point)
		}
	}
	for _, m := range c.newCrypttab() {
		add(m, "the encrypted device "+m.Point)
	}
	return all
}

// identity is the same for two mounts of one file system; empty if that is unknown.
func (h Host) identity(m system.Mount) string {
	if _, exists := h.Datasets[m.Device]; exists {
		return m.Device
	}
	if h.Paths[m.Path()] == noAnswer {
		return ""
	}
	return h.Paths[m.Path()]
}

func changesType(c *Change) (all []finding) {
	family := func(m system.Mount) string {
		return cmp.Or(map[string]string{"ext2": "ext4", "ext3": "ext4", "ntfs3": "ntfs", "ntfs-3g": "ntfs", "msdos": "vfat"}[m.Kind], m.Kind)
	}
	for _, m := range c.changedMounts() {
		actual := system.Mount{Kind: c.Host.Types[m.new.Path()]}
		if c.Host.identity(m.old) != "" && c.Host.sameDevice(m.old, m.new) && slices.Contains(c.Host.Mounted, m.old.Point) {
			actual.Kind = cmp.Or(actual.Kind, m.old.Kind)
		}
		isKnown := !slices.Contains([]string{"", "auto", NoFileSystem}, actual.Kind)
		isNamed := m.new.Kind != "auto" && m.new.Kind != "swap" && !strings.ContainsAny(m.new.Kind, ",.-")
		if isKnown && isNamed && family(actual) != family(m.new) && m.new.IsRequired() {
			all = append(all, finding{subject: m.new.Point, text: fmt.Sprintf("%s would be mounted as %s, but %s is %s", m.new.Point, m.new.Kind, m.new.Device, actual.Kind)})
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

func foreignOption(m system.Mount) string {
	for _, option := range m.Options {
		name, _, _ := strings.Cut(option, "=")
		if m.IsRequired() && !m.IsBind() && slices.Contains(strings.Fields(foreignOptions[m.Kind]), name) {
			return option
		}
	}
	return ""
}

func addsForeignOption(c *Change) (all []finding) {
	before, after := c.Old.Mounts, c.New.Mounts
	for _, point := range slices.Sorted(maps.Keys(after)) {
		if option := foreignOption(after[point]); option != "" && foreignOption(before[point]) == "" && !c.Host.Container {
			all = append(all, finding{subject: point, text: fmt.Sprintf("the boot would fail to mount %s, because %s has no option %s", point, after[point].Kind, option)})
		}
	}
	return all
}

// NoFileSystem is in [Host.Types] for a device that has none.
const NoFileSystem = "none"

func needsBlankDevice(c *Change) (all []finding) {
	for _, change := range c.changedMounts() {
		m := change.new
		isBlank := c.Host.Types[m.Path()] == NoFileSystem
		if !isBlank || !m.IsRequired() || m.Kind == "swap" || m.HasOption("x-systemd.makefs") { // a boot goes on without swap
			continue
		}
		if unit := c.New.preparing(m); unit != "" {
			all = append(all, doubt(fmt.Sprintf("whether %s formats %s, which has no file system", unit, m.Device))...)
			continue
		}
		all = append(all, foundAbout(m.Point, fmt.Sprintf("the boot would fail to mount %s, because %s has no file system", m.Point, m.Device),
			"Format the device first, or set the file system's `autoFormat`. disko formats disks only when it installs a host.")...)
	}
	return all
}

// preparing names a service that may prepare the device of a mount; empty if there is none.
func (s System) preparing(m system.Mount) string {
	for _, name := range slices.Sorted(maps.Keys(s.Units)) {
		text := s.Units.Text(name)
		precedes := slices.Contains(units.Parse(text).Words("Before"), m.Unit()) || m.HasOption("x-systemd.requires="+name, "x-systemd.after="+name)
		if path.Ext(name) == ".service" && (precedes || mentions(text, m.Device)) {
			return name
		}
	}
	return ""
}

// createsDataset reports whether a service that runs before the mounts names a dataset, as that of disko-zfs does. The initrd
// mounts its own before any service.
func (s System) createsDataset(m system.Mount) bool {
	for _, service := range s.Services {
		before := service.Settings.Words("Before")
		precedes := slices.Contains(before, m.Unit()) || slices.Contains(before, "local-fs-pre.target") || m.HasOption("x-systemd.requires="+service.Unit)
		if precedes && !m.IsEarly() && service.Container == nil && mentions(service.Text(), m.Device) {
			return true
		}
	}
	return false
}

// mentions reports whether a text has a path, and not only a longer name that begins like it.
func mentions(text, file string) bool {
	return slices.ContainsFunc(strings.Split(text+"\n", file)[1:], func(rest string) bool { return strings.IndexAny(rest, "/\"'; \n") == 0 })
}
