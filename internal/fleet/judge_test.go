package fleet

import (
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// What the probe says about a host is as true as the verdict: a dry run says it about a host that is
// as wanted, too.
func TestDescribeDifference(t *testing.T) {
	for _, tt := range []struct {
		name                                       string
		running, profile, loader, entry, container string
		unmade                                     string
		want                                       string
	}{
		{"another system", "/old", "/old", "grub", "/old", "", "", "runs /old, generation 7"},
		{"half a switch", "/tried", "/old", "grub", "/old", "", "", "runs /tried, and generation 7 is another system"},
		{"no system", "", "", "grub", "", "", "", "runs no NixOS system"},
		{"as wanted", newSystem, newSystem, "grub", newSystem, "", "", "already runs and boots the wanted system"},
		{"as wanted, in a container", newSystem, newSystem, "", "", "lxc", "", "already runs and boots the wanted system"},
		{"another profile", newSystem, "/old", "grub", "/old", "", "", "already runs the wanted system, but boots another system"},
		{"another boot entry", newSystem, newSystem, "grub", "/old", "", "", "already runs the wanted system, but boots another system"},
		{"an unknown loader", newSystem, newSystem, "", "", "", "", "already runs the wanted system, but the boot entry can't be read"},
		{"an unknown loader that failed", newSystem, newSystem, "", "", "", newSystem, "already runs the wanted system, but the boot loader's last run did not end well"},
		{"a loader that failed after the entry", newSystem, newSystem, "grub", newSystem, "", newSystem, "already runs the wanted system, but the boot loader's last run did not end well"},
		{"a loader that failed before the entry", newSystem, newSystem, "grub", "/old", "", newSystem, "already runs the wanted system, but boots another system"},
		{"a container's loader that failed", newSystem, newSystem, "", "", "lxc", newSystem, "already runs the wanted system, but the boot loader's last run did not end well"},
		{"a loader that failed for another system", newSystem, newSystem, "grub", newSystem, "", "/old", "already runs and boots the wanted system"},
	} {
		d := &deployment{access: access{node: nodemap.Node{Toplevel: storepath.MustParse(newSystem)}, fleet: &Fleet{Goal: GoalSwitch}}}
		d.host.Running, d.host.Profile, d.host.Generation = tt.running, tt.profile, 7
		d.host.Loader, d.host.BootEntry, d.host.Container = tt.loader, tt.entry, tt.container
		d.host.UnmadeEntry, d.host.Valid = tt.unmade, true
		if got := d.describeDifference(); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
		// Nothing is left to do only where all of it is proven.
		if done := tt.want == "already runs and boots the wanted system"; (d.upToDate() != "") != done {
			t.Errorf("%s: already done: %q", tt.name, d.upToDate())
		}
	}
}

// A host is as wanted only if its boot loader's last run ended well.
func TestStatusOfALoaderThatFailed(t *testing.T) {
	for _, tt := range []struct{ loader, entry, unmade, want string }{
		{"", "", "", ""},
		{"", "", newSystem, "the boot loader's last run did not end well"},
		{"grub", newSystem, newSystem, "the boot loader's last run did not end well"},
		{"grub", "/old", newSystem, "boots another system"},
	} {
		var h host.Host
		h.Running, h.Profile, h.Loader, h.BootEntry, h.UnmadeEntry = newSystem, newSystem, tt.loader, tt.entry, tt.unmade
		s := report.Status{Wanted: newSystem}
		describe(&s, h, nil)
		if got := strings.Join(s.Drift, "; "); got != tt.want {
			t.Errorf("%+v: drift %q, want %q", tt, got, tt.want)
		}
	}
}
