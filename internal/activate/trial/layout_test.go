package trial

import (
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func TestTrialWithXBOOTLDR(t *testing.T) {
	t.Parallel()
	h := newTree(t, "systemd-boot")
	h.must(os.Rename(h.path("boot/loader/loader.conf"), h.path("efi/loader/loader.conf")))
	conf := func() string {
		text, err := os.ReadFile(h.path("efi/loader/loader.conf"))
		h.must(err)
		return string(text)
	}
	before := conf()
	h.stageAll(time.Minute)
	h.arm()
	if !strings.Contains(conf(), "default deploy-ssh-trial-*") || !h.has("boot/loader/entries/deploy-ssh-trial+1.conf") {
		t.Errorf("the trial is not armed: %q, %q", conf(), h.files())
	}
	h.must(Clear(t.Context(), h, true))
	if diff := cmp.Diff(before, conf()); diff != "" {
		t.Errorf("loader.conf (-before +after):\n%s", diff)
	}
}

func TestOwnSwitchPushesTheFallbackBeyondTheLimit(t *testing.T) {
	t.Parallel()
	for limit, want := range map[string]string{"0": "--switch-generation", "1": "--set", "2": "--switch-generation"} {
		h := newTree(t, "systemd-boot")
		h.must(h.stage(time.Minute))
		h.write("nix/store/old/bin/switch-to-configuration", "#!/bin/sh\nexport INSTALL_BOOTLOADER='/nix/store/install'\n")
		h.write("nix/store/install", "EFI_SYS_MOUNT_POINT = Path(\"/boot\")\nBOOT_MOUNT_POINT = Path(\"/boot\")\nCONFIGURATION_LIMIT = int(\""+limit+"\")\n")
		h.link("nix/var/nix/profiles/system-9-link", h.system("old"))
		h.link("nix/var/nix/profiles/system-10-link", h.new)
		h.link("nix/var/nix/profiles/system", h.new)
		h.program("journalctl", "")
		h.program("nix-env", `: >"$root/$3"`)
		if h.watch("trial") || !h.has(want) {
			t.Errorf("with the limit %s, expected nix-env %s and a reboot", limit, want)
		}
	}
}
