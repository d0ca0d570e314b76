package verdict

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// These hosts have generations 1 to 4, with the systems /1 to /4. TestRandomHistories in package fleet plays whole histories.
func TestRollbackTarget(t *testing.T) {
	at := func(running, profile int) host.Snapshot {
		return host.Snapshot{BootID: "b", Running: fmt.Sprint("/", running), Booted: "/1", Profile: fmt.Sprint("/", profile), Generation: profile}
	}
	deployed := func(system int, before host.Snapshot) []host.Change {
		c := host.Change{Step: host.ChangeActivates, Generation: before.Generation, Deploy: fmt.Sprint(system), System: fmt.Sprint("/", system), Before: before}
		boot := c
		boot.Step, boot.Generation = host.ChangeSetsDefault, system
		return []host.Change{c, boot}
	}
	// The host booted /3, whose generation is gone, and runs /2. A trial boot of /4 makes /3 the default for a while.
	trial := host.Change{Step: host.ChangeTrial, Generation: 3, Deploy: "4", System: "/4", Before: at(2, 2)}
	fallback := host.Change{Step: host.ChangeSetsDefault, Generation: 3, Deploy: "4", System: "/3", Purpose: host.ForFallback, Before: at(2, 2)}
	passed := []host.Change{fallback, trial, deployed(4, at(2, 2))[1]}
	runs := func(system string, order host.LinkOrder) func(*host.Host) {
		return func(h *host.Host) { h.Running, h.LinkOrder = system, order }
	}
	for _, tt := range []struct {
		name   string
		change func(*host.Host)
		want   Destination
	}{
		{"no records", func(*host.Host) {}, Destination{"/3", 3, ByNumber}},
		{"the same system twice", func(h *host.Host) { h.Generations[2].System = "/4" }, Destination{"/2", 2, ByNumber}},
		{"another tool has rolled back", func(h *host.Host) { h.Running, h.Profile, h.Generation = "/2", "/2", 2 }, Destination{"/1", 1, ByNumber}},
		{"we deployed after another tool's rollback", func(h *host.Host) { h.Changes = deployed(4, at(2, 2)) }, Destination{"/2", 2, RanBefore}},
		{"what ran before is deleted", func(h *host.Host) {
			h.Changes, h.Generations = append(deployed(3, at(2, 2)), deployed(4, at(3, 3))...), append(h.Generations[:2], h.Generations[3])
		}, Destination{"/2", 2, RanEarlier}},
		{"a passed trial with an old fallback", func(h *host.Host) { h.Changes, h.BootID, h.Booted = passed, "c", "/4" }, Destination{"/2", 2, RanBefore}},
		{"a trial that was cut off", func(h *host.Host) {
			h.Changes, h.BootID, h.Booted, h.Profile, h.Generation = passed[:2], "c", "/4", "/3", 3
			h.Generations, h.LinkOrder.SinceBoot = h.Generations[:3], true
		}, Destination{"/2", 2, RanBefore}},
		{"nixos-rebuild test", runs("/new", host.LinkOrder{}), Destination{"/4", 4, RanBefore}},
		{"nixos-rebuild boot, twice", runs("/2", host.LinkOrder{Staged: true}), Destination{"/2", 2, KeepsRunning}},
		{"nixos-rebuild boot, and the running generation is deleted", func(h *host.Host) {
			h.Running, h.Booted, h.LinkOrder = "/gone", "/gone", host.LinkOrder{Staged: true, SinceBoot: true}
		}, Destination{"/gone", 0, KeepsRunning}},
		{"nixos-rebuild boot --rollback", func(h *host.Host) {
			h.Profile, h.Generation, h.LinkOrder.Staged = "/3", 3, true
		}, Destination{"/3", 3, RanBefore}},
		{"the boot menu", runs("/1", host.LinkOrder{SinceBoot: true}), Destination{"/1", 1, KeepsRunning}},
		{"the target of a rollback didn't boot, and the menu started the system that it left", func(h *host.Host) {
			back := deployed(3, at(4, 4))[1]
			back.Purpose = host.ForRollback
			h.Changes, h.Profile, h.Generation = []host.Change{back}, "/3", 3
			h.BootID, h.Booted, h.LinkOrder.SinceBoot = "c", "/4", true
		}, Destination{"/2", 2, ByNumber}},
		{"an older system runs, and nobody knows why", runs("/2", host.LinkOrder{}), Destination{}},
		{"an older system was activated by hand after our deploy", func(h *host.Host) { h.Changes, h.Running = deployed(4, at(3, 3)), "/3" }, Destination{}},
		{"an older system was switched to by hand", func(h *host.Host) {
			h.Changes, h.Running, h.Loader, h.BootEntry = deployed(4, at(3, 3)), "/3", "grub", "/3"
		}, Destination{"/3", 3, KeepsRunning}},
		{"an earlier release's rollback has failed", func(h *host.Host) {
			h.Running, h.Origins = "/3", []host.Origin{{System: "/3", RolledBack: &host.Stamp{Left: []string{"/4"}}}}
		}, Destination{"/3", 3, Finishes}},
		{"an activation has stopped early", func(h *host.Host) {
			h.Unproven = &host.Activation{Before: "/4", Systems: []string{"/new"}}
		}, Destination{"/4", 4, Repairs}},
		{"the activation of a rollback has stopped early", func(h *host.Host) {
			h.Changes = []host.Change{{Step: host.ChangeActivates, System: "/3", Purpose: host.ForRollback, Before: at(4, 4)}}
			h.Unproven = &host.Activation{Before: "/4", Systems: []string{"/3"}}
		}, Destination{"/3", 3, Finishes}},
		{"only secrets have changed", func(h *host.Host) { h.OldSecrets = "/4" }, Destination{"/4", 4, Repairs}},
		{"a specialisation has failed", func(h *host.Host) {
			h.Running, h.Specialisations = "/gui", []host.Specialisation{{Name: "gui", System: "/gui", Base: "/4"}}
			h.Unproven = &host.Activation{Before: "/4", Systems: []string{"/gui"}}
		}, Destination{"/4", 4, Repairs}},
		{"a unit of a specialisation has failed", func(h *host.Host) {
			runsGUI(h, "/4")
			h.Unproven, h.FailedUnits = failedSince("/4", h.Running), app
		}, Destination{"/4", 4, Repairs}},
		{"the base has failed in the boot before its specialisation", func(h *host.Host) {
			runsGUI(h, "/4")
			h.Running, h.Booted, h.LinkOrder.SinceBoot = "/4", "/4", true
			h.Unproven = failedSince("/4-gui", "/4")
		}, Destination{"/3", 3, ByNumber}},
		{"an activation by hand after the loader has failed", func(h *host.Host) {
			h.Running, h.Loader, h.BootEntry, h.UnmadeEntry = "/3", host.GRUB, "/3", "/4"
		}, Destination{}},
		{"nixos-rebuild boot, while the running system has two generations", func(h *host.Host) {
			h.Generations[2].System, h.Running, h.LinkOrder.Staged = "/1", "/1", true
		}, Destination{"/1", 3, KeepsRunning}},
		{"an activation by hand looks older than the boot", runs("/2", host.LinkOrder{SinceBoot: true}), Destination{}},
		{"a system that failed a check after its reboot was replaced", func(h *host.Host) {
			staged := deployed(3, at(2, 2))[1]
			failure, rebooted := staged, at(3, 3)
			failure.Step, failure.Purpose = host.ChangeActivates, host.ForFailure
			rebooted.BootID, rebooted.Booted = "c", "/3"
			h.Changes, h.BootID = append([]host.Change{staged, failure}, deployed(4, rebooted)...), "c"
		}, Destination{"/2", 2, RanBefore}},
		{"a system that booted with failed units was replaced", func(h *host.Host) {
			broken := at(3, 3)
			broken.Broken = true
			h.Changes = append(deployed(3, at(2, 2)), deployed(4, broken)...)
		}, Destination{"/2", 2, RanBefore}},
	} {
		h := host.New()
		h.BootID, h.Generation, h.Running, h.Booted, h.Profile = "b", 4, "/4", "/1", "/4"
		for n := 1; n <= 4; n++ {
			h.Generations = append(h.Generations, host.Generation{Number: n, System: fmt.Sprint("/", n)})
		}
		tt.change(&h)
		if got := SystemHistory(h).Rollback; got != tt.want {
			t.Errorf("%s: %+v, want %+v", tt.name, got, tt.want)
		}
	}
}

