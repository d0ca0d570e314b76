package danger

import (
	"cmp"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file follows a path through the mounts of a system, to find out what it would show after the switch.

func (h Host) sameDevice(a, b system.Mount) bool {
	if a.Kind == "tmpfs" || b.Kind == "tmpfs" {
		return a.Kind == b.Kind && a.Point == b.Point
	}
	return a.Device == b.Device || (h.identity(a) != "" && h.identity(a) == h.identity(b))
}

func (h Host) sameLocation(a, b system.Location) bool {
	return h.sameDevice(a.Mount, b.Mount) && path.Join("/", a.Subvolume(), a.Inside) == path.Join("/", b.Subvolume(), b.Inside)
}

// keepsPlace reports whether a path shows the same files in both systems.
func (c *Change) keepsPlace(file string) bool {
	return c.Host.sameLocation(c.Old.Mounts.Locate(file), c.New.Mounts.Locate(file))
}

// preview returns where the host can look now for what the new system would show at a path. That is a path, or a device for the top
// of its file system; empty if there is no such place.
func (c *Change) preview(file string) string {
	before, future := c.Old.Mounts, c.New.Mounts.Locate(file)
	candidates := []string{file, path.Join(future.Point, future.Inside)}
	for _, point := range slices.Sorted(maps.Keys(before)) {
		if m := before[point]; m.Device == future.Device {
			candidates = append(candidates, path.Join(point, future.Inside), path.Join(point, future.Subvolume(), future.Inside))
		}
	}
	for _, candidate := range candidates {
		if c.Host.sameLocation(before.Locate(candidate), future) {
			return candidate
		}
	}
	if place := c.mountedByHand(future); place != "" {
		return place
	}
	if future.Inside == "/" && future.Subvolume() == "" {
		return future.Path()
	}
	return ""
}

// View is a mount that the host has now. Root is the folder of the file system that it shows at Point.
type View struct{ Root, Point string }

// sourceOf returns what the host must look for among its mounts; empty if a mount keeps no files of its own.
func sourceOf(m system.Mount) string {
	if m.IsBind() || !matchesAny(storingTypes, m.Kind) {
		return ""
	}
	return cmp.Or(m.Path(), m.Device)
}

// mountedByHand returns where the host shows a place in a file system that only the new system declares. A switch keeps what is
// mounted at the final point already.
func (c *Change) mountedByHand(future system.Location) string {
	views := c.Host.Views[sourceOf(future.Mount)]
	if _, isDeclared := c.Old.Mounts[future.Point]; !isDeclared && slices.Contains(c.Host.Mounted, future.Point) {
		views = slices.Concat([]View{{Root: path.Join("/", future.Subvolume()), Point: future.Point}}, views)
	}
	inside := path.Join("/", future.Subvolume(), future.Inside)
	for _, view := range views {
		place := path.Join(view.Point, strings.TrimPrefix(inside, view.Root))
		isCovered := !isWithin(view.Point, c.Old.Mounts.Holding(place).Point) // the host would show the files of that mount
		if isWithin(inside, view.Root) && !isCovered {
			return place
		}
	}
	return ""
}

// isMounted reports whether a result of [Change.preview] is a folder, and not just a device.
func isMounted(place string) bool { return place != "" && !strings.HasPrefix(place, "/dev/") }

// hasFiles reports whether a folder or a device has a regular file in it.
func (h Host) hasFiles(place string) match {
	if has, known := h.HasFiles[place]; known {
		return matchIf(has)
	}
	return maybe
}

// willHaveFiles is [Host.hasFiles] after the switch.
func (c *Change) willHaveFiles(folder string) match {
	place, future := c.preview(folder), c.New.Mounts.Locate(folder)
	if place == "" && (future.Kind == "tmpfs" || c.Host.hasFiles(future.Path()) == no) {
		return no
	}
	return c.Host.hasFiles(place)
}
