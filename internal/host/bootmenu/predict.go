package bootmenu

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Run is one call of an installer.
type Run struct {
	// InstallerOf is the system whose installer runs, and Default the system that it is asked to make the default.
	InstallerOf, Default string
	// SecretsMayAppear says that an activation or a step comes first, and may create initrd secrets that are missing now.
	SecretsMayAppear bool
}

// Forecast is what a run will do.
type Forecast struct {
	Run
	// Unknown says why the run can't be predicted. After is then the only other field that is set.
	Unknown string
	// Boots is the default entry after a successful run. It differs from Default if the limit leaves that system out.
	Boots string
	// Deletes and Writes are the paths of the kernels, initrds and secrets that disappear and appear.
	Deletes, Writes []string
	// Rooms has the partitions that don't share their file system with the Nix store.
	Rooms []Room
	// MissingSecret is a file without which the installer fails.
	MissingSecret string
	// After is the layout after a successful run.
	After Layout
}

// Room compares the free space of a partition with what the run needs at its peak, after what it has deleted by then.
// Needs is a lower bound: it leaves out the loader's own program, themes, device trees and the size of new secrets.
type Room struct {
	Folder      string
	Free, Needs int64
}

// Margin is the room to allow for what [Room.Needs] leaves out.
const Margin = 1 << 20

// Tightest is the partition with the least room to spare. It reports false if none is known.
func (f Forecast) Tightest() (Room, bool) {
	if len(f.Rooms) == 0 {
		return Room{}, false
	}
	return slices.MinFunc(f.Rooms, func(a, b Room) int { return cmp.Compare(a.Free-a.Needs, b.Free-b.Needs) }), true
}

// LacksRoom reports whether the run is going to fill a partition.
func (f Forecast) LacksRoom() bool {
	r, _ := f.Tightest()
	return r.Needs > r.Free
}

// Endangers reports whether the run deletes the entry of a system before it writes anything, so that a failure leaves that system unbootable.
func (f Forecast) Endangers(system string) bool {
	installer := f.After.Installers[f.InstallerOf]
	stays := slices.ContainsFunc(f.After.entries(installer, f.Default), func(e menuEntry) bool { return e.system == system })
	return installer.Kind == SystemdBoot && !stays
}

// IsKnown reports whether the run could be predicted.
func (f Forecast) IsKnown() bool { return f.Unknown == "" }

// HasProblem reports whether something is known against starting the run.
func (f Forecast) HasProblem() bool {
	return f.IsKnown() && (f.Boots != f.Default || f.MissingSecret != "" || f.LacksRoom())
}

// Problem says why the run must not start; empty if nothing is known against it.
func (f Forecast) Problem() string {
	switch {
	case !f.HasProblem():
		return ""
	case f.Boots != f.Default:
		return "the boot loader's configurationLimit would leave the default system out of the menu"
	case f.MissingSecret != "":
		return "the boot loader's installer needs the initrd secret " + f.MissingSecret + ", which is missing"
	}
	r, _ := f.Tightest()
	what := "the kernel and initrd files need"
	if len(f.Writes) == 0 {
		what = "a boot entry needs"
	}
	return fmt.Sprintf("the host's %s has %s free, but %s %s", r.Folder, bytesize.Text(r.Free), what, bytesize.Text(r.Needs))
}

// Predict simulates a run with the generations as they are.
func (l Layout) Predict(r Run) Forecast {
	f := Forecast{Run: r, After: l, Unknown: l.whyUnknown(r)}
	if f.Unknown != "" {
		return f
	}
	installer := l.Installers[r.InstallerOf]
	m := menu{Installer: installer, systems: l.Systems, entries: l.entries(installer, r.Default)}
	f.Boots = m.boots(r.Default)
	if !r.SecretsMayAppear {
		f.MissingSecret = m.missingSecret(r.Default)
	}
	f.After.Partitions = slices.Clone(l.Partitions)
	for i, before := range l.Partitions {
		if before.Folder != installer.ESP && !slices.Contains(installer.Folders, before.Folder) {
			continue
		}
		d := newDisk(before)
		m.install(d)
		f.After.Partitions[i] = d.Partition
		f.Deletes = append(f.Deletes, onlyIn(before, d.Partition)...)
		f.Writes = append(f.Writes, onlyIn(d.Partition, before)...)
		if !before.WithStore {
			f.Rooms = append(f.Rooms, Room{before.Folder, before.Free, before.Free - d.leastFree})
		}
	}
	return f
}

func (l Layout) whyUnknown(r Run) string {
	installer, read := l.Installers[r.InstallerOf]
	switch {
	case !l.Complete:
		return "the boot partition could not be read"
	case !read:
		return "the system has not been read yet"
	case kernelFolders[installer.Kind] == "" || !installer.HasLimit:
		return "deploy-ssh doesn't know this boot loader's installer"
	case l.Systems[r.Default].Kernel.Path == "":
		return "the system has no kernel or no initrd of its own"
	}
	for _, folder := range append([]string{installer.ESP}, installer.Folders...) {
		if folder != "" && !slices.ContainsFunc(l.Partitions, func(p Partition) bool { return p.Folder == folder }) {
			return folder + " has not been read"
		}
	}
	return ""
}

// onlyIn lists the files that one state of a partition has, and another lacks.
func onlyIn(p, other Partition) []string {
	names := lists.Without(slices.Sorted(maps.Keys(p.Files)), slices.Collect(maps.Keys(other.Files)))
	return lists.Map(names, func(name string) string { return p.Folder + "/" + name })
}
