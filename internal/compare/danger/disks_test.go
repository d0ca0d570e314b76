package danger

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
)

func sdcHas(kind string) edit {
	return func(c *Change) { c.Host.Types = map[string]string{"/dev/sdc": kind} }
}
func subvolumes(c *Change) { c.Host.Subvolumes = map[string][]string{"/dev/sdc": {"a"}} }

func closedDevice(c *Change) { c.Host.Closed = true }

// pool gives the host a ZFS pool whose dataset tank/data has this mountpoint property.
func pool(mountpoint string) edit {
	return func(c *Change) { c.Host.Datasets = map[string]string{"tank": "none", "tank/data": mountpoint} }
}

func newDataset(c *Change) {
	pool("legacy")(c)
	add(fstab, "tank/new /x zfs defaults")(c)
}

func createsDatasets(order, dataset string) edit {
	return func(c *Change) {
		unit("datasets.service", order+"\nDefaultDependencies=no\nExecStart=/bin/apply --spec /etc/datasets.json")(c)
		c.New.System.Files["etc/datasets.json"] = `{"datasets":{"` + dataset + `":{}}}`
	}
}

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

	{"a missing partition", "missing-device: PARTLABEL=x (for /x)", []edit{add(fstab, "PARTLABEL=x /x ext4")}},
	{"a second swap device", "missing-device: /dev/sdz (swap)", []edit{add(fstab, "/dev/sdz none swap\n/dev/sdc none swap")}},
	{"a label with a space", "", []edit{add(fstab, `LABEL=My\040Disk /x ext4`), func(c *Change) { c.Host.Paths[`/dev/disk/by-label/My\x20Disk`] = "4" }}},
	{"a missing disk commented out", "", []edit{add(crypttab, "#vault UUID=9")}},
	{"a missing disk loses nofail", "missing-device", []edit{both(add(fstab, "/dev/sdz /x ext4 nofail")), replace(fstab, "nofail", "defaults")}},
	{"missing disks that no boot waits for", "", []edit{
		add(fstab, "/dev/sdz /x ext4 noauto\n/dev/sdz /srv ext4 x-systemd.automount\n/dev/sdz /vault ext4 _netdev"),
	}},
	{"a missing disk in an optional unit", "", []edit{add(unitsFolder+"x.mount", "What=/dev/sdz\nWhere=/x")}},
	{"a missing disk in a required unit", "missing-device", []edit{
		add(unitsFolder+"x.mount", "What=/dev/sdz\nWhere=/x"), func(c *Change) {
			c.New.Units["local-fs.target"] = units.Unit{File: units.File{Text: noDefaults}, Requires: "x.mount"}
		},
	}},
	{"a bind mount from /dev", "", []edit{add(fstab, "/dev/shm/a /x none bind")}},
	{"devices that the boot makes", "", []edit{add(fstab, "/dev/zram0 none swap\n/dev/md/a /x ext4")}},
	{"the host was not asked about disks", "", []edit{add(fstab, "/dev/sdz /x ext4"), func(c *Change) { c.Host.Paths = nil }}},
	{"a missing logical volume", "missing-device", []edit{add(fstab, "/dev/mapper/a /x ext4"), add(unitsFolder+"mkswap-a.service", "")}},
	{"a volume in a closed group", "missing-device?", []edit{closedDevice, add(fstab, "/dev/mapper/a /x ext4")}},
	{"a volume that crypttab opens", "", []edit{add(fstab, "/dev/mapper/a /x ext4"), add(crypttab, "a /dev/sdc")}},
	{"swap with a random key", "", []edit{add(fstab, "/dev/mapper/a none swap"), add(unitsFolder+"mkswap-a.service", "")}},
	{"swap on a missing volume", "missing-device", []edit{add(fstab, "/dev/mapper/a none swap")}},
	{"a missing root beside a closed device", "missing-device", []edit{closedDevice, replace(fstab, "by-label/nixos", "by-uuid/9")}},
	{"harmless mounts beside a closed device", "", []edit{closedDevice, add(fstab, "/dev/sdc /x ext4\n/dev/sdz /srv ext4 nofail\ntmpfs /vault tmpfs")}},
	{"an old line in crypttab", "", []edit{both(add(crypttab, "vault UUID=9")), add(crypttab, "usb UUID=8 - nofail")}},
	{"a missing encrypted device loses nofail", "missing-device", []edit{both(add(crypttab, "vault UUID=9 - nofail")), replace(crypttab, "nofail", "luks")}},
	{"an existing dataset", "", []edit{pool("legacy"), add(fstab, "tank/data /x zfs")}},
	{"a pool that isn't imported yet", "", []edit{pool("legacy"), add(fstab, "usb/data /x zfs")}},
	{"another host's root pool", "missing-device", []edit{pool("legacy"), add(fstab, "rpool/root / zfs")}},
	{"the default subvolume", "", []edit{subvolumes, add(fstab, "/dev/sdc /x btrfs")}},
	{"subvolumes that we can't list", "", []edit{add(fstab, "/dev/sdc /x btrfs subvol=b")}},
	{"a service may make the subvolume", "", []edit{subvolumes, add(fstab, "/dev/sdc /x btrfs subvol=b"), unit("a.service", "ExecStart=prepare /dev/sdc")}},

	{"ext3 mounted as ext4", "", []edit{sdcHas("ext3"), add(fstab, "/dev/sdc /x ext4")}},
	{"a list of types", "", []edit{sdcHas("xfs"), add(fstab, "/dev/sdc /x ext4,xfs")}},
	{"the wrong type with nofail", "", []edit{sdcHas("xfs"), add(fstab, "/dev/sdc /x ext4 nofail")}},
	{"swap on a file system", "", []edit{sdcHas("xfs"), add(fstab, "/dev/sdc none swap")}},
	{"a LUKS device mounted directly", "file-system-type: as ext4, but /dev/sdc is crypto_LUKS", []edit{sdcHas("crypto_LUKS"), add(fstab, "/dev/sdc /x ext4")}},
	{"the type of an unmounted disk corrected", "", []edit{formerly(fstab, "/dev/sdc /x ext4"), add(fstab, "/dev/sdc /x xfs")}},
	{"another disk with its own type", "other-device", []edit{add(fstab, "/dev/sdc /data xfs")}},
	{"another version of NFS", "", []edit{formerly(fstab, "nas:/a /data nfs"), add(fstab, "nas:/a /data nfs4")}},
	{"a disk that doesn't answer", "other-device?", []edit{add(fstab, "/dev/sdc /data ext4"), func(c *Change) { c.Host.Paths["/dev/sdc"] = "unknown" }}},
	{"a dataset that a unit creates", "", []edit{newDataset, createsDatasets("Before=local-fs-pre.target", "tank/new")}},
	{"the unit creates another one", "missing-device", []edit{newDataset, createsDatasets("Before=local-fs-pre.target", "tank/newer")}},
	{"the unit comes after the mounts", "missing-device", []edit{newDataset, createsDatasets("After=local-fs.target", "tank/new")}},
	{"the initrd needs the dataset", "missing-device", []edit{
		newDataset, replace(fstab, "/x zfs defaults", "/x zfs x-initrd.mount"), createsDatasets("Before=local-fs-pre.target", "tank/new"),
	}},
	{"another dataset", "other-device", []edit{pool("legacy"), formerly(fstab, "tank/data /data zfs"), add(fstab, "tank /data zfs zfsutil")}},
	{"a foreign option in a container", "", []edit{inContainer, replace(fstab, "defaults 0 2", "ssd")}},
	{"blank swap", "", []edit{sdcHas(NoFileSystem), add(fstab, "/dev/sdc none swap")}},
	{"a blank disk after another new mount", "no-file-system: mount /x, because /dev/sdc", []edit{
		sdcHas(NoFileSystem), add(fstab, "tmpfs /srv tmpfs\n/dev/sdc /x ext4"),
	}},
	{"the mount waits for a service", "no-file-system?: a.service formats", []edit{
		sdcHas(NoFileSystem), add(fstab, "/dev/sdc /x ext4 x-systemd.after=a.service"), unit("a.service", ""),
	}},
	{"a target formats nothing", "no-file-system", []edit{sdcHas(NoFileSystem), add(fstab, "/dev/sdc /x ext4"), unit("a.target", "Before=x.mount")}},

	{"a second encrypted device is missing", "missing-device: device vault", []edit{both(add(crypttab, "a /dev/sdc")), add(crypttab, "\nvault UUID=9")}},
}

func TestDiskRules(t *testing.T) { check(t, diskCases) }

func TestMountsThatHoldData(t *testing.T) {
	for line, want := range map[string]bool{
		"/dev/sdc /x ext4":                    true,
		"nas:/x /x nfs4":                      true,
		"/dev/sdc /x ext4 ro":                 false,
		"/dev/sdc /x ext4 noauto":             false,
		"tmpfs /x tmpfs":                      false,
		"/persist/srv /srv none bind":         true,
		"/data/users /home none rbind":        true,
		"/data/a /var/lib/db none bind":       true,
		"/data/a /export none bind":           false,
		"/persist/var/log /var/log none bind": false,
	} {
		mounts := changed(add(fstab, line)).New.Mounts
		if got := holdsData(mounts[strings.Fields(line)[1]]); got != want {
			t.Errorf("%s: expected %v, got %v", line, want, got)
		}
	}
}
