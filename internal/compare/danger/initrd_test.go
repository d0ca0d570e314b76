package danger

import (
	"errors"
	"reflect"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
)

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

var noModules = initrd(func(i *Initrd) { i.Modules = nil })

func unencrypted(c *Change) {
	c.Host.Encrypted, c.Host.Containers, c.Old.Initrd.Crypttab, c.New.Initrd.Crypttab = false, nil, "", ""
}

func onlyDataNeedsADriver(c *Change) { c.Host.Drivers = map[string][]string{"/data": {"ahci"}} }

var initrdCases = []ruleCase{
	{"the disk's driver lost", "initrd: virtio_blk", []edit{initrd(func(i *Initrd) { i.Modules = i.Modules[1:] })}},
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

	{"a plain disk's driver lost", "initrd: have virtio_blk, which this host needs to mount /", []edit{noModules, unencrypted}},
	{"the driver lost with a new kernel", "initrd: virtio_blk", []edit{noModules, func(c *Change) { c.New.kernel = "new" }}},
	{"the driver lost with the same kernel", "initrd: have virtio_blk,", []edit{noModules, func(c *Change) { c.New.Initrd.Loadable = nil }}},
	{"the driver lost, and no root in fstab", "initrd: virtio_blk", []edit{both(remove(fstab)), noModules}},
	{"the driver of a late disk lost", "", []edit{noModules, unencrypted, onlyDataNeedsADriver}},
	{"the driver of an early disk lost", "initrd: mount /data", []edit{both(replace(fstab, "defaults 0 2", "x-initrd.mount")), noModules, onlyDataNeedsADriver}},
	{"the driver of the former root lost", "other-device", []edit{noModules, unencrypted, replace(fstab, "disk/by-label/nixos", "sdc")}},
	{"an unreadable old initrd", "initrd?: xz", []edit{noModules, func(c *Change) { c.Old.Initrd.Failure = "xz" }}},
	{"unlocked at the console", "", []edit{initrd(func(i *Initrd) { i.HasSSHD = false }), func(c *Change) { c.Old.Initrd.HasSSHD = false }}},
	{"nothing to unlock at boot", "", []edit{initrd(func(i *Initrd) { i.HasSSHD = false }), unencrypted, func(c *Change) { c.Host.Encrypted = true }}},
	{"unlocked over an unknown card", "", []edit{unknownConnection, opens("root /dev/sdc\n")}},
	{"LUKS on a host without it", "initrd: device root (UUID=9)", []edit{opens(""), unencrypted, func(c *Change) { c.New.Initrd.Crypttab = "root UUID=9\n" }}},
	{"the wrong LUKS device opened", "initrd: device 3, which holds /", []edit{opens("root UUID=2\n")}},
	{"LUKS opened by a kernel parameter", "", []edit{opens(""), add(kernelParams, "rd.luks.uuid=3")}},
	{"LUKS opened in a way that we can't see", "", []edit{opens("data UUID=2\n"), func(c *Change) { c.Old.Initrd.Crypttab = "" }}},
	{"the same LUKS devices as before", "", []edit{opens("data UUID=2\n"), func(c *Change) { c.Old.Initrd.Crypttab = "data UUID=2\n" }}},
	{"a LUKS device that seemed missing before", "", []edit{opens("root UUID=9 - discard\n"), func(c *Change) { c.Old.Initrd.Crypttab = "root UUID=9\n" }}},
	{"a missing LUKS device loses nofail", "initrd", []edit{
		opens("root /dev/sdc\nusb UUID=9\n"), func(c *Change) { c.Old.Initrd.Crypttab += "usb UUID=9 - nofail\n" },
	}},
	{"LUKS keeps the name in fstab", "", []edit{both(replace(fstab, "disk/by-label/nixos", "mapper/root")), opens("root UUID=3\n")}},

	{"a late disk stays encrypted", "", []edit{opens("root UUID=3\n"), func(c *Change) { c.Host.Containers["/data"] = []string{"4"} }}},
	{"an old LUKS device beside a closed one", "", []edit{closedDevice, opens("root UUID=9\n"), func(c *Change) { c.Old.Initrd.Crypttab = "root UUID=9\n" }}},
}

func TestInitrdRules(t *testing.T) { check(t, initrdCases) }

func TestWhichInitrdsAreUnpacked(t *testing.T) {
	same := func(c *Change) { c.Old.InitrdFile = c.New.InitrdFile }
	for _, tt := range []struct {
		name     string
		new, old bool
		edits    []edit
	}{
		{"the same initrd", false, false, []edit{same}},
		{"the same initrd and other names for cards", true, false, []edit{same, unencrypted, predictableNames}},
		{"no new initrd", false, false, []edit{func(c *Change) { c.New.InitrdFile = "" }}},
		{"no old initrd", true, false, []edit{func(c *Change) { c.Old.InitrdFile = "" }}},
		{"an unreadable initrd", true, false, []edit{func(c *Change) { c.New.Initrd.Failure = "xz" }}},
		{"all drivers are there", true, false, []edit{unencrypted}},
		{"an encrypted host", true, true, nil},
	} {
		c := changed(append([]edit{opens("")}, tt.edits...)...)
		if c.NeedsNewInitrd() != tt.new || c.NeedsOldInitrd() != tt.old {
			t.Errorf("%s: needs the new one: %v, and the old one: %v", tt.name, c.NeedsNewInitrd(), c.NeedsOldInitrd())
		}
	}
}

func TestInitrdContents(t *testing.T) {
	var got Initrd
	for _, file := range []struct{ name, text string }{
		{"lib/modules/6.12/kernel/dm-crypt.ko.xz", ""},
		{"lib/modules/6.12/kernel/ahci.ko", ""},
		{"bin/sshd", ""},
		{"etc/systemd/network/10-wan.link", ""},
		{"etc/crypttab", "# a comment\nroot  UUID=1 - discard\n"},
		{"stage-1-init.sh", "cryptsetup luksOpen /dev/sdc data\ncryptsetup luksOpen /dev/sdc data --key-file=/key\ncryptsetup luksOpen /dev/sdd home\n"},
		{"README", "cryptsetup luksOpen /dev/sdz example\n"},
	} {
		if got.AddFile(file.name) {
			got.AddText(file.name, file.text)
		}
	}
	store := &memoryStore{texts: map[string]string{"/new/kernel-modules/lib/modules/6.12/modules.order": "kernel/ahci.ko\nkernel/usb-storage.ko\n"}}
	err := got.ReadLoadable(t.Context(), &system.System{Store: store, Toplevel: "/new"})
	want := Initrd{
		Release: "6.12", Modules: []string{"dm_crypt", "ahci"}, Loadable: []string{"ahci", "usb_storage"},
		Crypttab: "root UUID=1 - discard\ndata /dev/sdc\nhome /dev/sdd\n", LinkFiles: []string{"10-wan.link"}, HasSSHD: true,
	}
	if err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("expected %+v, got %+v, %v", want, got, err)
	}
	for i, want := range map[*Initrd]error{&got: errStore, nil: nil, {}: nil} {
		if err := i.ReadLoadable(t.Context(), &system.System{Store: &memoryStore{failsAt: 1}}); !errors.Is(err, want) {
			t.Errorf("%+v with a failing store: expected %v, got %v", i, want, err)
		}
	}
}
