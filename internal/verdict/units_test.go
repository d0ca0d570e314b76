package verdict

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/google/go-cmp/cmp"
)

// service is one that multi-user.target wants and that does not run.
func service(name string, change ...func(*host.Unit)) host.Unit {
	u := host.Unit{Name: name, Load: "loaded", Active: "inactive", WantedBy: []string{"multi-user.target"}}
	for _, c := range change {
		c(&u)
	}
	return u
}

func runs(u *host.Unit) { u.Active = "active" }

func TestCompare(t *testing.T) {
	old := service("old.service")
	for _, tt := range []struct {
		name          string
		before, after host.Units
		want          Damage
	}{
		{name: "nothing"},
		{name: "ran before", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service")}, want: Damage{Stopped: []string{"a.service"}}},
		{name: "was on its way before", before: host.Units{service("a.service", func(u *host.Unit) { u.Active = "activating" })}, after: host.Units{service("a.service")}, want: Damage{Stopped: []string{"a.service"}}},
		{name: "is new", after: host.Units{service("a.service")}, want: Damage{Unstarted: []string{"a.service"}}},
		{name: "had done its work before", before: host.Units{service("a.service", func(u *host.Unit) { u.Done = true })}, after: host.Units{service("a.service")}, want: Damage{Unstarted: []string{"a.service"}}},
		{name: "has a bad definition", after: host.Units{service("a.service", func(u *host.Unit) { u.Load = "bad-setting" })}, want: Damage{Unstarted: []string{"a.service"}}},
		{name: "was down before", before: host.Units{old}, after: host.Units{old}, want: Damage{Before: []string{"old.service"}}},
		{name: "was down before, and now runs", before: host.Units{old}},
		{name: "is wanted by what runs now", before: host.Units{{Name: "graphical.target", Active: "inactive"}, service("x.service", func(u *host.Unit) { u.WantedBy = []string{"graphical.target"} })},
			after: host.Units{service("x.service", func(u *host.Unit) { u.WantedBy = []string{"graphical.target"} })}, want: Damage{Unstarted: []string{"x.service"}}},

		{name: "is new, and the boot's target is down", after: host.Units{{Name: bootTarget, Active: "inactive"}, service("a.service")}, want: Damage{Unstarted: []string{"a.service"}}},
		{name: "the boot goes on", after: host.Units{{Name: bootTarget, Active: "inactive", Queued: true}}, want: Damage{Booting: []string{bootTarget}}},

		{name: "failed", after: host.Units{service("a.service", func(u *host.Unit) { u.Active = "failed" })}},
		{name: "is on its way", after: host.Units{service("a.service", func(u *host.Unit) { u.Queued = true })}},
		{name: "is started when needed", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service", func(u *host.Unit) { u.Triggered = true })}},
		{name: "has a condition", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service", func(u *host.Unit) { u.Skipped = true })}},
		{name: "has done its work", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service", func(u *host.Unit) { u.Done = true })}},
		{name: "is masked now", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service", func(u *host.Unit) { u.Load = "masked" })}},
		{name: "is removed", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service", func(u *host.Unit) { u.Load = "not-found" })}},
		{name: "is wanted by nothing", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service", func(u *host.Unit) { u.WantedBy = nil })}},
		{name: "is wanted by what does not run", after: host.Units{{Name: "graphical.target", Active: "inactive"}, service("a.service", func(u *host.Unit) { u.WantedBy = []string{"graphical.target"} })}},
		{name: "is wanted by a service alone", after: host.Units{service("a.target", func(u *host.Unit) { u.WantedBy = []string{"b.service"} })}},
		{name: "is wanted by a service alone, and ran before", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service", func(u *host.Unit) { u.WantedBy = []string{"b.service"} })}, want: Damage{Stopped: []string{"a.service"}}},
		{name: "is a trial boot's timer", before: host.Units{service("deploy-ssh-trial.timer", runs)}, after: host.Units{service("deploy-ssh-trial.timer")}},
		{name: "is wanted by a device", after: host.Units{service("a.service", func(u *host.Unit) { u.WantedBy = []string{"dev-ttyS0.device"} })}},

		{name: "a daemon ended by itself", before: host.Units{service("a.service", runs, func(u *host.Unit) { u.Busy, u.Run = true, "1" })}, after: host.Units{service("a.service", func(u *host.Unit) { u.Done, u.Run = true, "2" })}, want: Damage{Ended: []string{"a.service"}}},
		{name: "a job came to its end", before: host.Units{service("a.service", runs, func(u *host.Unit) { u.Busy, u.Run = true, "1" })}, after: host.Units{service("a.service", func(u *host.Unit) { u.Done, u.Run = true, "1" })}},

		{name: "did not reload", before: host.Units{service("a.service", runs)}, after: host.Units{service("a.service", runs, func(u *host.Unit) { u.ReloadFailed = true })}, want: Damage{Unreloaded: []string{"a.service"}}},
		{name: "did not reload before either", before: host.Units{service("a.service", runs, func(u *host.Unit) { u.ReloadFailed = true })}, after: host.Units{service("a.service", runs, func(u *host.Unit) { u.ReloadFailed = true })}, want: Damage{Before: []string{"a.service"}}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, Compare(tt.before, tt.after)); diff != "" {
				t.Errorf("Compare (-want +got):\n%s", diff)
			}
		})
	}
}

// An exit code says little about the units: what runs counts.
func TestActivationComparesUnits(t *testing.T) {
	four := func(words Messages) Switch { return ended("4", words) }
	old := Messages{FailedUnits: []string{"flaky.service"}}
	flaky := failed("flaky.service")
	for _, tt := range []struct {
		name   string
		s      Switch
		damage Damage
		after  func(*host.Host)
		ignore func(string) bool
		want   Verdict
		reason string
		note   string
	}{
		{name: "an old failure alone", s: four(old), want: Switched, note: "still failing, as before this deploy: flaky.service"},
		{name: "a unit that needs it is down", s: four(old), damage: Damage{Stopped: []string{"app.service"}}, want: Degraded, reason: "was running, but went down: app.service"},
		{name: "a unit never started", s: four(old), damage: Damage{Unstarted: []string{"app.service"}}, want: Degraded, reason: "did not start: app.service"},
		{name: "a reload fails", s: four(Messages{FailedUnits: []string{"flaky.service"}, RefusedJobs: []string{"Failed to reload app.service"}}), damage: Damage{Unreloaded: []string{"app.service"}}, want: Degraded, reason: "could not be reloaded: app.service"},
		{name: "that of the firewall", s: ended("0"), damage: Damage{Unreloaded: []string{"firewall.service"}}, want: Degraded, reason: "may have left the host without a firewall"},
		{name: "down, and exit code 0", s: ended("0"), damage: Damage{Stopped: []string{"app.service"}}, want: Degraded, reason: "app.service"},
		{name: "a socket is deaf", s: ended("0"), damage: Damage{Deaf: []string{"a.socket"}}, want: Degraded, reason: "does not listen on its new addresses until it and its service are restarted: a.socket"},
		{name: "a daemon ended", s: ended("0"), damage: Damage{Ended: []string{"a.service"}}, want: Degraded, reason: "exited after its restart: a.service"},
		{name: "down as before", s: four(old), damage: Damage{Before: []string{"app.service"}}, want: Switched, note: "still down, as before this deploy: app.service"},
		{name: "down, ignored", s: four(old), damage: Damage{Stopped: []string{"app.service"}}, ignore: func(u string) bool { return u == "app.service" }, want: Switched},
		{name: "daemon-reload refused", s: func() Switch { s := ended("3"); s.Unloaded = true; return s }(), want: Partial, reason: "has not loaded"},
		{name: "daemon-reload refused, an old failure", s: func() Switch { s := four(old); s.Unloaded = true; return s }(), want: Partial, reason: "has not loaded"},
		{name: "daemon-reload refused, exit code 0", s: func() Switch { s := ended("0"); s.Unloaded = true; return s }(), want: Partial, reason: "has not loaded"},

		{name: "a user's systemd failed", s: ended("0"), after: failed("flaky.service", "user@1000.service"), want: Switched, note: "user@1000.service"},
		{name: "a user's systemd failed during the switch", s: four(Messages{FailedUnits: []string{"user@1000.service"}}), after: failed("user@1000.service", "session-3.scope"), want: Switched, note: "session-3.scope"},
		{name: "nothing to activate for a user", s: four(Messages{NoManager: []string{"alice"}}), want: Switched, note: "alice"},
		{name: "a lingering user was removed", s: four(Messages{RemovedUsers: []string{"alice"}}), want: Switched},
		{name: "a user's activation failed", s: four(Messages{NoManager: []string{"alice"}, UserActivation: []string{"bob"}}), want: Degraded, reason: "user activation failed for bob"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			after := aHost(wanted, flaky)
			if tt.after != nil {
				after = aHost(wanted, tt.after)
			}
			got := Activation(Activated{Wanted: wanted, Before: oldSystem, Baseline: Since(aHost(oldSystem, flaky)), Switch: tt.s, After: after, Seen: true, Damage: tt.damage, Blame: Blame{Ignore: tt.ignore}})
			if got.Verdict != tt.want || !strings.Contains(got.Reason.Whole(), tt.reason) || !strings.Contains(strings.Join(got.Notes, "\n"), tt.note) {
				t.Errorf("Activation = %+v, want %s with %q and a note with %q", got, tt.want, tt.reason, tt.note)
			}
			if strings.Count(got.Reason.Whole(), "app.service") > 1 {
				t.Errorf("the reason names a unit twice: %s", got.Reason.Whole())
			}
		})
	}
}

func TestBelongsToUser(t *testing.T) {
	for unit, want := range map[string]bool{
		"user@1000.service": true, "user-runtime-dir@1000.service": true, "session-12.scope": true, "session-c1.scope": true, "user-1000.slice": true,
		"run-user-1000.mount": true, "run-user-1000-doc.mount": true, "systemd-coredump@3-1234-0.service": true,
		"user@.service.d": false, "users.service": false, "user-setup.service": false, "sshd.service": false, "session.service": false, "nginx.service": false, "user.slice": false, "my-user@1.service": false,
	} {
		if got := belongsToUser(unit); got != want {
			t.Errorf("belongsToUser(%q) = %v", unit, got)
		}
	}
}

func TestReboot(t *testing.T) {
	flaky := failed("flaky.service")
	for _, tt := range []struct {
		name   string
		after  host.Host
		damage Damage
		want   Verdict
		reason string
	}{
		{name: "done", after: aHost(wanted, flaky), want: Switched},
		{name: "into another system", after: aHost(oldSystem), want: Rebooted, reason: oldSystem},
		{name: "a unit fails", after: aHost(wanted, failed("flaky.service", "new.service")), want: Degraded, reason: "failed units: new.service"},
		{name: "a user's own fails", after: aHost(wanted, failed("user@1000.service")), want: Switched},
		{name: "a unit never started", after: aHost(wanted, flaky), damage: Damage{Unstarted: []string{"app.service"}}, want: Degraded, reason: "did not start: app.service"},
		{name: "units can't be listed", after: aHost(wanted, func(h *host.Host) { h.UnitsUnread = "no answer" }), want: Unknown, reason: "no answer"},
	} {
		got := Reboot(Activated{Wanted: wanted, Baseline: Since(aHost(oldSystem, flaky)), After: tt.after, Damage: tt.damage})
		if got.Verdict != tt.want || !strings.Contains(got.Reason.Whole(), tt.reason) {
			t.Errorf("%s: Reboot = %+v, want %s with %q", tt.name, got, tt.want, tt.reason)
		}
	}
}

func TestWhatCountsAgainstABoot(t *testing.T) {
	queued := func(u *host.Unit) { u.Queued = true }
	timed := func(u *host.Unit) { u.WantedBy = nil }
	old, app := service("old.service"), service("app.service")
	stuck := host.Units{service("app.service", queued), service("multi-user.target", queued, timed)}
	failed := &host.Host{Compared: true, Units: host.Units{service("old.service", func(u *host.Unit) { u.Before = &old }), app}}
	for _, tt := range []struct {
		name          string
		before, after host.Units
		// changes are those of a deploy that has failed before the reboot.
		changes *host.Host
		want    string
	}{
		{name: "down before", before: host.Units{old}, after: host.Units{old, app}, want: "did not start: app.service"},
		{name: "down since a failed switch", before: failed.Units, after: failed.Units, changes: failed, want: "did not start: app.service"},
		{name: "nobody knows since when", before: host.Units{old}, after: host.Units{old}, changes: &host.Host{}, want: "did not start: old.service"},
		{name: "stuck", after: stuck, want: Unbooted + "app.service, multi-user.target"},
		{name: "stuck before", before: stuck, after: stuck},
		{name: "stuck since a failed boot", before: stuck, after: stuck, changes: &host.Host{Compared: true, AcrossBoot: true, Units: stuck}, want: Unbooted + "app.service, multi-user.target"},
		{name: "a service that has begun to start", after: host.Units{service("app.service", queued, func(u *host.Unit) { u.Active = "activating" })}},
		{name: "a mount that waits for an optional disk", after: host.Units{service("media.mount", queued)}},
		{name: "a timer's job", after: host.Units{service("backup.service", queued, timed)}},
	} {
		h, changes := host.Host{Units: tt.before}, host.Host{}
		if tt.changes != nil {
			h.Unproven, changes = &host.Activation{}, *tt.changes
		}
		if got := strings.Join(CompareBoot(BeforeReboot(h, changes, Notes{Activation: h.Unproven}).Down, tt.after).Reasons(), "; "); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.name, got, tt.want)
		}
	}
}

func TestAServiceIsMissedOnlyIfItsTargetRuns(t *testing.T) {
	down := service("app.service", func(u *host.Unit) { u.WantedBy = []string{"shop.target"} })
	target := func() host.Unit { return host.Unit{Name: "shop.target", Active: "inactive"} }
	check(t, target, func(u host.Unit) string { return strings.Join(Compare(nil, host.Units{u, down}).Unstarted, "") }, []situation[host.Unit]{
		{"it runs", runs, "app.service"},
		{"it is about to", func(u *host.Unit) { u.Queued = true }, "app.service"},
		{"it is stopping", func(u *host.Unit) { u.Active = "deactivating" }, ""},
		{"it has failed", func(u *host.Unit) { u.Active = "failed" }, ""},
	})
}

func TestADaemonThatExitsAfterItsRestart(t *testing.T) {
	type unit struct{ was, is host.Unit }
	exited := func() unit {
		return unit{host.Unit{Name: "app", Active: "active", Busy: true, Run: "1"}, host.Unit{Name: "app", Active: "inactive", Done: true, Run: "2"}}
	}
	check(t, exited, func(u unit) string { return strings.Join(Compare(host.Units{u.was}, host.Units{u.is}).Ended, "") }, []situation[unit]{
		{"it is gone", nil, "app"},
		{"it had no process before", func(u *unit) { u.was.Busy = false }, ""},
		{"its socket will start it", func(u *unit) { u.is.Triggered = true }, ""},
		{"it was told to stop", func(u *unit) { u.is.Done = false }, ""},
		{"it is starting again", func(u *unit) { u.is.Active = "activating" }, ""},
		{"it counts as failed", func(u *unit) { u.is.Active = "failed" }, ""},
	})
}

func TestLastingDamage(t *testing.T) {
	damaged := func() host.Host {
		return host.Host{Unproven: failedSince("old", "new"), Compared: true, Units: host.Units{service("db.service"), service("app.service")}}
	}
	judge := func(h host.Host) string {
		d := Assess(h, isApp).Damage
		return fmt.Sprint(d.Reasons(), d.Units(), d.Deaf)
	}
	const none = "[] [] []"
	check(t, damaged, judge, []situation[host.Host]{
		{"a failed deploy has left it down", nil, "[did not start: db.service] [db.service] []"},
		{"a socket doesn't listen", func(h *host.Host) { h.Units = append(h.Units, host.Unit{Name: "db.socket", Deaf: true}) }, "[db.service db.socket] [db.socket]"},
		{"no deploy has failed", func(h *host.Host) { h.Unproven = nil }, none},
		{"its earlier state is unknown", func(h *host.Host) { h.Compared = false }, none},
		{"it is about to start", func(h *host.Host) { h.Units[0].Queued = true }, none},
	})
}

func TestAFailedDeploysUnitsAreNoExcuseAfterAReboot(t *testing.T) {
	h := aHost(wanted, failed("app.service", "db.service"))
	h.Unproven = &host.Activation{Before: oldSystem, Systems: []string{wanted}, FailedBefore: app}
	if got := BeforeReboot(h, host.Host{}, Notes{Activation: UnprovenActivation(h)}).Failed; !slices.Equal(got, app) {
		t.Errorf("the old failures are %q, want %q", got, app)
	}
}
