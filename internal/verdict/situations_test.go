package verdict

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// situation is a change to a healthy state, and a part of what the operator then reads. An empty part means nothing at all.
type situation[State any] struct {
	name   string
	change func(*State)
	want   string
}

func check[State any](t *testing.T, healthy func() State, judge func(State) string, table []situation[State]) {
	t.Helper()
	for _, tt := range table {
		state := healthy()
		if tt.change != nil {
			tt.change(&state)
		}
		got := judge(state)
		if !strings.Contains(got, tt.want) || (tt.want == "" && got != "") {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

// describe puts a decision in the form "VERDICT: REASON [NOTES] [UNITS]".
func describe(d Decision) string {
	return fmt.Sprintf("%s: %s %v %v", d.Verdict, d.Reason.Whole(), d.Notes, d.Units)
}

func isApp(unit string) bool { return unit == "app.service" }

// failedSince notes activations of these systems that did not end well.
func failedSince(before string, systems ...string) *host.Activation {
	return &host.Activation{Before: before, Systems: systems}
}

// runsGUI puts a host into the specialisation "gui" of a system.
func runsGUI(h *host.Host, base string) {
	h.Running, h.Specialisation, h.Base = base+"-gui", "gui", base
	h.Specialisations = []host.Specialisation{{Name: "gui", System: h.Running, Base: base}}
}

var app = []string{"app.service"}

// onOld is a host that runs and boots the system "old".
func onOld() host.Host {
	h := host.Host{NixOS: true, Systemd: true, Loader: host.GRUB, Tools: map[string]string{"nix-store": "x", "nix-env": "x", "systemd-run": "x"}}
	h.Running, h.Profile, h.BootEntry, h.Booted = "old", "old", "old", "older"
	return h
}

func TestHostsThatCantBeDeployed(t *testing.T) {
	check(t, onOld, func(h host.Host) string { return textOf(Obstacle(h)) }, []situation[host.Host]{
		{"NixOS", nil, ""},
		{"Debian", func(h *host.Host) { h.NixOS = false }, "does not run NixOS"},
		{"an ordinary user", func(h *host.Host) { h.UID = 1000 }, "--sudo"},
		{"a hanging systemd", func(h *host.Host) { h.UnitsUnread = "timed out" }, "timed out"},
		{"a chroot", func(h *host.Host) { h.Systemd = false }, "does not run systemd"},
		{"a missing program", func(h *host.Host) { delete(h.Tools, "systemd-run") }, "systemd-run"},
		{"a home on a Mac", func(h *host.Host) { h.NoSystem, h.NixOS, h.UID, h.Tools["systemd-run"] = true, false, 501, "" }, ""},
		{"a Mac without Nix", func(h *host.Host) { h.NoSystem, h.Tools["nix-env"] = true, "" }, "nix-env"},
	})
}

func TestWhatARebootWouldStart(t *testing.T) {
	say := func(h host.Host) string {
		return StateOf(onOld(), h, "new", "new").Say("{runs}, but it failed. {boots}")
	}
	check(t, onOld, say, []situation[host.Host]{
		{"only activated", func(h *host.Host) { h.Running = "new" }, "runs the new system, but it failed. A reboot starts the previous"},
		{"only the profile is set", func(h *host.Host) { h.Profile = "new" }, "starts the previous"},
		{"which is enough in a container", func(h *host.Host) { h.Profile, h.Container = "new", "lxc" }, "starts the new"},
		{"but not with an unknown loader", func(h *host.Host) { h.Profile, h.Loader = "new", "" }, "can't tell"},
		{"nor if that has failed", func(h *host.Host) { h.Profile, h.Loader, h.UnmadeEntry = "new", "", "new" }, "can't tell"},
		{"a trial's last resort", func(h *host.Host) { h.BootEntry = "older" }, "had booted before"},
		{"a colleague's system", func(h *host.Host) { h.BootEntry = "theirs" }, "neither"},
	})
}

func TestWhyATrialBootFailed(t *testing.T) {
	type boot = FailedBoot
	check(t, func() boot { return boot{} }, func(b boot) string { return b.Reason(nil).Whole() }, []situation[boot]{
		{"no trace", nil, "kernel or initrd"},
		{"GRUB ignores the entry", func(b *boot) { b.IgnoredBy = host.GRUB }, "grubenv"},
		{"the firmware ignores it", func(b *boot) { b.IgnoredBy = host.SystemdBoot }, "EFI variables"},
		{"a journal shows that it didn't", func(b *boot) { b.IgnoredBy, b.Journal = host.GRUB, true }, "started, but rebooted"},
		{"so does a panic", func(b *boot) { b.IgnoredBy, b.Panic = host.GRUB, "no init" }, "no init"},
		{"a missing disk", func(b *boot) { b.Emergency, b.TimedOut = true, true }, "emergency mode"},
		{"errors in the journal", func(b *boot) { b.Errors = []message.Quote{"no disk"} }, "\n  | no disk"},
		{"no network", func(b *boot) { b.Journal, b.TimedOut = true, true }, "could not reach it"},
	})
	check(t, func() boot { return boot{TimedOut: true} }, func(b boot) string { return b.Reason(message.Of("login refused")).Whole() }, []situation[boot]{
		{"the deployer knows more than the timer", nil, "failed: login refused"},
		{"but less than the journal", func(b *boot) { b.Emergency = true }, "emergency mode"},
	})
	check(t, onOld, func(h host.Host) string { return strings.Join(Blame{}.Trouble(Since(onOld()), h), "; ") }, []situation[host.Host]{
		{"the old system works", nil, ""},
		{"a service fails on it", func(h *host.Host) { h.FailedUnits = app }, "app.service"},
		{"systemd hangs on it", func(h *host.Host) { h.UnitsUnread = "timed out" }, "could not be listed"},
	})
}

func TestServicesWithANewSecret(t *testing.T) {
	type renewed = Renewed
	healthy := func() renewed {
		return renewed{Wanted: "old", Baseline: Since(onOld()), After: onOld(), Restarted: []Restarted{{Name: "db.service", After: "active"}}}
	}
	judge := func(r renewed) string {
		d := Renewal(r)
		return fmt.Sprintln(d.Verdict, d.Units, d.Cause.Kind == cause.SecretsAmiss, d.Notes)
	}
	check(t, healthy, judge, []situation[renewed]{
		{"it works", nil, "switched [] false []"},
		{"it exits", func(r *renewed) { r.Restarted[0].After = "inactive" }, "degraded [db.service] false"},
		{"it crashes in a loop", func(r *renewed) { r.After.FailedUnits = []string{"db.service"} }, "degraded [db.service]"},
		{"it is ignored", func(r *renewed) { r.Restarted[0].After, r.Blame.Ignore = "failed", func(string) bool { return true } }, "switched [] false [does not run"},
		{"another one is ignored", func(r *renewed) { r.Restarted[0].After, r.Blame.Ignore = "failed", isApp }, "degraded [db.service]"},
		{"it still reloads", func(r *renewed) { r.Restarted[0].After = "reloading" }, "switched"},
		{"it hangs in its start", func(r *renewed) { r.Restarted[0].After = "activating" }, "degraded"},
		{"an ignored client fails", func(r *renewed) { r.After.FailedUnits, r.Blame.Ignore = app, isApp }, "switched"},
		{"its client fails", func(r *renewed) { r.After.FailedUnits = app }, "degraded [app.service]"},
		{"that had failed before", func(r *renewed) { r.Baseline.Failed, r.After.FailedUnits = app, app }, "switched"},
		{"because of an earlier secret", func(r *renewed) { r.Baseline.Failed, r.After.FailedUnits, r.Broken = app, app, app }, "degraded"},
		{"a typo in restart", func(r *renewed) { r.Absent = app }, "doesn't have them"},
		{"a stopped service", func(r *renewed) { r.Stopped = app }, "stay down"},
		{"the owner doesn't exist", func(r *renewed) { r.After.Secrets = []host.Secret{{Name: "key", State: host.SecretLate}} }, "degraded [] true"},
		{"the host reboots", func(r *renewed) { r.After.BootID = "next" }, "rebooted"},
		{"somebody switches it", func(r *renewed) { r.After.Running = "theirs" }, "superseded"},
		{"systemd hangs", func(r *renewed) { r.After.UnitsUnread = "timed out" }, "unknown"},
	})
}

func TestWhetherARolledBackHostIsHealthy(t *testing.T) {
	type returned = Returned
	healthy := func() returned {
		return returned{Old: "old", Baseline: Since(onOld()), After: onOld(), Seen: true, Switch: Switch{Ended: true, ExitCode: "exited", ExitStatus: "0"}}
	}
	tried := func(systems ...string) func(*returned) {
		return func(r *returned) { r.After.Unproven = &host.Activation{Systems: systems} }
	}
	check(t, healthy, func(r returned) string { return fmt.Sprint(r.Proves()) }, []situation[returned]{
		{"a clean rollback", tried("new", "old"), "true"},
		{"an empty note", tried(), "true"},
		{"the old system had failed itself", tried("old", "new", "old"), "false"},
		{"a service stays down", func(r *returned) { r.After.FailedUnits = app }, "false"},
		{"it was down before", func(r *returned) { r.Baseline.Failed, r.After.FailedUnits, r.Switch.ExitStatus = app, app, "4" }, "true"},
		{"a service is not started again", func(r *returned) { r.Damage.Stopped = app }, "false"},
		{"a user's session has failed", func(r *returned) { r.After.FailedUnits = []string{"session-3.scope"} }, "true"},
		{"a user has logged out", func(r *returned) { r.Damage.Stopped = []string{"user@1000.service"} }, "true"},
		{"the script fails", func(r *returned) { r.Switch.ExitStatus = "2" }, "false"},
		{"units were not started", func(r *returned) { r.After.Lists = []string{"start-list"} }, "false"},
		{"systemd hangs", func(r *returned) { r.After.UnitsUnread = "timed out" }, "false"},
	})
}

func TestWhatAnEarlierDeployHasLeft(t *testing.T) {
	timer := func(state string) func(*host.Host) {
		return func(h *host.Host) { h.Runs = []host.Run{{Name: "back", State: state, System: "older"}} }
	}
	check(t, onOld, func(h host.Host) string { return PendingReturn(h) + strings.Join(UnprovenNote(h), "") }, []situation[host.Host]{
		{"a stopped timer", timer("confirmed"), ""},
		{"a running timer", timer("waiting"), "back to older"},
		{"an untested secret", func(h *host.Host) { h.Secrets = []host.Secret{{Name: "key", State: host.SecretUnproven}} }, "stay on the host: key"},
	})
	check(t, onOld, func(h host.Host) string { return StartingPoint(h, "new") }, []situation[host.Host]{
		{"a test of another system", func(h *host.Host) { h.Running = "tested" }, "tested"},
		{"a failed activation after an unknown system", func(h *host.Host) { h.Running, h.Unproven = "new", failedSince("", "new") }, "old"},
		{"a test of this one", func(h *host.Host) { h.Running = "new" }, "old"},
		{"a failed activation", func(h *host.Host) {
			h.Running, h.Unproven = "bad", &host.Activation{Before: "tested", Systems: []string{"bad"}}
		}, "tested"},
	})
}

func TestStatesOfAHomeProfile(t *testing.T) {
	active := func() host.Profile {
		return host.Profile{Name: "home", Generation: 2, Package: "new", Running: "new", Starts: "new", Run: &host.ProfileRun{State: "ended", Status: "0", Package: "new", Generation: 2}}
	}
	check(t, active, func(p host.Profile) string { return CompareProfile(nodemap.ProfileHome, "new", p).String() }, []situation[host.Profile]{
		{"up to date", nil, ""},
		{"no such user", func(p *host.Profile) { p.Unread = "no user" }, "no user"},
		{"a new user", func(p *host.Profile) { p.Package = "" }, "not installed"},
		{"an older package", func(p *host.Profile) { p.Package = "old" }, "outdated"},
		{"a running activation", func(p *host.Profile) { p.Run.State = "running" }, "being activated"},
		{"a failed activation", func(p *host.Profile) { p.Run.Status = "1" }, "partly activated"},
		{"a failed activation that was rolled back", func(p *host.Profile) { p.Run.Status, p.Run.Back = "1", "0" }, ""},
		{"a reboot during the activation", func(p *host.Profile) { p.Run.State, p.Run.Status = "cut", "" }, "did not finish"},
		{"an edited script", func(p *host.Profile) { p.OtherScript = true }, "new activation script"},
		{"a failed step", func(p *host.Profile) { p.Run.Open = true }, "did not finish"},
		{"only the link was set", func(p *host.Profile) { p.Running = "old" }, "not the active one"},
	})
	linkedAsSystem, unread := []host.Profile{{Name: "home", Link: "/nix/var/nix/profiles/system"}}, []host.Profile{{Name: "home", Unread: "no user"}}
	obstacle := func(h host.Host) string {
		return textOf(ProfileObstacle(nodemap.Profile{Name: "home", Kind: nodemap.ProfileHome}, h))
	}
	check(t, onOld, obstacle, []situation[host.Host]{
		{"it has the system's link", func(h *host.Host) { h.Profiles = linkedAsSystem }, "would replace"},
		{"that link is free without NixOS", func(h *host.Host) { h.Profiles, h.NixOS = linkedAsSystem, false }, ""},
		{"root may yet create its user", func(h *host.Host) { h.Profiles, h.NoSystem = unread, true }, ""},
		{"the new system creates its user", func(h *host.Host) { h.Profiles = unread }, ""},
		{"nothing can create its user", func(h *host.Host) { h.Profiles, h.NoSystem, h.UID = unread, true, 1000 }, "no user"},
		{"a user's own home", func(h *host.Host) { h.Profiles, h.NoSystem, h.UID = []host.Profile{active()}, true, 1000 }, ""},
	})
}

func textOf(err error) string {
	if err == nil {
		return ""
	}
	return err.Error()
}
