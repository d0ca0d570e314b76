package probe

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

func TestTrialFacts(t *testing.T) {
	t.Parallel()
	type files = map[string]string
	loaderInfo, _ := efi("LoaderInfo", "")
	systemdBoot := merged(systemdBootInstaller("/boot", "/boot"), files{
		loaderInfo: "0000systemd-boot 257", "proc/mounts": "efivarfs /sys/firmware/efi/efivars efivarfs rw,nosuid 0 0\n", "boot/loader/loader.conf": "",
	})
	grub := merged(grubInstaller("/boot"), files{"boot/grub/grub.cfg": "  save_env next_entry\n", "sys/dev/block/8:1/partition": "1"})
	luks := merged(systemdBoot, files{"sys/block/dm-0/dm/uuid": "CRYPT-LUKS2-1-root\n", "sys/block/dm-0/dm/name": "root\n", "sys/block/dm-0/slaves/sda2": "", "dev/sda2": "LUKS"})
	for _, tt := range []struct {
		name       string
		files      files
		systemd    string
		want       host.TrialObstacle
		passphrase bool
	}{
		{name: "systemd-boot", files: systemdBoot, want: host.NoObstacle},
		{name: "GRUB", files: grub, want: host.NoObstacle},
		{name: "extlinux", files: extlinuxInstaller("/boot"), want: "loader"},
		{name: "mirrors", files: merged(grub, grubInstaller("/boot", "/boot2")), want: "mirrors"},
		{name: "Secure Boot", files: merged(systemdBoot, files{"sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca": "0000\x01"}), want: "signed"},
		{name: "Secure Boot is off", files: merged(systemdBoot, files{"sys/firmware/efi/efivars/SecureBoot-8be4df61-93ca": "0000\x00"}), want: host.NoObstacle},
		{name: "read-only variables", files: merged(systemdBoot, files{"proc/mounts": "efivarfs /sys/firmware/efi/efivars efivarfs ro,nosuid 0 0\n"}), want: "variables"},
		{name: "started by another loader", files: merged(systemdBoot, files{loaderInfo: "0000GRUB 2.12"}), want: "variables"},
		{name: "GRUB on btrfs", files: merged(grub, files{"mounted": "btrfs 0:31"}), want: "grubenv"},
		{name: "GRUB on LVM", files: merged(grub, files{"sys/dev/block/8:1/dm/name": "boot"}), want: "grubenv"},
		{name: "GRUB on RAID", files: merged(grub, files{"sys/dev/block/8:1/md/level": "raid1"}), want: "grubenv"},
		{name: "an old systemd", files: grub, systemd: "systemd-255.9", want: "systemd"},
		{name: "cross-compiled", files: grub, systemd: "systemd-aarch64-unknown-linux-gnu-260.2", want: host.NoObstacle},
		{name: "cross-compiled and old", files: grub, systemd: "systemd-powerpc64le-unknown-linux-gnu-255.9", want: "systemd"},
		{name: "the platform behind the version", files: grub, systemd: "systemd-minimal-256.8-armv7l-unknown-linux-gnueabihf", want: host.NoObstacle},
		{name: "Xen", files: merged(grub, files{"nix/store/new/boot.json": `{"org.xenproject.bootspec.v2":{}}`}), want: "xen"},
		{name: "no credentials", files: merged(grub, files{"nix/store/new/kernel-params": "systemd.import_credentials=no"}), want: "credentials"},
		{name: "long parameters", files: merged(grub, files{"nix/store/new/kernel-params": strings.Repeat("a ", 500)}), want: "parameters"},
		{name: "LUKS", files: luks, want: host.NoObstacle, passphrase: true},
		{name: "LUKS with a key file", files: merged(luks, files{"etc/crypttab": "root /dev/sda2 /root/key\n"}), want: host.NoObstacle},
		{name: "LUKS with a TPM", files: merged(luks, files{"dev/sda2": "LUKS\x00" + `{"type":"systemd-tpm2"}`}), want: host.NoObstacle},
		{name: "LUKS with a TPM and a PIN", files: merged(luks, files{"dev/sda2": `{"type":"systemd-tpm2","tpm2-pin":true}`}), want: host.NoObstacle, passphrase: true},
		{name: "encrypted swap", files: merged(luks, files{"sys/block/dm-0/dm/uuid": "CRYPT-PLAIN-swap\n"}), want: host.NoObstacle},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			root := t.TempDir()
			for name, text := range merged(files{"nix/store/new/kernel": "", "nix/store/new/initrd": "", "mounted": "ext4 8:1"}, tt.files) {
				write(t, root, name, text)
			}
			if tt.systemd == "" {
				tt.systemd = "systemd-257.1"
			}
			if err := os.Symlink("/nix/store/x-"+tt.systemd, filepath.Join(root, "nix/store/new/systemd")); err != nil {
				t.Fatal(err)
			}
			const standIns = `findmnt() { cat "$root/mounted"; }` + "\n"
			script := standIns + script("asktrial.sh", shell.Vars{"root": root, "in_profile": "/nix/store/new", "toplevel": root + "/nix/store/new"})
			out, err := exec.CommandContext(t.Context(), "sh", "-c", script).CombinedOutput()
			if err != nil {
				t.Fatalf("%v\n%s", err, out)
			}
			h, err := host.Parse(append(out, "observed yes\n"...))
			if err != nil || h.Trial.Obstacle != tt.want || h.Trial.Passphrase != tt.passphrase {
				t.Errorf("got %+v and the error %v, want %q and passphrase %v", h.Trial, err, tt.want, tt.passphrase)
			}
		})
	}
}
