package probe

import (
	"testing"
)

// generations is a host that runs generation 10, and has booted 9. deploy-rs has made generation 2.
var generations = tree{
	"/nix/store/older/nixos-version": "24", "/nix/store/old/nixos-version": "25", "/nix/store/new/nixos-version": "26",
	"/nix/store/wrapper/deploy-rs-activate": "", "/nix/store/wrapper/nixos-version": "-> /nix/store/older/nixos-version",
	profile + "-2-link": "-> /nix/store/wrapper", profile + "-9-link": "-> /nix/store/old", profile + "-10-link": "-> /nix/store/new",
	profile: "-> system-10-link", "/run/current-system": "-> /nix/store/new", "/run/booted-system": "-> /nix/store/old",
}

func TestTargetOfARollback(t *testing.T) {
	check(t, "generation.sh", example{files: generations, call: "examine_generation 0 ''"}, []example{
		{name: "the one before", files: tree{"/nix/store/old/init-interface-version": "systemd 2"}, want: "chosen /nix/store/old; chosen-interface systemd 2"},
		{name: "after a test", files: tree{"/run/current-system": "-> /nix/store/older"}, want: "chosen /nix/store/new"},
		{name: "a second rollback", files: tree{profile: "-> system-9-link", "/run/current-system": "-> /nix/store/old"}, want: "chosen /nix/store/older"},
		{name: "by number", call: "examine_generation 2 ''", want: "chosen /nix/store/older"},
		{name: "no such number", call: "examine_generation 3 ''"},
		{name: "by path", call: "examine_generation 2 /nix/store/x", want: "chosen /nix/store/x"},
	})
}

func TestHistory(t *testing.T) {
	check(t, "history.sh", example{files: generations}, []example{{
		name: "everything",
		files: tree{profile + "-1-link": "-> /nix/store/gone", profile + "-x-link": "-> /nix/store/old", "/nix/var/deploy-ssh-history": "a\nb\n",
			"/nix/store/old/kernel": "", "/nix/store/new/kernel": ""},
		call: "touch -h -d @77 " + profile + "-*; history | sort",
		want: "change a; change b; history yes; label 26; past 1 77 /nix/store/gone ; past 10 77 /nix/store/new 26; past 2 77 /nix/store/older 24; " +
			"past 9 77 /nix/store/old 25; past-gone yes; reboot-pending kernel",
	}})
}

func TestSpecialisations(t *testing.T) {
	const link = "-> /nix/store/gui"
	const provides = "for s in old new; do provides_etc /nix/store/$s && echo $s; done"
	// The systems differ only in one file, and a link out of the store is the host's own.
	overlay := func(mounted string) tree {
		files := tree{"/nix/store/units": folder, "/etc/units": "-> /nix/store/units", "/etc/pam.d/sshd": "-> /nix/store/pam-" + mounted, "/etc/localtime": "-> /run"}
		for _, system := range []string{"old", "new", "gui"} {
			etc := "/nix/store/" + system + "/etc/"
			files["/nix/store/pam-"+system] = ""
			files[etc+"pam.d/sshd"] = "-> /nix/store/pam-" + system
			files[etc+"units"] = "-> /nix/store/units"
			files[etc+"localtime"] = "-> /nix"
		}
		return files
	}
	check(t, "specialisations.sh", example{files: merged(generations, tree{"/nix/store/gui/etc": folder}), call: "specialisations /nix/store/next"}, []example{
		{name: "of the profile and the wanted system", files: tree{"/nix/store/new/specialisation/a": link, "/nix/store/next/specialisation/.b": link, "/nix/store/old/specialisation/c": link},
			want: "specialisation /nix/store/new /nix/store/gui a; specialisation /nix/store/next /nix/store/gui .b"},
		{name: "a booted one", files: tree{"/nix/store/old/specialisation/.c": link, "/run/booted-system": link}, want: "specialisation /nix/store/old /nix/store/gui .c"},
		{name: "a tested one", files: tree{"/nix/store/x/specialisation/c": link, "/nix/var/nix/gcroots/deploy-ssh-1": "-> /nix/store/x", "/run/current-system": link},
			want: "specialisation /nix/store/x /nix/store/gui c"},
		{name: "one that ran before a failed deploy", files: tree{"/nix/store/old/specialisation/c": link, baseline: "/nix/store/gui /nix/store/new\n"},
			want: "specialisation /nix/store/old /nix/store/gui c"},
		{name: "or before a reboot that nobody saw end", want: "specialisation /nix/store/old /nix/store/gui c", files: tree{
			"/nix/store/old/specialisation/c": link, "/run/booted-system": "-> /nix/store/new", "/nix/var/deploy-ssh-reboot": "/nix/store/gui /nix/store/new\n",
		}},
		{name: "a base ran before it", files: tree{"/nix/store/old/specialisation/c": link, baseline: "/nix/store/old /nix/store/new\n"}},
		{name: "links out of the store", files: tree{"/nix/store/new/specialisation/a": "-> /run", "/nix/store/next/specialisation": "-> /run"}},
		{name: "etc of a system", files: tree{"/nix/store/new/etc": folder, "/etc/static": "-> /nix/store/new/etc"}, call: provides, want: "new"},
		{name: "an overlay", files: overlay("new"), call: provides, want: "new"},
		{name: "the overlay of a specialisation", files: merged(overlay("gui"), tree{"/nix/store/old/specialisation/c": link}), call: provides, want: "old"},
		{name: "etc of a specialisation", files: tree{"/nix/store/old/specialisation/c": link, "/etc/static": link + "/etc"}, call: provides, want: "old"},
	})
}

