package probe

import (
	"fmt"
	"maps"
	"strings"
	"testing"
)

// installer is the files of the system new, whose switch-to-configuration calls a command. Others are in the store.
func installer(command string, others map[string]string) map[string]string {
	files := map[string]string{
		"nix/store/new/bin/switch-to-configuration": "#! /nix/store/bash/bin/bash -e\nexport DISTRO_ID='nixos'\nexport INSTALL_BOOTLOADER='/nix/store/" + command + "'\n",
	}
	for name, text := range others {
		files["nix/store/"+name] = text
	}
	return files
}

func systemdBootInstaller(esp, xbootldr string) map[string]string {
	return installer("a-install-systemd-boot.sh", map[string]string{
		"a-install-systemd-boot.sh":       "#!/bin/sh\n/nix/store/b-systemd-boot/bin/systemd-boot \"$@\"\n",
		"b-systemd-boot/bin/systemd-boot": fmt.Sprintf("import os\nEFI_SYS_MOUNT_POINT = Path(%q)\nBOOT_MOUNT_POINT = Path(%q)\n", esp, xbootldr),
	})
}

func grubInstaller(mirrors ...string) map[string]string {
	files := map[string]string{}
	for i, path := range mirrors {
		config := fmt.Sprintf("%d-grub-config.xml", i)
		files["a-install-grub.sh"] += "/nix/store/perl/bin/perl /nix/store/b-install-grub.pl /nix/store/" + config + " $@\n"
		files[config] = fmt.Sprintf("    <attr name=\"bootPath\">\n      <string value=%q />\n    </attr>\n    <attr name=\"storePath\">\n      <string value=\"/nix/store\" />\n", path)
	}
	return installer("a-install-grub.sh", files)
}

func extlinuxInstaller(path string) map[string]string {
	return installer("a-install-extlinux-conf.sh", map[string]string{
		"a-install-extlinux-conf.sh": "#!/bin/sh\n/nix/store/b-extlinux-conf-builder.sh -g 20 -t 5 -d '" + path + "' -c \"$@\"\n",
	})
}

func limineInstaller(esp string, efi bool) map[string]string {
	return installer("a-limine-install.sh", map[string]string{
		"a-limine-install.sh":   "#!/bin/sh\n/nix/store/b-limine-install.py \"$@\"\n",
		"b-limine-install.py":   "install_config = json.load(open(\"/nix/store/c-limine-install.json\", \"r\"))\n",
		"c-limine-install.json": fmt.Sprintf(`{"biosDevice":"nodev","efiMountPoint":%q,"efiRemovable":true,"efiSupport":%t}`, esp, efi),
	})
}

var externalInstaller = installer("a-hook", map[string]string{"a-hook": "#!/bin/sh\necho \"init=$1/init\" >/boot/firmware/cmdline.txt\n"})

// installerOf is the installer that writes these files.
func installerOf(files map[string]string) map[string]string {
	for file, installer := range map[string]map[string]string{
		"boot/loader/loader.conf":     systemdBootInstaller("/boot", "/boot"),
		"efi/loader/loader.conf":      systemdBootInstaller("/efi", "/boot"),
		"boot/grub/grub.cfg":          grubInstaller("/boot"),
		"boot/extlinux/extlinux.conf": extlinuxInstaller("/boot"),
		"boot/limine/limine.conf":     limineInstaller("/boot", true),
		"sbin/init":                   installer("a-init-script-builder.sh", nil),
	} {
		if _, ok := files[file]; ok {
			return installer
		}
	}
	return nil
}

func merged(all ...map[string]string) map[string]string {
	files := map[string]string{}
	for _, some := range all {
		maps.Copy(files, some)
	}
	return files
}

