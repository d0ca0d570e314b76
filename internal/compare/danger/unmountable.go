package danger

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

// This file has the rules about file systems that the host has, but that the next boot could not mount.

// containerTypes are what blkid reports for a device that is in use, but has no file system of its own.
var containerTypes = []string{"crypto_LUKS", "LVM2_member", "linux_raid_member", "zfs_member", "swap"}

// mountObstacle says why the host's device or dataset can't be mounted in this way; empty if nothing shows that.
func (h Host) mountObstacle(m system.Mount) string {
	property, isDataset := h.Datasets[m.Device]
	detected := m
	detected.Kind = h.Types[m.Path()]
	switch {
	case m.Kind == "zfs" && isDataset: // see cmd/mount_zfs.c in OpenZFS
		if property == "legacy" && m.HasOption("zfsutil") {
			return m.Device + " has mountpoint=legacy, which rules out the option zfsutil"
		}
		if property != "legacy" && !m.HasOption("zfsutil") {
			return fmt.Sprintf("%s has mountpoint=%s, which needs the option zfsutil", m.Device, property)
		}
	case m.Kind != "auto": // changesType and addsForeignOption judge these
	case slices.Contains(containerTypes, detected.Kind):
		return fmt.Sprintf("%s is %s, and not a file system", m.Device, detected.Kind)
	case foreignOption(detected) != "":
		return fmt.Sprintf("%s is %s, which has no option %s", m.Device, detected.Kind, foreignOption(detected))
	}
	return ""
}

func addsUnmountable(c *Change) (all []finding) {
	for _, m := range c.changedMounts() {
		obstacle := c.Host.mountObstacle(m.new)
		isNew := !m.old.IsRequired() || obstacle != c.Host.mountObstacle(m.old)
		preparer := c.New.preparing(m.new)
		mayBePrepared := preparer != "" && !strings.HasPrefix(preparer, "zfs-import-") // NixOS orders that before every dataset
		if obstacle != "" && isNew && m.new.IsRequired() && !mayBePrepared {
			all = append(all, finding{subject: m.new.Point, text: fmt.Sprintf("the boot would fail to mount %s, because %s", m.new.Point, obstacle)})
		}
	}
	return all
}

// losesRootParameter follows nixos/modules/system/boot/systemd/initrd.nix, which adds root=fstab. Without a parameter, systemd
// looks for a root partition as with gpt-auto. The scripted initrd needs one only for the device /dev/root.
func losesRootParameter(c *Change) []finding {
	was := c.Old.kernelParam("root")
	namesRoot := c.New.kernelParam("root") != "" || c.New.kernelParam("roothash") != ""
	if was == "" || was == "gpt-auto" || namesRoot || c.Host.Container {
		return nil
	}
	usesSystemd := c.New.hasSystemdInitrd || (was == "fstab" && c.New.InitrdFile == c.Old.InitrdFile)
	if !usesSystemd && c.New.Mounts["/"].Device != "/dev/root" {
		return nil
	}
	return foundAbout("root", fmt.Sprintf("the kernel's parameters would lose root=%s, which tells the initrd where the root file system is", was),
		"`lib.mkForce` on boot.kernelParams also drops the parameters that NixOS adds. Remove it, or add this one to your list.")
}
