package danger

import "testing"

func TestUnmountableRules(t *testing.T) {
	hadRoot := formerly(kernelParams, "root=fstab")
	otherInitrd := func(c *Change) { c.New.InitrdFile = inStore("b", "initrd") }
	withSystemd := func(c *Change) { c.New.hasSystemdInitrd = true }
	check(t, []ruleCase{
		{"a dataset that ZFS mounts", "file-system-type: needs the option zfsutil", []edit{pool("/x"), add(fstab, "tank/data /x zfs"), unit("zfs-import-tank.service", "Before=x.mount")}},
		{"with zfsutil", "", []edit{pool("/x"), add(fstab, "tank/data /x zfs zfsutil")}},
		{"with nofail", "", []edit{pool("/x"), add(fstab, "tank/data /x zfs nofail")}},
		{"it loses zfsutil", "file-system-type", []edit{pool("/x"), formerly(fstab, "tank/data /x zfs zfsutil"), add(fstab, "tank/data /x zfs")}},
		{"a legacy dataset with zfsutil", "file-system-type: rules out", []edit{pool("legacy"), add(fstab, "tank/data /x zfs zfsutil")}},
		{"a service may set the property", "", []edit{pool("/x"), add(fstab, "tank/data /x zfs"), unit("a.service", "ExecStart=zfs set mountpoint=legacy tank/data")}},
		{"LUKS as any type", "file-system-type: not a file system", []edit{sdcHas("crypto_LUKS"), add(fstab, "/dev/sdc /x auto")}},
		{"a subvolume of ext4", "file-system-type: no option subvol=a", []edit{sdcHas("ext4"), add(fstab, "/dev/sdc /x auto subvol=a")}},
		{"a subvolume of btrfs", "", []edit{sdcHas("btrfs"), add(fstab, "/dev/sdc /x auto subvol=a")}},

		{"root= is lost", "initrd: root=fstab", []edit{hadRoot}},
		{"with another systemd initrd", "initrd", []edit{hadRoot, otherInitrd, withSystemd}},
		{"with the scripted initrd", "", []edit{hadRoot, otherInitrd}},
		{"in a container", "", []edit{hadRoot, inContainer}},
		{"root= changes", "", []edit{hadRoot, add(kernelParams, "root=gpt-auto")}},
		{"it named the default", "", []edit{formerly(kernelParams, "root=gpt-auto"), withSystemd}},
		{"a script never read it", "", []edit{formerly(kernelParams, "root=/dev/sda")}},
		{"a script did", "initrd", []edit{both(add(fstab, "/dev/root / ext4")), formerly(kernelParams, "root=/dev/sda")}},
	})
}