func TestRollbackOfAProfile(t *testing.T) {
	generations := []host.Generation{{Number: 1, System: "/a"}, {Number: 3, System: "/b"}, {Number: 4, System: "/b"}, {Number: 5, System: "/c"}}
	history := ProfileHistory(host.Profile{Generation: 4, Package: "/b", Generations: generations})
	for asked, want := range map[int]int{0: 1, 2: 0, 3: 3, 5: 5} {
		if got := history.To(asked).Generation; got != want {
			t.Errorf("asked for %d: got %d, want %d", asked, got, want)
		}
	}

	// An old home-manager makes a new generation when it activates an earlier one.
	back := host.Change{Step: host.ChangeSetsDefault, Generation: 6, System: "/b", Purpose: host.ForRollback, Before: host.Snapshot{Running: "/c", Profile: "/c", Generation: 5}}
	again := host.Profile{Generation: 6, Package: "/b", Generations: append(generations, host.Generation{Number: 6, System: "/b"}), Changes: []host.Change{back}}
	if got := ProfileHistory(again).Rollback.System; got != "/a" {
		t.Errorf("a second rollback goes to %q", got)
	}
}

func TestWhenTheRunningSystemCountsAsBroken(t *testing.T) {
	degraded := func() host.Host { return play(t, "fail b").Host }
	check(t, degraded, func(h host.Host) string { return fmt.Sprint(SystemSnapshot(h).Broken) }, []situation[host.Host]{
		{"a unit has failed with it", nil, "true"},
		{"that had failed before", func(h *host.Host) { h.Unproven.FailedBefore = app }, "false"},
		{"only a user's session has", failed("session-3.scope"), "false"},
		{"a later activation may be to blame", func(h *host.Host) { h.Unproven.Systems = []string{"b", "c"} }, "false"},
		{"the note is torn", func(h *host.Host) { h.Unproven.Systems = nil }, "false"},
	})
}

