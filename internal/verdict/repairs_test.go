package verdict

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestAStartThatSucceedsLater(t *testing.T) {
	refused := func(line string) func(*Activated) {
		return func(a *Activated) { a.Switch.Messages = Messages{RefusedJobs: []string{line}} }
	}
	retried := func() Activated {
		a := goodActivation()
		a.Switch = ended("4", Messages{FailedUnits: app})
		a.After.Units = host.Units{{Name: "app.service", Started: true}}
		return a
	}
	const noted = "switched:  [failed at first, but a later start succeeded: app.service]"
	check(t, retried, func(a Activated) string { return describe(Activation(a)) }, []situation[Activated]{
		{"the switch has seen it fail", nil, noted},
		{"it could not start it", refused("Failed to start app.service"), noted},
		{"or restart it", refused("Failed to restart app.service"), noted},
		{"a reload has failed", refused("Failed to reload app.service"), "degraded: Failed to reload"},
		{"another one has not started", refused("Failed to start db.service"), "degraded: Failed to start db.service"},
		{"no start has followed", func(a *Activated) { a.After.Units = nil }, "degraded: failed during the switch"},
		{"a condition has skipped that", func(a *Activated) { a.After.Units[0].Skipped = true }, "degraded:"},
		{"it has not stayed up", func(a *Activated) { a.After.FailedUnits = app }, "degraded: failed units: app.service []"},
	})
}

func TestUnitsThatWorkAgain(t *testing.T) {
	started := func() host.Host { return host.Host{Units: host.Units{{Name: "app.service", Started: true}}} }
	check(t, started, func(h host.Host) string { return WorkAgain(aHost(oldSystem, failed("app.service")), h) }, []situation[host.Host]{
		{"it has started", nil, "working again: app.service"},
		{"the switch has only reset or removed it", func(h *host.Host) { h.Units = nil }, ""},
		{"it crashes again", failed("app.service"), ""},
	})
}

func TestAFailedWaitForTheNetwork(t *testing.T) {
	timesOut := func() Activated {
		a := goodActivation()
		a.Switch = ended("4", Messages{FailedUnits: app, RefusedJobs: []string{"Failed to start app.service"}})
		a.Blame.LastGood = "old"
		a.After.FailedUnits = app
		a.After.Units = host.Units{{Name: "app.service", Active: "failed", SameNetworkIn: []string{"new", "old"}}}
		return a
	}
	check(t, timesOut, func(a Activated) string { return describe(Activation(a)) }, []situation[Activated]{
		{"the network is as it was", nil, "switched:"},
		{"its settings have changed", func(a *Activated) { a.After.Units[0].SameNetworkIn = []string{"new"} }, "degraded:"},
		{"another unit fails too", func(a *Activated) { a.After.FailedUnits = []string{"app.service", "db.service"} }, "degraded: failed units: db.service"},
	})
}

func TestAnSSHDThatCannotStart(t *testing.T) {
	sshd := func(s host.SSHD) func(*Activated) { return func(a *Activated) { a.After.SSHD = s } }
	check(t, goodActivation, func(a Activated) string { return describe(Activation(a)) }, []situation[Activated]{
		{"the activation has broken it", sshd(host.SSHD{Broken: "too open", Fault: "too open"}), "activation-failed: sshd could not start"},
		{"the host has repaired it", sshd(host.SSHD{Broken: "too open", Restored: []string{"/key"}}), "mode of /key\nsshd can start for now"},
		{"it was broken before", sshd(host.SSHD{Fault: "too open"}), "switched:  [sshd still can't start"},
		{"which doesn't explain exit code 4", func(a *Activated) { a.Switch, a.After.SSHD.Fault = ended("4"), "too open" }, "degraded:"},
	})
}

func TestOpenWatch(t *testing.T) {
	failedLate := func() []host.Change {
		return []host.Change{
			{Step: host.ChangeActivates, System: "a", Watch: &host.WatchRecord{State: host.WatchUnfinished}},
			{Step: host.ChangeKeeps, System: "a", Purpose: host.ForWatch, Watch: &host.WatchRecord{State: host.WatchFailed}},
		}
	}
	then := func(c host.Change) func(*[]host.Change) { return func(all *[]host.Change) { *all = append(*all, c) } }
	state := func(changes []host.Change) string {
		if watch := OpenWatch(changes, "a"); watch != nil {
			return string(watch.State)
		}
		return "none"
	}
	check(t, failedLate, state, []situation[[]host.Change]{
		{"it has failed", nil, "failed"},
		{"it has not ended", func(all *[]host.Change) { *all = (*all)[:1] }, "unfinished"},
		{"another system was tried", then(host.Change{Step: host.ChangeActivates, System: "b", Before: host.Snapshot{Running: "a"}}), "failed"},
		{"a rollback has stayed", then(host.Change{Step: host.ChangeKeeps, System: "a"}), "failed"},
		{"a later watch has passed", then(host.Change{Step: host.ChangeKeeps, System: "a", Watch: &host.WatchRecord{State: host.WatchPassed}}), "none"},
		{"the system has come back", then(host.Change{Step: host.ChangeActivates, System: "a"}), "none"},
	})
}
