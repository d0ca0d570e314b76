// Package bootmenu predicts what a run of NixOS's boot loader installer does to a host's boot partition. It is pure:
// probe.WithBootLayout reads the host, [Layout.Read] parses the answer, and [Layout.Predict] simulates a run.
package bootmenu

import (
	"maps"
	"slices"
)

// Kind names a boot loader, as installed_loaders does on a host.
type Kind string

// These are the loaders whose installers the package can predict.
const (
	SystemdBoot Kind = "systemd_boot"
	GRUB        Kind = "grub"
	Extlinux    Kind = "extlinux"
)

// kernelFolders are where the installers put their copies, relative to the boot folder.
var kernelFolders = map[Kind]string{SystemdBoot: "EFI/nixos/", GRUB: "kernels/", Extlinux: "nixos/"}

// Layout is everything on a host that decides what an installer does. The zero value is a host that was not asked.
type Layout struct {
	// Complete says that the host's answer was read to its end, and understood.
	Complete bool
	// Systems are those that have a kernel, and Installers those of the systems that may run one. Both are by toplevel.
	Systems    map[string]System
	Installers map[string]Installer
	// Generations are those of all system profiles, ordered by number. Current is the one that the main profile leads to.
	Generations []Generation
	Current     int
	// Partitions begin with the one that has the present loader's entries.
	Partitions []Partition

	// Garbled says that a line of the answer was not understood.
	Garbled bool
}

// System has the files that a boot entry needs.
type System struct {
	Kernel, Initrd File
	// Secrets is the program that adds boot.initrd.secrets to the initrd; empty if there are none.
	Secrets string
	// MissingSecret is a file that this program would not find now.
	MissingSecret   string
	Specialisations []string
}

// File is a file in the Nix store.
type File struct {
	Path string
	Size int64
}

// Installer has the settings with which a system installs its boot loader. Kind is empty if we don't know it.
type Installer struct {
	Kind Kind
	// Folders get the kernels and entries. There is one for each mirror.
	Folders []string
	// ESP gets systemd-boot's loader.conf. With an XBOOTLDR partition, it is not among Folders.
	ESP string
	// Limit is configurationLimit, if HasLimit says that it could be read.
	Limit    int
	HasLimit bool
	// RewritesInitrds says that systemd-boot's installer builds each initrd with secrets in a temporary file.
	RewritesInitrds bool
}

// SamePlace reports whether two installers put the same kind of loader in the same folders.
func (i Installer) SamePlace(other Installer) bool {
	return i.Kind == other.Kind && i.ESP == other.ESP && slices.Equal(i.Folders, other.Folders)
}

// SameLoader reports whether the firmware that starts one installer's loader also starts the other's. lanzaboote replaces the
// files of systemd-boot, and a further mirror changes nothing about the present one.
func (i Installer) SameLoader(other Installer) bool {
	isSystemdBoot := func(k Kind) bool { return k == SystemdBoot || k == "lanzaboote" }
	if isSystemdBoot(i.Kind) && isSystemdBoot(other.Kind) {
		return true
	}
	isShared := func(folder string) bool { return slices.Contains(other.Folders, folder) }
	return i.Kind == other.Kind && (i.Kind == "" || slices.ContainsFunc(i.Folders, isShared))
}

// mainProfile is the name of /nix/var/nix/profiles/system among the profiles.
const mainProfile = "system"

// Generation is a link of a system profile. System is empty if it leads to nothing that can boot, but it still counts for the limit.
type Generation struct {
	Profile string
	Number  int
	System  string
}

// Partition is a folder that a boot loader reads, with the room on its file system.
type Partition struct {
	Folder string
	// Block is the unit in which files take room, and Free is what root can still use. Both are in bytes.
	Block, Free int64
	// WithStore says that the Nix store is on the same file system. Copies and garbage collections then change its free
	// space all the time, so we don't predict that an installer lacks room there.
	WithStore bool
	// Files has the sizes of the installers' files, by their path below Folder.
	Files   map[string]int64
	Entries []Entry
	// Staged is the room that the files of a trial boot take.
	Staged int64
}

// Entry is an entry that NixOS has put in a boot menu.
type Entry struct {
	Kind Kind
	// Generation is 0 for the separate default entry of GRUB and extlinux.
	Generation int
	System     string
	// Size is that of its file, which only systemd-boot's entries have.
	Size int64
}

// blocks rounds a size up to whole blocks.
func (p Partition) blocks(size int64) int64 { return (size + p.Block - 1) / p.Block * p.Block }

// Main is the partition with the present loader's entries. It reports false if the host has not described one.
func (l Layout) Main() (Partition, bool) {
	if !l.Complete || len(l.Partitions) == 0 {
		return Partition{}, false
	}
	return l.Partitions[0], true
}

// Lists reports whether the present menu has an entry for a system.
func (l Layout) Lists(system string) bool {
	main, _ := l.Main()
	return slices.ContainsFunc(main.Entries, func(e Entry) bool { return e.System == system })
}

// SameKernel reports whether two systems are known to have the same kernel and initrd.
func (l Layout) SameKernel(one, other string) bool {
	a, known := l.Systems[one]
	b := l.Systems[other]
	return known && a.Kernel == b.Kernel && a.Initrd == b.Initrd
}

// StaleEntries counts the entries of a loader whose generation has been deleted, as nix-collect-garbage leaves them.
func (l Layout) StaleEntries(kind Kind) (count int) {
	alive := map[int]bool{0: true}
	for _, g := range l.Generations {
		alive[g.Number] = alive[g.Number] || g.System != ""
	}
	main, _ := l.Main()
	for _, e := range main.Entries {
		if e.Kind == kind && !alive[e.Generation] {
			count++
		}
	}
	return count
}

// FreedSince is how much room the boot loader has given up since an earlier layout.
func (l Layout) FreedSince(earlier Layout) int64 {
	now, known := l.Main()
	then, knownThen := earlier.Main()
	switch {
	case !known || !knownThen:
		return 0
	case now.WithStore, len(then.Files) > 0: // other programs may change the free space meanwhile
		return max(0, then.used()-now.used())
	}
	return max(0, now.Free-then.Free)
}

func (p Partition) used() (bytes int64) {
	for _, size := range p.Files {
		bytes += p.blocks(size)
	}
	for _, e := range p.Entries {
		bytes += p.blocks(e.Size)
	}
	return bytes
}

// With adds systems and installers that were read elsewhere, because the host doesn't have them yet.
func (l Layout) With(elsewhere Layout) Layout {
	if elsewhere.Complete {
		l.Systems = merged(elsewhere.Systems, l.Systems)
		l.Installers = merged(elsewhere.Installers, l.Installers)
	}
	return l
}

func merged[V any](base, over map[string]V) map[string]V {
	all := map[string]V{}
	maps.Copy(all, base)
	maps.Copy(all, over)
	return all
}

// Staging is the layout in which the files of a trial boot take this much room. With 0 they have been removed.
func (l Layout) Staging(bytes int64) Layout {
	if len(l.Partitions) > 0 {
		l.Partitions = slices.Clone(l.Partitions)
		main := &l.Partitions[0]
		main.Free += main.Staged - bytes
		main.Staged = bytes
	}
	return l
}
