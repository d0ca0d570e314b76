package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestInstallerIsNamedButNotRefused(t *testing.T) {
	for _, isInstaller := range []bool{true, false} {
		p := decide(Options{}, usable(func(h *host.Host) { h.Running, h.RunsInstaller = "/old", isInstaller }))
		if p.End != nil || strings.Contains(fmt.Sprint(p.Notes.Whole()), "nixos-anywhere") != isInstaller {
			t.Errorf("installer: %v; the plan ends with %v, and notes %v", isInstaller, p.End, p.Notes.Whole())
		}
	}
}

func TestRebootAdviceUnderOpenTofu(t *testing.T) {
	h := usable(func(h *host.Host) { h.NeedsReboot = []string{"kernel"} })
	for _, under := range []bool{true, false} {
		if advice := decide(Options{UnderOpenTofu: under}, h).Reboot.Advice(h.NeedsReboot); strings.Contains(advice, "-replace") != under {
			t.Errorf("under OpenTofu: %v; %s", under, advice)
		}
	}
}
