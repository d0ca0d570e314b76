package closure

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/host/probe"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// The deployer and a host must agree about a system's boot loader, because a plan compares their answers.
func TestLoaderOf(t *testing.T) {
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
		out, err := exec.CommandContext(t.Context(), "sh", "-c", shell.Assign(shell.Vars{"toplevel": toplevel})+probe.Loader).Output()
		if err != nil {
			t.Fatal(err)
		}
		here, there := loaderOf(toplevel), host.ParseBootLoader(strings.TrimPrefix(string(out), "loader "))
		if here != want || there != want {
			t.Errorf("expected %+v, got %+v on the deployer and %+v on a host", want, here, there)
		}
	}
}
