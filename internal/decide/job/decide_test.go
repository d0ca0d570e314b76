package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const newSystem = "/nix/store/00000000000000000000000000000001-new"

// usable is a host that a deploy can switch, after a change.
func usable(change func(*host.Host)) host.Host {
	h := host.Host{NixOS: true, Systemd: true, Valid: true, Tools: map[string]string{"nix-store": "x", "nix-env": "x", "systemd-run": "x"}}
	h.Generation, h.MachineID, h.BootID = 7, "m", "b"
	change(&h)
	return h
}

func decide(o Options, h host.Host) *Plan {
	return Decide(New(o, nodemap.Node{Name: "n", Toplevel: storepath.MustParse(newSystem)}, false), Known{Host: h})
}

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
		{"half a switch", "/tried", "/old", "grub", "/old", "", "", "runs /tried, which is not generation 7"},
		{"no system", "", "", "grub", "", "", "", "has no /run/current-system"},
		{"up to date", newSystem, newSystem, "grub", newSystem, "", "", "already runs and boots this system"},
		{"up to date, in a container", newSystem, newSystem, "", "", "lxc", "", "already runs and boots this system"},
		{"another profile", newSystem, "/old", "grub", "/old", "", "", "already runs this system, but boots another system"},
		{"another boot entry", newSystem, newSystem, "grub", "/old", "", "", "already runs this system, but boots another system"},
		{"an unknown loader", newSystem, newSystem, "", "", "", "", "already runs this system, but the boot entry can't be read"},
		{"an unknown loader that failed", newSystem, newSystem, "", "", "", newSystem, "already runs this system, but the last boot loader update failed"},
		{"a loader that failed after the entry", newSystem, newSystem, "grub", newSystem, "", newSystem, "already runs this system, but the last boot loader update failed"},
		{"a loader that failed before the entry", newSystem, newSystem, "grub", "/old", "", newSystem, "already runs this system, but boots another system"},
		{"a container's loader that failed", newSystem, newSystem, "", "", "lxc", newSystem, "already runs this system, but the last boot loader update failed"},
		{"a loader that failed for another system", newSystem, newSystem, "grub", newSystem, "", "/old", "already runs and boots this system"},
	} {
		p := decide(Options{}, usable(func(h *host.Host) {
			h.Running, h.Profile, h.Loader, h.BootEntry, h.Container, h.UnmadeEntry = tt.running, tt.profile, tt.loader, tt.entry, tt.container, tt.unmade
		}))
		if got := p.describeDifference(); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
		// Nothing is left to do only where all of it is proven.
		if done := tt.want == "already runs and boots this system"; p.IsUpToDate != done {
			t.Errorf("%s: already done: %t", tt.name, p.IsUpToDate)
		}
	}
}

