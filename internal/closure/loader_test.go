package closure

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

func TestInspectLoader(t *testing.T) {
	engine := Engine{Runner: child.Local{Env: os.Environ()}}
	grub := func(bios, efi string) string {
		return "<attr name=\"bootPath\">\n  <string value=\"/boot\" />\n</attr>\n<attr name=\"grub\">\n  <string value=\"" + bios +
			"\" />\n</attr>\n<attr name=\"grubEfi\">\n  <string value=\"" + efi + "\" />\n</attr>\n<attr name=\"grubTarget\">\n  <string value=\"i386-pc\" />\n"
	}
	for installer, want := range map[string]host.BootLoader{
		grub("/a-grub", "/b-grub"): {Kind: host.GRUB, Build: "/a-grub /b-grub"},
		grub("", "/b-grub"):        {Kind: host.GRUB, Build: "/b-grub"},
		grub("", ""):               {Kind: host.GRUB},
		"EFI_SYS_MOUNT_POINT = Path(\"/boot\")\nBOOT_MOUNT_POINT = Path(\"/boot\")\n": {Kind: host.SystemdBoot, Build: "260.2"},
		"/extlinux-conf-builder.sh -d /boot\n":                                        {},
	} {
		store, err := filepath.EvalSymlinks(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		const systemd = "x-systemd-aarch64-unknown-linux-gnu-260.2"
		for name, text := range map[string]string{
			"system/bin/switch-to-configuration": "export INSTALL_BOOTLOADER='" + store + "/install'\n", "install": installer, systemd: "",
			"system/nixos-version": "", "system/kernel": "123", "system/initrd": "12345",
		} {
			path := filepath.Join(store, name)
			if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
				t.Fatal(err)
			}
		}
		toplevel := store + "/system"
		if err := os.Symlink(store+"/"+systemd, toplevel+"/systemd"); err != nil {
			t.Fatal(err)
		}
		got, layout := engine.InspectLoader(t.Context(), toplevel)
		if got != want || !layout.Complete || layout.Systems[toplevel].Initrd.Size != 5 || layout.Installers[toplevel].Kind == "" {
			t.Errorf("expected %+v, got %+v and %+v", want, got, layout)
		}
		for _, name := range []string{"install", "system/kernel"} {
			inside, outside := filepath.Join(store, name), filepath.Join(t.TempDir(), "file")
			if err := errors.Join(os.Rename(inside, outside), os.Symlink(outside, inside)); err != nil {
				t.Fatal(err)
			}
		}
		got, layout = engine.InspectLoader(t.Context(), toplevel)
		if got.Kind != "" || layout.Complete || len(layout.Systems) > 0 {
			t.Errorf("through links that leave the store, got %+v and %+v", got, layout)
		}
	}
}
