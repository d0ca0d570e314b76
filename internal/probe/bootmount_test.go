package probe

import "testing"

func TestBootPartition(t *testing.T) {
	const fstab = "/nix/store/new/etc/fstab"
	check(t, "bootmount.sh", example{
		files: tree{
			"/nix/store/new/bin/switch-to-configuration": "export INSTALL_BOOTLOADER='/x/extlinux-conf-builder.sh -d /boot/a'\n",
			fstab:          "# /boot\n\n/dev/a / ext4\n/dev/b /boot vfat\n/dev/c none swap\n",
			"/proc/mounts": "/dev/a / ext4\n",
		},
		call: `lacks_boot_partition /nix/store/new && echo "$unmounted"`,
	}, []example{
		{name: "not mounted", want: "/boot"},
		{name: "mounted", files: tree{"/proc/mounts": "/dev/b /boot vfat\n"}},
		{name: "an automount", files: tree{"/proc/mounts": "systemd-1 /boot autofs\n"}},
		{name: "written with a slash", files: tree{fstab: "/dev/b /boot/ vfat\n", "/proc/mounts": "/dev/b /boot vfat\n"}},
		{name: "the loader's own folder", files: tree{fstab: "/dev/b /boot/a vfat\n"}, want: "/boot/a"},
		{name: "on the root file system", files: tree{fstab: "/dev/a / ext4\n"}},
		{name: "partitions that the loader doesn't use", files: tree{fstab: "/dev/b /boot/firmware vfat noauto\n/dev/c /boot/ab vfat\n/dev/d /srv ext4\n"}},
	})
}

func TestBootPartitionOfAnUnknownLoader(t *testing.T) {
	const fstab, firmware = "/nix/store/new/etc/fstab", "/dev/b /boot/firmware vfat "
	check(t, "bootentry.sh", example{
		files: tree{
			"/nix/store/new/bin/switch-to-configuration": "export INSTALL_BOOTLOADER='/x/install-firmware'\n",
			fstab:          firmware + "defaults 0 2\n",
			"/proc/mounts": "/dev/a / ext4\n",
		},
		call: "boot_entry",
	}, []example{
		{name: "not mounted", want: "boot-unmounted /boot/firmware"},
		{name: "its automount is down", files: tree{fstab: firmware + "noauto,x-systemd.automount 0 2\n"}, want: "boot-unmounted /boot/firmware"},
		{name: "the whole folder", files: tree{fstab: "/dev/b /boot vfat\n"}, want: "boot-unmounted /boot"},
		{name: "mounted", files: tree{"/proc/mounts": firmware + "rw\n"}},
		{name: "its automount waits", files: tree{"/proc/mounts": "systemd-1 /boot/firmware autofs\n"}},
		{name: "the installer mounts it", files: tree{fstab: firmware + "nofail,noauto 0 2\n"}},
		{name: "other partitions", files: tree{fstab: "/dev/b /bootstrap ext4\n/dev/c /srv/boot ext4\n"}},
		{name: "a container", files: tree{"/run/systemd/container": "lxc"}},
	})
}