func TestTracesOfAnEarlierReleasesRollback(t *testing.T) {
	unfinished := func() host.Host {
		h := play(t, "nixos-rebuild switch b, nixos-rebuild test a").Host
		h.Origins = []host.Origin{{System: "a", RolledBack: &host.Stamp{Left: []string{"b"}}}}
		return h
	}
	check(t, unfinished, func(h host.Host) string { return string(SystemHistory(h).Fates["b"]) }, []situation[host.Host]{
		{"it has left the default", nil, "rolled-back"},
		{"it has left another system", func(h *host.Host) { h.Origins[0].RolledBack.Left = []string{"c"} }, ""},
		{"it went to another system", func(h *host.Host) { h.Origins[0].System = "c" }, ""},
		{"it was a deploy", func(h *host.Host) { h.Origins[0].RolledBack = nil }, ""},
		{"the default has been set again since", func(h *host.Host) { h.LinkOrder.Staged = true }, "never-ran"},
	})
}

func TestRollbackOfAFailedProfile(t *testing.T) {
	for _, tt := range []struct {
		tried string
		want  Destination
		fate  Fate
	}{
		{"/b", Destination{"/a", 1, ByNumber}, FateFailed},
		{"/c", Destination{"/b", 2, Repairs}, ""},
	} {
		history := ProfileHistory(host.Profile{
			Generation: 2, Package: "/b", Generations: []host.Generation{{Number: 1, System: "/a"}, {Number: 2, System: "/b"}},
			Run: &host.ProfileRun{State: "ended", Status: "1", Generation: 2, Package: tt.tried},
		})
		if history.Rollback != tt.want || history.Fates["/b"] != tt.fate {
			t.Errorf("%+v: got %+v and %v", tt, history.Rollback, history.Fates)
		}
	}
}
