package danger

import (
	"context"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// Initrd is what the rules know about the contents of an initrd.
type Initrd struct {
	// Failure says why it could not be read.
	Failure string
	// Release is that of its kernel, and Modules are the kernel modules that it has.
	Release string
	Modules []string
	// Loadable are all modules that the kernel doesn't have built in; nil if that is unknown.
	Loadable []string
	// Crypttab has the encrypted devices that it opens, in the format of crypttab(5).
	Crypttab string
	// LinkFiles are the names of its systemd.link(5) files.
	LinkFiles []string
	HasSSHD   bool
}

var (
	moduleFile    = regexp.MustCompile(`([^/\s]+)\.ko(?:\.\w+)?(?:\n|$)`)
	modulesFolder = regexp.MustCompile(`lib/modules/([^/]+)/`)
	// luksOpen matches the device and its name in the script of an initrd without systemd (nixos/modules/system/boot/luksroot.nix).
	luksOpen = regexp.MustCompile(`cryptsetup luksOpen ([/A-Z]\S+) (\S+)`)
)

// ReadLoadable asks a system which modules its kernel has.
func (i *Initrd) ReadLoadable(ctx context.Context, at *system.System) error {
	if !i.isRead() || i.Release == "" {
		return nil
	}
	answer, err := at.Store.Read(ctx, []string{path.Join(at.Toplevel, "kernel-modules/lib/modules", i.Release, "modules.order")}, files.MostBundle)
	if err == nil {
		i.Loadable = moduleNames(answer[0].Text)
	}
	return err
}

// moduleNames returns the kernel's names for the modules in a list of files.
func moduleNames(list string) []string {
	return lists.Map(moduleFile.FindAllStringSubmatch(list, -1), func(m []string) string { return strings.ReplaceAll(m[1], "-", "_") })
}

// AddFile notes a file of the archive, and reports whether [Initrd.AddText] wants its text.
func (i *Initrd) AddFile(name string) bool {
	if m := modulesFolder.FindStringSubmatch(name); m != nil {
		i.Release = m[1]
	}
	if path.Ext(name) == ".link" {
		i.LinkFiles = append(i.LinkFiles, path.Base(name))
	}
	i.Modules = append(i.Modules, moduleNames(name)...)
	i.HasSSHD = i.HasSSHD || strings.HasSuffix(name, "bin/sshd")
	return strings.HasSuffix(name, "crypttab") || strings.HasSuffix(name, "stage-1-init.sh")
}

// AddText notes some lines of a file.
func (i *Initrd) AddText(name, text string) {
	if strings.HasSuffix(name, "crypttab") {
		for _, fields := range system.Table(text) {
			i.Crypttab += strings.TrimSpace(strings.Join(fields, " ")) + "\n"
		}
	}
	for _, m := range luksOpen.FindAllStringSubmatch(text, -1) {
		if line := m[2] + " " + m[1] + "\n"; !strings.Contains(i.Crypttab, line) {
			i.Crypttab += line
		}
	}
}

func (i *Initrd) isRead() bool { return i != nil && i.Failure == "" }

func (i *Initrd) encrypted() []system.Mount {
	if !i.isRead() {
		return nil
	}
	return parseCrypttab(i.Crypttab)
}

// mayLack reports whether a driver is neither in the initrd nor known to be in the kernel.
func (i *Initrd) mayLack(module string) bool {
	return !slices.Contains(i.Modules, module) && (i.Loadable == nil || slices.Contains(i.Loadable, module))
}

// NeedsNewInitrd reports whether the rules want the Initrd of the new system. Set it before asking for [Change.Questions].
func (c *Change) NeedsNewInitrd() bool {
	return c.New.InitrdFile != "" && (c.New.InitrdFile != c.Old.InitrdFile || c.New.hasPredictableNames() != c.Old.hasPredictableNames())
}

// NeedsOldInitrd reports whether, given the host's answer, the new initrd may lack something. Unpacking the old one can take seconds.
func (c *Change) NeedsOldInitrd() bool {
	if !c.New.Initrd.isRead() || c.Old.InitrdFile == "" {
		return false
	}
	lacksDriver := func(point string) bool { return slices.ContainsFunc(c.Host.Drivers[point], c.New.Initrd.mayLack) }
	return c.Host.Encrypted || c.New.Initrd.Crypttab != "" || slices.ContainsFunc(c.earlyPoints(), lacksDriver)
}

// earlyPoints are the mount points that the new initrd must mount from the same devices as now.
func (c *Change) earlyPoints() []string {
	before, after := c.Old.Mounts, c.New.Mounts
	after["/"], before["/"] = after.Holding("/"), before.Holding("/")
	return lists.Filter(slices.Sorted(maps.Keys(after)), func(point string) bool {
		return after[point].IsEarly() && c.Host.sameDevice(before[point], after[point])
	})
}

func breaksInitrd(c *Change) []finding {
	for _, i := range []*Initrd{c.New.Initrd, c.Old.Initrd} {
		if i == nil {
			return nil
		}
		if i.Failure != "" {
			return doubt("whether the new initrd can mount the disks: " + i.Failure)
		}
	}
	if all := c.unopenedDevices(); all != nil {
		return all
	}
	for _, point := range c.earlyPoints() {
		if all := c.lostDrivers(c.Host.Drivers[point], "mount "+point); all != nil {
			return all
		}
	}
	if !c.Old.Initrd.HasSSHD || c.New.Initrd.Crypttab == "" || len(c.Host.Via) == 0 {
		return nil
	}
	if !c.New.Initrd.HasSSHD {
		return doubt("how the disks get unlocked: the new initrd has no sshd")
	}
	return c.lostDrivers([]string{c.Host.Cards[c.Host.Via[0]].Module}, "be unlocked over SSH")
}

func (c *Change) lostDrivers(needed []string, purpose string) []finding {
	lost := slices.DeleteFunc(slices.Compact(slices.Sorted(slices.Values(needed))), func(module string) bool {
		return !slices.Contains(c.Old.Initrd.Modules, module) || !c.New.Initrd.mayLack(module)
	})
	names := strings.Join(lost, ", ")
	switch {
	case len(lost) == 0:
		return nil
	case c.New.Initrd.Loadable == nil && c.New.kernel != c.Old.kernel:
		return doubt("whether the new kernel has built in what its initrd has lost: " + names)
	}
	return foundAbout(strings.Join(lost, "+"), fmt.Sprintf("the initrd would no longer have %s, which this host needs to %s", names, purpose),
		"Check boot.initrd.availableKernelModules, and that hardware-configuration.nix is this host's.")
}

func (c *Change) unopenedDevices() (all []finding) {
	const advice = "Compare boot.initrd.luks.devices with `lsblk -f` on the host."
	before, after := c.Old.Initrd.encrypted(), c.New.Initrd.encrypted()
	var opened, names []string
	for _, m := range after {
		opened, names = append(opened, c.Host.identity(m)), append(names, m.Point)
		isNew := !isRequiredIn(m, before)
		if isNew && m.IsRequired() && c.lacks(m) {
			all = append(all, finding{subject: m.Point, text: fmt.Sprintf("the initrd would wait for the encrypted device %s (%s), which this host doesn't have", m.Point, m.Device), advice: advice})
		} else if isNew {
			all = append(all, c.mayBeEnclosed(m, "the encrypted device "+m.Point)...)
		}
	}
	if all != nil || len(before) == 0 || c.Old.Initrd.Crypttab == c.New.Initrd.Crypttab || strings.Contains(c.New.Files[kernelParams], "luks.") {
		return all
	}
	mounts := c.New.Mounts
	for _, point := range c.earlyPoints() {
		for _, m := range before {
			if mounts[point].Device == "/dev/mapper/"+m.Point && !slices.Contains(names, m.Point) {
				return foundAbout(point, fmt.Sprintf("the initrd would no longer open %s, which holds %s", mounts[point].Device, point), advice)
			}
		}
		for _, uuid := range c.Host.Containers[point] {
			if !slices.Contains(opened, uuid) && !slices.Contains(opened, "") {
				return foundAbout(point, fmt.Sprintf("the initrd would no longer open the encrypted device %s, which holds %s", uuid, point), advice)
			}
		}
	}
	return nil
}
