package system

import (
	"cmp"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

// Mount is a line of fstab(5) or crypttab(5). The point of swap is its device.
type Mount struct {
	Device, Point, Kind string
	Options             []string
	// IsUnit is set if it comes from a unit instead, IsOptional if the boot goes on without that, and IsFile if it is for a single file.
	IsUnit, IsOptional, IsFile bool
}

// Mounts has those of a system by their points.
type Mounts map[string]Mount

// persistedFile matches the description of the service with which impermanence keeps a single file.
var persistedFile = regexp.MustCompile(`^Bind mount or link '?(/[^'\s]+)'? to '?(/[^'\s]+)'?$`)

func parseMounts(fstab string, folder units.Folder) Mounts {
	all := Mounts{}
	for _, f := range Table(fstab) {
		m := Mount{Device: f[0], Point: path.Clean(f[1]), Kind: f[2], Options: strings.Split(f[3], ",")}
		if m.Kind == "swap" {
			m.Point = m.Device
		}
		all[m.Point] = m
	}
	for _, name := range slices.Sorted(maps.Keys(folder)) {
		if !MatchesAny([]string{"*.mount", "persist-*.service"}, name) {
			continue
		}
		u := units.Parse(folder.Text(name))
		if m := persistedFile.FindStringSubmatch(u.Last("Description")); m != nil {
			all[m[2]] = Mount{Device: m[1], Point: m[2], Options: []string{"bind"}, IsUnit: true, IsFile: true, IsOptional: true}
		} else if point := u.Last("Where"); point != "" {
			m := Mount{Device: u.Last("What"), Point: path.Clean(point), Kind: cmp.Or(u.Last("Type"), "auto"), IsUnit: true}
			m.Options = strings.Split(u.Last("Options"), ",")
			m.IsOptional = !slices.Contains(strings.Fields(folder["local-fs.target"].Requires), name)
			all[m.Point] = m
		}
	}
	return all
}

// Path is that of its device; empty if it has none, like tmpfs, ZFS and network file systems.
func (m Mount) Path() string {
	tag, value, _ := strings.Cut(m.Device, "=")
	switch {
	case slices.Contains([]string{"UUID", "LABEL", "PARTUUID", "PARTLABEL"}, tag):
		return "/dev/disk/by-" + strings.ToLower(tag) + "/" + strings.ReplaceAll(strings.Trim(value, `"`), " ", `\x20`) // as udev names the link
	case strings.HasPrefix(m.Device, "/dev/") && !m.HasOption("bind", "rbind"):
		return m.Device
	}
	return ""
}

func (m Mount) HasOption(names ...string) bool {
	return slices.ContainsFunc(m.Options, func(option string) bool { return slices.Contains(names, option) })
}

// IsRequired reports whether the boot waits for it.
func (m Mount) IsRequired() bool {
	return !m.IsOptional && !m.HasOption("nofail", "noauto", "x-systemd.automount", "_netdev")
}

func (m Mount) Subvolume() string {
	for _, option := range m.Options {
		if name, ok := strings.CutPrefix(option, "subvol="); ok {
			return strings.Trim(name, "/")
		}
	}
	return ""
}

func (m Mount) IsBind() bool { return m.HasOption("bind", "rbind") }

// IsEarly reports whether the initrd mounts it. The list is pathsNeededForBoot of nixos/lib/utils.nix.
func (m Mount) IsEarly() bool {
	always := []string{"/", "/nix", "/nix/store", "/var", "/var/log", "/var/lib", "/var/lib/nixos", "/etc", "/usr"}
	return m.HasOption("x-initrd.mount") || slices.Contains(always, m.Point)
}

// Holding returns the innermost mount around a path.
func (t Mounts) Holding(file string) Mount {
	for ; path.IsAbs(file) && file != "/"; file = path.Dir(file) {
		if m, ok := t[file]; ok && m.Kind != "swap" {
			return m
		}
	}
	root := t["/"]
	root.Point = "/"
	return root
}

// Location is a path inside a file system.
type Location struct {
	Mount
	Inside string
}

// Locate follows bind mounts, each at most once.
func (t Mounts) Locate(file string) Location {
	for rest := maps.Clone(t); ; {
		m := rest.Holding(file)
		inside := path.Join("/", strings.TrimPrefix(file, m.Point))
		if !m.IsBind() {
			return Location{m, inside}
		}
		delete(rest, m.Point)
		file = path.Join(m.Device, inside)
	}
}

func (m Mount) Unit() string {
	if m.Kind == "swap" {
		return units.Escape(m.Point) + ".swap"
	}
	return units.Escape(m.Point) + ".mount"
}

// Target is the one that waits for the mount.
func (m Mount) Target() string {
	network := []string{"nfs*", "cifs", "smb*", "ceph", "glusterfs", "sshfs", "davfs", "afs", "gfs*", "ocfs2", "lustre"}
	switch {
	case m.Kind == "swap":
		return "swap.target"
	case m.HasOption("_netdev") || MatchesAny(network, strings.TrimPrefix(m.Kind, "fuse.")):
		return "remote-fs.target"
	}
	return "local-fs.target"
}

func (m Mount) Source() string {
	if m.Subvolume() == "" {
		return m.Device
	}
	return "subvolume " + m.Subvolume() + " of " + m.Device
}
