package danger

import "testing"

func sdcHas(kind string) edit {
	return func(c *Change) { c.Host.Types = map[string]string{"/dev/sdc": kind} }
}
func subvolumes(c *Change) { c.Host.Subvolumes = map[string][]string{"/dev/sdc": {"a"}} }

var diskCases = []ruleCase{
	{"another machine's root", "missing-device", []edit{replace(fstab, "by-label/nixos", "by-uuid/9")}},
	{"missing swap", "missing-device", []edit{add(fstab, "LABEL=swap none swap defaults")}},
	{"missing encrypted device", "missing-device", []edit{add(crypttab, "vault UUID=9 /root/key")}},
	{"missing dataset", "missing-device", []edit{add(fstab, "tank/new /new zfs defaults"), func(c *Change) { c.Host.Datasets = map[string]string{"tank": "none"} }}},
	{"nofail", "", []edit{add(fstab, "/dev/sdz /backup ext4 nofail")}},
	{"a disk that is there, a swap file, and NFS", "", []edit{add(fstab, "/dev/sdc /backup ext4 defaults\n/var/swap none swap defaults\nnas:/x /x nfs defaults")}},
	{"inside a closed LUKS device", "missing-device?", []edit{add(fstab, "UUID=9 /vault ext4 defaults"), func(c *Change) { c.Host.Closed = true }}},
	{"a new name for LUKS", "", []edit{replace(fstab, "disk/by-label/nixos", "mapper/root"), func(c *Change) { c.Host.Encrypted = true }}},
	{"in a container", "", []edit{add(fstab, "/dev/sdz /backup ext4 defaults"), func(c *Change) { c.Host.Container = true }}},
	{"wrong type", "file-system-type", []edit{replace(fstab, "/ ext4", "/ xfs")}},
	{"any type", "", []edit{replace(fstab, "/ ext4", "/ auto")}},

	{"an option of btrfs on ext4", "file-system-type", []edit{replace(fstab, "defaults 0 2", "compress=zstd")}},
	{"options of ext4", "", []edit{replace(fstab, "defaults 0 2", "commit=60,resuid=1,data=ordered")}},
	{"a foreign option with nofail", "", []edit{replace(fstab, "defaults 0 2", "compress=zstd,nofail")}},
	{"a foreign option on a bind mount", "", []edit{add(fstab, "/data /x ext4 bind,uid=1")}},
	{"a foreign option before, too", "", []edit{both(replace(fstab, "defaults 0 2", "ssd")), add(fstab, "# edited")}},

	{"a blank disk", "no-file-system", []edit{sdcHas(NoFileSystem), add(fstab, "/dev/sdc /x ext4 defaults")}},
	{"autoFormat", "", []edit{sdcHas(NoFileSystem), add(fstab, "/dev/sdc /x ext4 x-systemd.makefs")}},
	{"an optional blank disk", "", []edit{sdcHas(NoFileSystem), add(fstab, "/dev/sdc /x ext4 nofail")}},
	{"a service may format it", "no-file-system?", []edit{sdcHas(NoFileSystem), add(fstab, "/dev/sdc /x ext4 defaults"), unit("a.service", "Before=x.mount")}},
	{"a new disk of another type", "file-system-type", []edit{sdcHas("xfs"), add(fstab, "/dev/sdc /x ext4 defaults")}},
	{"a missing subvolume", "missing-device", []edit{subvolumes, add(fstab, "/dev/sdc /x btrfs subvol=b")}},
	{"an existing subvolume", "", []edit{subvolumes, add(fstab, "/dev/sdc /x btrfs subvol=/@/a")}},
}

func TestDiskRules(t *testing.T) { check(t, diskCases) }