// Only the loader that the system installs can show that another system starts.
func TestBootEntryByInstaller(t *testing.T) {
	grubAt := func(folder, system string) map[string]string {
		return map[string]string{
			folder + "/grub/grub.cfg":              grubConf("0", grubEntry("NixOS", "", system)),
			folder + "/kernels/linux-6.18-bzImage": "MZ", folder + "/kernels/initrd-linux-6.18-initrd": "MZ",
		}
	}
	xbootldr := func(system string) map[string]string {
		return map[string]string{
			"efi/loader/loader.conf": loaderConf("default nixos-0b77e2.conf"), "xboot/loader/entries/nixos-0b77e2.conf": entry(7, system),
			"xboot/EFI/nixos/linux-6.18-bzImage.efi": "MZ", "xboot/EFI/nixos/initrd-linux-6.18-initrd.efi": "MZ",
		}
	}
	xen := func(system string) map[string]string {
		return map[string]string{
			"boot/loader/loader.conf": loaderConf("default xen-0b77e2.conf"), sdNew: entry(7, "new"),
			"boot/loader/entries/xen-0b77e2.conf": "title NixOS (with Xen Hypervisor)\nefi /EFI/nixos/xen-0b77e2.efi\nsort-key nixos\n",
			"boot/EFI/nixos/xen-0b77e2.efi":       "MZ\x00\xff\x90[xen]\noptions=dom0=pvh\nkernel=bzImage.efi init=/nix/store/" + system + "/init loglevel=4\n\x00",
		}
	}
	leftovers := merged(grubAt("boot", "grub"), map[string]string{
		"boot/loader/loader.conf": loaderConf("default nixos-3f1c0a.conf"), sdOld: entry(6, "systemd-boot"),
		"boot/extlinux/extlinux.conf": strings.ReplaceAll(fmt.Sprintf(extlinux, "nixos-default"), "/new/", "/extlinux/"),
		"sbin/init":                   "#!/bin/sh\nexec /nix/store/init-script/init\n",
	})
	perl := merged(grubInstaller("/boot"), map[string]string{
		"nix/store/new/bin/switch-to-configuration": "    chomp(my $loader = <<'EOFBOOTLOADER');\n/nix/store/a-install-grub.sh\nEOFBOOTLOADER\n",
	})
	for _, tt := range []struct {
		name             string
		installer, files map[string]string
		want             string
	}{
		{"systemd-boot wrote nothing", systemdBootInstaller("/boot", "/boot"), nil, boots("systemd-boot", "systemd-boot")},
		{"grub wrote nothing", grubInstaller("/boot"), nil, boots("grub", "grub")},
		{"grub wrote nothing, by the Perl form", perl, nil, boots("grub", "grub")},
		{"extlinux wrote nothing", extlinuxInstaller("/boot"), nil, boots("extlinux", "extlinux")},
		{"extlinux wrote nothing, called without a script", installer("b-extlinux-conf-builder.sh -g 20 -t 5 -c", nil), nil, boots("extlinux", "extlinux")},
		{"the init script wrote nothing", installer("a-init-script-builder.sh", nil), nil, boots("init-script", "init-script")},
		{"another loader's files start the system", extlinuxInstaller("/boot"), grubAt("boot", "new"), boots("extlinux", "extlinux")},
		{"an external loader", externalInstaller, nil, ""},
		{"an external loader that writes the usual files", externalInstaller, grubAt("boot", "new"), boots("grub", "new")},
		{"an external loader, and a system with a longer name", externalInstaller, grubAt("boot", "newer"), ""},
		{"the profile's system is gone", nil, nil, ""},
		{"mirrors", grubInstaller("/boot1", "/boot2"), merged(grubAt("boot1", "new"), grubAt("boot2", "new")), boots("grub", "new")},
		{"the first mirror is behind", grubInstaller("/boot1", "/boot2"), merged(grubAt("boot1", "old"), grubAt("boot2", "new")), boots("grub", "old")},
		{"the second mirror is behind", grubInstaller("/boot1", "/boot2"), merged(grubAt("boot1", "new"), grubAt("boot2", "old")), boots("grub", "old")},
		{"a mirror is not mounted", grubInstaller("/boot1", "/boot2"), grubAt("boot2", "new"), ""},
		{"a mirror is not mounted, the other behind", grubInstaller("/boot1", "/boot2"), grubAt("boot2", "old"), boots("grub", "old")},
		{"XBOOTLDR elsewhere", systemdBootInstaller("/efi", "/xboot"), xbootldr("new"), boots("systemd-boot", "new")},
		{"XBOOTLDR elsewhere is behind", systemdBootInstaller("/efi", "/xboot"), xbootldr("old"), boots("systemd-boot", "old")},
		{"XBOOTLDR is not mounted", systemdBootInstaller("/efi", "/other"), xbootldr("new"), ""},
		{"Xen", systemdBootInstaller("/boot", "/boot"), xen("new"), boots("systemd-boot", "new")},
		{"Xen is behind", systemdBootInstaller("/boot", "/boot"), xen("old"), boots("systemd-boot", "old")},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			wantBootEntryBy(t, tt.installer, merged(leftovers, tt.files), tt.want)
		})
	}
}

