package danger

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file has the rules about files that a change of the mounts would put out of sight.

// covers reports whether a mount is new, and may hide files that matter.
func (m mountChange) covers() bool {
	isManual := m.new.HasOption("noauto") && !m.new.HasOption("x-systemd.automount")
	hides := m.new.Kind != "swap" && m.new.Kind != "overlay" && !m.new.IsFile
	return m.old.Point == "" && m.new.Point != "/" && hides && !isManual && !system.IsDisposable(m.new.Point)
}

func coversFiles(c *Change) (all []finding) {
	for _, m := range c.changedMounts() {
		point := m.new.Point
		if !m.covers() || slices.Contains(c.Host.Mounted, point) || c.keepsPlace(point) || c.lacks(m.new) {
			continue
		}
		state := c.arrival(point, point)
		// A share has files of its own, which nobody copies there first.
		mayBeHarmless := state == unseen || (state == unmounted && m.new.Target() == "remote-fs.target")
		switch {
		case state == complete:
			all = append(all, c.sampled(point, point)...)
		case mayBeHarmless && !c.coversData(point):
			all = append(all, doubt(fmt.Sprintf("whether %s has the files that it would hide in %s", m.new.Source(), point))...)
		default:
			all = append(all, c.loses("the files in "+point+" would be hidden by a mount of "+m.new.Source()+c.flaw(point, point, state), Copy{point, point}, state)...)
		}
	}
	return all
}

// coversData reports whether both systems have the data of a service at a mount point.
func (c *Change) coversData(point string) bool {
	return c.hasDataAt(c.Old, point) && c.hasDataAt(c.New, point)
}

// hasDataAt goes by a system, and by the node's moveData lines.
func (c *Change) hasDataAt(s System, point string) bool {
	return s.hasServiceData(point) || c.lineHasDataAt(s, point)
}

// inUse reports whether the host has data mounted there.
func (c *Change) inUse(m system.Mount) bool {
	if m.IsFile { // it may be a link
		return c.heldData(m) && c.Host.hasFiles(m.Point) == yes
	}
	return c.heldData(m) && slices.Contains(c.Host.Mounted, m.Point) && (!m.IsBind() || c.Host.hasFiles(m.Point) != no)
}

// heldData is [holdsData] for a mount of the old system. A bind mount also counts at a folder of a moveData line.
func (c *Change) heldData(m system.Mount) bool {
	isWritableBind := m.IsBind() && !m.HasOption("ro", "noauto")
	return holdsData(m) || (isWritableBind && c.lineHasDataAt(c.Old, m.Point))
}

func unmounts(c *Change) (all []finding) {
	changes := c.changedMounts()
	for _, m := range changes {
		point := m.old.Point
		followsFstab := !c.Host.Container && c.New.has(fstab)
		isRemoved := m.new.Point == "" && (m.old.IsUnit || followsFstab)
		if !isRemoved || !c.inUse(m.old) {
			continue
		}
		moves := slices.ContainsFunc(changes, func(other mountChange) bool {
			return c.Host.sameDevice(other.new, m.old) && other.new.Subvolume() == m.old.Subvolume()
		})
		// ZFS mounts such a dataset by itself.
		stays := c.Host.Datasets[m.old.Device] == point || c.keepsPlace(point) || (c.willHaveFiles(point) == yes && c.arrival(point, point) != outdated)
		looksIntended := moves || c.retires(m.old) || c.readsKeysFrom(m.old)
		if stays {
			continue
		}
		if c.New.keepsStateIn(point) || c.lineHasDataAt(c.New, point) || !looksIntended {
			all = append(all, finding{subject: point, text: fmt.Sprintf("%s (%s) is in use, and would no longer be mounted", point, m.old.Device)})
		} else if unit, file := c.New.leftBehind(point); moves && unit != "" {
			all = append(all, finding{subject: point, text: fmt.Sprintf("%s would move away from %s, but %s still uses %s", m.old.Device, point, unit, file)})
		}
	}
	return all
}