// A plan lists the actions of the phases that a deploy would run.
func TestActions(t *testing.T) {
	h := func(change func(*host.Host)) host.Host {
		h := usable(func(*host.Host) {})
		h.Running, h.Profile, h.BootEntry, h.Loader = newSystem, "/old", "/old", "grub"
		change(&h)
		return h
	}
	for _, tt := range []struct {
		name string
		host host.Host
		want string
	}{
		{"elsewhere", h(func(h *host.Host) { h.Running, h.Valid = "/old", false }), "[copy activate boot-entry]"},
		{"pushed", h(func(h *host.Host) { h.Running = "/old" }), "[activate boot-entry]"},
		{"not finalized", h(func(*host.Host) {}), "[boot-entry]"},
		{"not finished", h(func(h *host.Host) { h.Lists = []string{"start-list"} }), "[activate boot-entry]"},
		{"locked", h(func(h *host.Host) { h.LockHolder = "pid 1" }), "[activate boot-entry]"},
	} {
		if got := fmt.Sprint(decide(Options{}, tt.host).Actions()); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

func TestHostWarnings(t *testing.T) {
	well := host.Host{}
	well.Running, well.Profile, well.BootEntry, well.Loader = "/a", "/a", "/a", "grub"
	if got := warnings(well, verdict.Assessment{}); got != nil {
		t.Errorf("of a host that is well: %q", got)
	}
	ill := well
	ill.Lists, ill.BootEntry, ill.Unproven = []string{"start-list"}, "/b", &host.Activation{Systems: []string{"/a"}}
	ill.Runs = []host.Run{{ID: "x", Name: "test", State: "running", System: "/c"}, {ID: "y", Name: "boot", State: "ended"}}
	want := []string{
		"another deploy is under way: run x, test of /c",
		"a switch was not finished (start-list)",
		"the last deploy has not succeeded",
		"the host boots a different system than it runs",
	}
	if diff := cmp.Diff(want, warnings(ill, verdict.Assessment{})); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestWentBackIsNewsUntilTheNextActivation(t *testing.T) {
	var h host.Host
	h.Running = "/old"
	h.Runs = []host.Run{{ID: "1", Name: "test", State: "ended", System: "/new"}, {ID: "1", Name: "back", State: "ended", System: "/old"}}
	if note := wentBack(h); note == nil {
		t.Errorf("right after the host rolled back: %q", note.Whole())
	}
	h.Runs = append(h.Runs, host.Run{ID: "2", Name: "test", State: "ended", System: "/old"})
	if note := wentBack(h); note != nil {
		t.Errorf("after a later deploy: %q", note.Whole())
	}
}

func TestStale(t *testing.T) {
	running := func(system string) host.Host {
		return usable(func(h *host.Host) { h.Running, h.Profile, h.BootEntry, h.Loader = system, system, system, "grub" })
	}
	seen := func(machine, system string) report.Planned {
		return report.Planned{Now: &report.PlannedHost{State: running(system).State, Identity: host.Identity{MachineID: machine, BootID: "b"}}}
	}
	for _, tt := range []struct {
		name       string
		planned    map[string]report.Planned
		runs, want string
	}{
		{"no plan", nil, "/a", ""},
		{"as planned", map[string]report.Planned{"n": seen("m", "/a")}, "/a", ""},
		{"moved", map[string]report.Planned{"n": seen("m", "/b")}, "/a", "it runs /a"},
		{"not in the plan", map[string]report.Planned{"x": seen("m", "/a")}, "/a", "not in the plan"},
		{"up to date by now", map[string]report.Planned{"n": seen("m", "/b")}, newSystem, ""},
		{"up to date, but another machine", map[string]report.Planned{"n": seen("n", "/a")}, newSystem, "machine id"},
		{"up to date, but not seen", map[string]report.Planned{"n": {Verdict: verdict.Unreachable}}, newSystem, "has not seen"},
	} {
		got := ""
		if end := decide(Options{Planned: tt.planned}, running(tt.runs)).End; end != nil && end.Verdict == verdict.Stale {
			got = end.Reason.Whole()
		}
		if (got == "") != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestPhases(t *testing.T) {
	always := nodemap.Deploy{Reboot: new(nodemap.RebootAlways)}
	for _, tt := range []struct {
		name       string
		options    Options
		runs, want string
	}{
		{"switch", Options{}, "/old", "connect probe copy switch restart review finalize"},
		{"no restarts", Options{Deploy: nodemap.Deploy{RestartStale: new(false)}}, "/old", "connect probe copy switch review finalize"},
		{"push", Options{Goal: GoalPush}, "/old", "connect probe copy"},
		{"dry run", Options{Goal: GoalDryActivate}, "/old", "connect probe copy dry-activate"},
		{"test", Options{Goal: GoalTest, NoSteps: true}, "/old", "connect probe copy switch restart"},
		{"boot", Options{Goal: GoalBoot}, "/old", "connect probe copy finalize"},
		{"reboot", Options{Deploy: always}, "/old", "connect probe copy finalize reboot review"},
		{"only the loader", Options{InstallBootloader: true, NoSteps: true}, newSystem, "connect probe finalize"},
	} {
		var names []string
		for _, phase := range decide(tt.options, usable(func(h *host.Host) { h.Running, h.Profile, h.BootEntry, h.Loader = tt.runs, tt.runs, tt.runs, "grub" })).Phases {
			names = append(names, string(phase.Name))
		}
		if got := strings.Join(names, " "); got != tt.want {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

// A system that only waits for a boot has never run, so it is no way back.
func TestOldSystem(t *testing.T) {
	h := usable(func(h *host.Host) {
		h.Running, h.Profile, h.BootEntry, h.Loader = newSystem, "/staged", "/staged", "grub"
	})
	h.Unproven = &host.Activation{Before: "/old", Systems: []string{newSystem}}
	if got := decide(Options{}, h).OldSystem(); got != "/old" {
		t.Errorf("after a failed activation the host would roll back to %q", got)
	}
}

func TestRollbackOfSecretsNeedsAnActivation(t *testing.T) {
	h := usable(func(h *host.Host) {
		h.Running, h.Profile, h.BootEntry, h.Loader, h.Chosen, h.OldSecrets = newSystem, newSystem, newSystem, "grub", newSystem, newSystem
	})
	for goal, refused := range map[Goal]bool{GoalSwitch: false, GoalBoot: true} {
		if end := decide(Options{Goal: goal, Rollback: &rollback.Request{}}, h).End; (end != nil && end.Verdict == verdict.Refused) != refused {
			t.Errorf("--goal %s: %+v", goal, end)
		}
	}
}

// Old secrets that were kept for the running system come back to it, whatever the profile has.
func TestOnlySecretsGoBackAfterATest(t *testing.T) {
	p := decide(Options{}, usable(func(h *host.Host) { h.Running, h.Profile, h.BootEntry, h.Loader = newSystem, "/old", "/old", "grub" }))
	if !p.Secrets.RollBackAlone(newSystem) || p.Secrets.RollBackAlone("/old") {
		t.Errorf("kept for the running system: %v; for the profile's: %v", p.Secrets.RollBackAlone(newSystem), p.Secrets.RollBackAlone("/old"))
	}
}
