package probe

import (
	"os/exec"
	"testing"
)

func TestDetailsOfAGeneration(t *testing.T) {
	const common = "mkdir -p system/sw/bin; ln -s /nix/store/x-linux-6.18.3/bzImage system/kernel\n"
	for _, tt := range []struct{ name, tree, want string }{
		{"before the first deploy, without modules", "", "past-kernel 6.18.3\n"},
		{"of another tool", `mkdir -p origins system/kernel-modules/lib/modules/6.18.3-rt
echo '{"configurationRevision":"abc-dirty","nixosVersion":"26.05"}' >system/sw/bin/nixos-version`, "past-kernel 6.18.3-rt\npast-revision abc-dirty\npast-foreign yes\n"},
		{"ours, in a container", "rm system/kernel; mkdir origins; echo '{}' >origins/system", "past-stamp {}\n"},
	} {
		cmd := exec.CommandContext(t.Context(), "sh", "-c", common+tt.tree+"\n"+Scripts.Program("details.sh", nil).String()+"origins=origins\ndetails_of ./system")
		cmd.Dir = t.TempDir()
		if out, err := cmd.CombinedOutput(); err != nil || string(out) != tt.want {
			t.Errorf("%s: %v\n%s", tt.name, err, out)
		}
	}
}