// retires reports whether a mount goes with the last service or user that needs it.
func (c *Change) retires(m system.Mount) bool {
	isSource := slices.ContainsFunc(slices.Collect(maps.Values(c.New.Mounts)), func(other system.Mount) bool { return isWithin(other.Device, m.Point) })
	return c.Old.needs(m.Point) && !c.New.needs(m.Point) && !isSource && !m.IsEarly() && m.Point != "/home"
}

// needs reports whether a service names a path in a folder, or whether the data of a service or a home overlaps with that.
func (s System) needs(folder string) bool {
	overlaps := func(other string) bool { return isWithin(other, folder) || isWithin(folder, other) }
	return len(s.Users(folder, system.Named)) > 0 || slices.ContainsFunc(s.owned(), overlaps)
}

// owned returns the homes of users, and the folders in which services may keep data.
func (s System) owned() []string {
	all := slices.Collect(maps.Values(s.Homes))
	for _, service := range s.Services {
		all = append(all, service.Folders(system.Guessed)...)
	}
	return all
}

// keepsStateIn reports whether a service has its data in a folder, or below it.
func (s System) keepsStateIn(folder string) bool {
	return len(s.Users(strings.Replace(folder, system.StateRoot+"/private/", system.StateRoot+"/", 1), system.Certain)) > 0
}

// hasServiceData reports whether a folder has the data of a service, or a part of it.
func (s System) hasServiceData(point string) bool {
	for _, service := range s.Services {
		if slices.ContainsFunc(service.Folders(system.Certain), func(folder string) bool { return isWithin(point, folder) }) {
			return true
		}
	}
	return s.keepsStateIn(point)
}

// leftBehind returns a service that names a path in a former mount point, where no other mount or link provides it.
func (s System) leftBehind(point string) (unit, file string) {
	provided := slices.AppendSeq(s.tmpfilesPaths("L"), maps.Keys(s.Mounts))
	for _, service := range s.Users(point, system.Named) {
		for _, p := range service.Data {
			provides := func(place string) bool { return isWithin(p.Path, place) && isWithin(place, point) }
			if p.Place != "" && isWithin(p.Path, point) && !slices.ContainsFunc(provided, provides) {
				return service.Title(), p.Path
			}
		}
	}
	return "", ""
}

// readsKeysFrom reports whether the new sshd takes its host keys straight from the source of a bind mount in /etc/ssh.
func (c *Change) readsKeysFrom(m system.Mount) bool {
	source := strings.TrimSuffix(m.Device, ".pub")
	return isWithin(m.Point, "/etc/ssh") && slices.ContainsFunc(c.hostKeyFiles(c.New), func(file string) bool { return isWithin(file, source) })
}

func mountsAnotherDevice(c *Change) (all []finding) {
	for _, m := range c.changedMounts() {
		point := m.old.Point
		if m.new.Point == "" || !c.inUse(m.old) || c.keepsPlace(point) {
			continue
		}
		was, is := c.Host.identity(m.old), c.Host.identity(m.new)
		bothNamed := m.old.Subvolume() != "" && m.new.Subvolume() != "" // otherwise it may be the default one
		another := was != "" && is != "" && (was != is || (bothNamed && m.old.Subvolume() != m.new.Subvolume()))
		hides := matchIf(another || (m.new.Kind == "tmpfs" && !system.IsDisposable(point)))
		switch isUnanswered := c.Host.Paths[m.old.Path()] == noAnswer || c.Host.Paths[m.new.Path()] == noAnswer; {
		case m.old.IsBind() || m.new.IsBind():
			hides = c.willHaveFiles(point).not()
		case hides == no && isUnanswered:
			hides = maybe
		}
		switch state := c.arrival(point, point); {
		case state == outdated || state == nested:
			all = append(all, c.loses("the files in "+point+" would be replaced by a mount of "+m.new.Source()+c.flaw(point, point, state), Copy{point, point}, state)...)
		case hides == yes || (hides == maybe && c.coversData(point)):
			all = append(all, finding{subject: point, text: fmt.Sprintf("%s would be mounted from %s, but its files are on %s", point, m.new.Source(), m.old.Source())})
		case hides == maybe:
			all = append(all, doubt(fmt.Sprintf("whether %s has the files of %s", m.new.Source(), point))...)
		}
	}
	return all
}