// bootable adds GRUB, and kernels for the last two generations.
var bootable = merged(generations, merged(grubInstaller("/boot"), tree{
	"/nix/store/old/kernel": "1", "/nix/store/old/initrd": "22", "/nix/store/new/kernel": "333", "/nix/store/new/initrd": "4444",
	"/nix/store/old/systemd": "-> x-systemd-257", "/nix/store/new/systemd": "-> x-systemd-256.1",
	"/boot/kernels/k": "333", "/sys/dev/block/8:1": folder, "/proc/stat": "btime 77\n",
	"/boot/grub/grub.cfg": "save_env next_entry\nmenuentry \"NixOS - Configuration 10\" {\n linux k init=/nix/store/new/init\n}\n",
}))

func withBootPartition(h *machine) {
	h.StandIn("findmnt", "echo ext4 8:1")
	h.StandIn("df", "echo header; echo sda1 5; echo sda2 9")
	h.Answer("stat", "-f -c %S %f .", "echo 512 100", "*", `original "$@"`)
}

func TestBootLayout(t *testing.T) {
	const layout = "in_profile=/nix/store/new rest_of_host=$(boot_entry); boot_layout /nix/store/new | cut -d ' ' -f 2- | "
	check(t, "bootlayout.sh", example{files: bootable, prepare: withBootPartition}, []example{
		{name: "everything", files: tree{"/boot/deploy-ssh-trial/k": "55555"}, call: layout + "grep -v ' limit '",
			want: "installer /nix/store/new read; installer /nix/store/new place grub|/boot|; installer /nix/store/old read; " +
				"system /nix/store/new 3 /nix/store/new/kernel 4 /nix/store/new/initrd; generation system-10-link /nix/store/new; " +
				"system /nix/store/old 1 /nix/store/old/kernel 2 /nix/store/old/initrd; generation system-9-link /nix/store/old; " +
				"generation system-2-link -; current system-10-link; partition /boot 512 100 own; file 3 kernels/k; staged 5; entry grub 10 0 /nix/store/new; complete"},
		{name: "specialisations and secrets", call: layout + "grep -E '^(secrets|missing|special)'",
			files: tree{"/nix/store/new/specialisation/a": "-> /nix/store/old", "/nix/store/new/boot.json": `{"initrdSecrets":"/nix/store/append"}`,
				"/nix/store/append": "cp -a /etc/lost x\ncp -a /etc/key x\n", "/etc/key": ""},
			want: "secrets /nix/store/new /nix/store/append; missing /nix/store/new /etc/lost; specialisation /nix/store/new /nix/store/old"},
		{name: "a kernel outside the store", files: tree{"/nix/store/new/kernel": "-> /proc/stat"}, call: layout + "grep -E '^(system|complete)'"},
		{name: "an unreadable partition", prepare: func(h *machine) { h.StandIn("stat", "exit 1") }, call: layout + "grep complete"},
		{name: "when the installer must run", files: tree{"/run/deploy-ssh": folder}, want: "no; yes; yes; yes", call: `
			due() { in_profile=$1 rest_of_host="x${newline}boot-entry $2"; boots_already a && echo no || echo yes; }
			due a a; due b a; due a ab; : >/run/deploy-ssh/unmade-entry; due a a`},
	})
}

func TestWhatATrialCanFallBackTo(t *testing.T) {
	const special = "-> /nix/store/old"
	check(t, "trial.sh", example{files: bootable, prepare: withBootPartition, call: "trial_facts /nix/store/new | cut -d ' ' -f 2,3,4 | grep -v -e -loader"}, []example{
		{name: "a fallback has booted", files: tree{"/proc/cmdline": "a deploy-ssh.trial=x deploy-ssh.fallback=new b"}, want: "obstacle none; booted 77 /nix/store/old; was-fallback"},
		{name: "a specialisation with its own kernel", files: tree{"/nix/store/new/specialisation/a": special}, want: "obstacle none; booted 77 /nix/store/old"},
		{name: "one with its base's kernel", want: "obstacle none; booted 77 /nix/store/new",
			files: tree{"/nix/store/new/specialisation/a": special, "/nix/store/new/kernel": special + "/kernel", "/nix/store/new/initrd": special + "/initrd"}},
		{name: "another loader", call: "trial_obstacle /nix/store/old", want: "replaced"},
		{name: "no initrd", files: tree{"/nix/store/new/initrd": absent}, want: "obstacle kernel"},
		{name: "GRUB can't boot once", files: tree{"/boot/grub/grub.cfg": ""}, want: "obstacle loader"},
		{name: "a signed menu on bcachefs", files: tree{"/boot/grub/grub.cfg.sig": "", "/sys/fs/bcachefs/x/options/encrypted": "1\n"}, want: "obstacle signed; passphrase"},
		{name: "encrypted ZFS", files: tree{"/dev/zfs": ""}, prepare: func(h *machine) { h.StandIn("zfs", "echo none; echo prompt") }, call: "may_ask_for_passphrase && echo asks", want: "asks"},
		{name: "only the initrd differs", files: tree{"/nix/store/new/kernel": special + "/kernel"}, want: "differs",
			call: "same_kernel /nix/store/old /nix/store/old && ! same_kernel /nix/store/old /nix/store/new && echo differs"},
	})
}
