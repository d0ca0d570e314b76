package danger

import "testing"

// initrd gives the host an encrypted root on a virtio disk, and edits the new initrd.
func initrd(change func(*Initrd)) edit {
	return func(c *Change) {
		modules := []string{"virtio_blk", "e1000", "ahci"}
		old := Initrd{Modules: modules, Loadable: modules, Crypttab: "root /dev/sdc\n", HasSSHD: true}
		c.Old.Initrd, c.New.Initrd, c.Old.InitrdFile, c.New.InitrdFile = new(old), new(old), "old", "new"
		c.Host.Drivers, c.Host.Containers = map[string][]string{"/": {"ext4", "virtio_blk"}}, map[string][]string{"/": {"3"}}
		c.Host.Encrypted, c.Host.Paths["/dev/disk/by-uuid/3"] = true, "3"
		change(c.New.Initrd)
	}
}

func opens(crypttab string) edit { return initrd(func(i *Initrd) { i.Crypttab = crypttab }) }

var initrdCases = []ruleCase{
	{"the disk's driver lost", "initrd", []edit{initrd(func(i *Initrd) { i.Modules = i.Modules[1:] })}},
	{"an unused driver lost", "", []edit{initrd(func(i *Initrd) { i.Modules = i.Modules[:2] })}},
	{"the driver is built in now", "", []edit{initrd(func(i *Initrd) { i.Modules, i.Loadable = i.Modules[1:], i.Loadable[1:] })}},
	{"the driver may be built in now", "initrd?", []edit{initrd(func(i *Initrd) { i.Modules, i.Loadable = i.Modules[1:], nil }), func(c *Change) { c.New.kernel = "new" }}},
	{"no network for unlocking", "initrd", []edit{initrd(func(i *Initrd) { i.Modules = i.Modules[:1] })}},
	{"no sshd for unlocking", "initrd?", []edit{initrd(func(i *Initrd) { i.HasSSHD = false })}},
	{"an unreadable initrd", "initrd?", []edit{initrd(func(i *Initrd) { i.Failure = "xz" })}},
	{"another host's LUKS device", "initrd", []edit{opens("root UUID=9\n")}},
	{"LUKS inside a closed device", "initrd?", []edit{opens("root UUID=9\n"), func(c *Change) { c.Host.Closed = true }}},
	{"LUKS forgotten", "initrd", []edit{opens("")}},
	{"LUKS renamed, but not in fstab", "initrd", []edit{both(replace(fstab, "disk/by-label/nixos", "mapper/root")), opens("main /dev/sdc\n")}},
	{"LUKS by other names", "", []edit{opens("main UUID=3\n")}},
	{"an optional LUKS device", "", []edit{opens("root /dev/sdc\nusb UUID=9 - nofail\n")}},
}

func TestInitrdRules(t *testing.T) { check(t, initrdCases) }
