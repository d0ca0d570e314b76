package units

import (
	"fmt"
	"path"
	"slices"
	"strings"
)

// Mount is a line of /etc/fstab.
type Mount struct{ Device, Kind, Options string }

func (m Mount) unit(mountPoint string) string {
	if strings.Contains(m.Options, "x-systemd.automount") {
		return Escape(mountPoint) + ".automount"
	}
	return Escape(mountPoint) + ".mount"
}

// Escape does what systemd-escape --path does.
func Escape(mountPoint string) string {
	name := strings.Trim(path.Clean(mountPoint), "/")
	if name == "" {
		return "-"
	}
	var b strings.Builder
	for i, c := range []byte(name) {
		switch {
		case c == '/':
			b.WriteByte('-')
		case 'a' <= c && c <= 'z', 'A' <= c && c <= 'Z', '0' <= c && c <= '9', c == ':', c == '_', c == '.' && i > 0:
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, `\x%02x`, c)
		}
	}
	return b.String()
}

func neverUnmounted(unit string) bool { return unit == "-.mount" || unit == "nix.mount" }

// fileSystems decides about the mounts of the old fstab, whether or not they are mounted.
func (p *predictor) fileSystems(before, after map[string]Mount) {
	for mountPoint, was := range before {
		is, stays := after[mountPoint]
		unit := Escape(mountPoint) + ".mount"
		replaced := was.Device != is.Device || was.Kind != is.Kind
		switch {
		case !stays:
			p.stop[was.unit(mountPoint)] = true
		case replaced && !neverUnmounted(unit):
			p.restart[unit] = true
		case was.Options != is.Options:
			p.reload[unit] = true
		case replaced:
			p.kept[unit] = true
		}
	}
}

// newMounts returns the units of the added file systems that local-fs.target or remote-fs.target starts.
func newMounts(before, after map[string]Mount) set {
	all := set{}
	for mountPoint, is := range after {
		_, known := before[mountPoint]
		unit := is.unit(mountPoint)
		if !known && (path.Ext(unit) == ".automount" || !slices.Contains(strings.Split(is.Options, ","), "noauto")) {
			all[unit] = true
		}
	}
	return all
}