func TestBootEntryOfLimine(t *testing.T) {
	const conf = "boot/limine/limine.conf"
	linux := func(title, system string) string {
		return title + "\nprotocol: linux\ncomment: NixOS 26.05, built on 2026-07-07\nkernel_path: boot():/kernels/linux-6.18-bzImage#9f3a\n" +
			"cmdline: init=/nix/store/" + system + "/init loglevel=4\nmodule_path: boot():/kernels/initrd-linux-6.18-initrd#77c1\n"
	}
	menu := func(options, entries string) map[string]string {
		return map[string]string{conf: "timeout: 5\n" + options + "\n\n# NixOS boot entries start here\n/+NixOS default profile\n" + entries}
	}
	plain := linux("//Generation 7", "new") + linux("//Generation 6", "old")
	specs := "//+Generation 7\n" + linux("///Default", "new") + linux("///rescue", "rescue") +
		"//Generation 6\n" + linux("///Default", "old") + linux("//Generation 5", "other")
	xen := "//Generation 7 with Xen EFI\nprotocol: efi\npath: boot():/limine/xen/7/xen.efi\n" +
		"//Generation 7 with Xen\nprotocol: multiboot\ncmdline: -- dom0=pvh\nmodule_string: -- init=/nix/store/new/init\n"
	uefi := map[string]string{"sys/firmware/efi/fw_platform_size": "64"}
	once, text := efi("LoaderEntryOneShot", "Generation-6")
	for _, tt := range []struct {
		name  string
		files map[string]string
		want  string
	}{
		{"the newest generation", menu("default_entry: 2", plain), boots("limine", "new")},
		{"extraConfig comes first", menu("DEFAULT_ENTRY: 3\ndefault_entry: 2", plain), boots("limine", "old")},
		{"specialisations", menu("default_entry: 3", specs), boots("limine", "new")},
		{"behind a closed folder", menu("default_entry: 6", specs), boots("limine", "other")},
		{"a folder", menu("default_entry: 2", specs), "loader limine\n"},
		{"past the end", menu("default_entry: 9", plain), "loader limine\n"},
		{"the kernel is gone", menu("default_entry: 2", strings.ReplaceAll(plain, "/linux-6.18", "/linux-6.19")), "loader limine\n"},
		{"Windows", merged(uefi, menu("default_entry: 4", plain+"/Windows\n  protocol: efi\n  path: uuid(1a):/bootmgfw.efi")), "loader limine\n"},
		{"by a path", menu("default_entry: NixOS default profile/Generation 6", plain), ""},
		{"the last choice", merged(uefi, menu("remember_last_entry: yes\ndefault_entry: 2", plain)), ""},
		{"a choice in the firmware", merged(menu("default_entry: 2", plain), map[string]string{once: text}), ""},
		{"another file comes first", merged(menu("default_entry: 2", plain), map[string]string{"boot/efi/limine/limine.conf": ""}), ""},
		{"Xen with a BIOS", menu("default_entry: 2", xen), boots("limine", "new")},
		{"Xen as an EFI program", merged(uefi, menu("default_entry: 2", xen)), ""},
	} {
		t.Run(tt.name, func(t *testing.T) { t.Parallel(); wantBootEntry(t, tt.files, tt.want) })
	}
	t.Run("a BIOS has it in /boot", func(t *testing.T) {
		wantBootEntryBy(t, limineInstaller("/efi", false), menu("default_entry: 2", plain), boots("limine", "new"))
	})
}

func TestAnInstallerInTheStoreIsReadOnce(t *testing.T) {
	const lose = "rm /nix/store/new/bin/switch-to-configuration; "
	const show = `; echo "[$installer_facts]"`
	check(t, "installer.sh", example{files: bootable}, []example{
		{name: "the same question", call: "read_installer /nix/store/new; " + lose + "read_installer /nix/store/new" + show, want: "[grub|/boot|]"},
		{name: "another question", call: "read_installer /nix/store/new; " + lose + "read_installer /nix/store/new settings" + show, want: "[]"},
		{name: "another system", call: "read_installer /nix/store/new; read_installer /nix/store/old" + show, want: "[]"},
		{name: "a link can move", call: "read_installer /run/current-system; " + lose + "read_installer /run/current-system" + show, want: "[]"},
		{name: "no answer is not kept", want: "[grub|/boot|]",
			call: "mv /nix/store/new /nix/store/away; read_installer /nix/store/new; mv /nix/store/away /nix/store/new; read_installer /nix/store/new" + show},
	})
}
