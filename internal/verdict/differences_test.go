package verdict

import (
	"fmt"
	"slices"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestDifferences(t *testing.T) {
	asWanted := func(change ...func(*host.Host)) host.Host {
		h := systems("/new", "/new", "grub", "/new")
		h.Valid = true
		for _, c := range change {
			c(&h)
		}
		return h
	}
	run := func(name, state string) func(*host.Host) {
		return func(h *host.Host) { h.Runs = []host.Run{{Name: name, State: state, System: "/new"}} }
	}
	unproven := func(before string, systems ...string) func(*host.Host) {
		return func(h *host.Host) { h.Unproven = &host.Activation{Before: before, Systems: systems} }
	}
	for _, tt := range []struct {
		name  string
		host  host.Host
		all   string
		drift int
	}{
		{"up to date", asWanted(), "[]", 0},
		{"a container", asWanted(func(h *host.Host) { h.Loader, h.BootEntry, h.Container = "", "", "lxc" }), "[]", 0},
		{"another system", asWanted(func(h *host.Host) { h.Running = "/old" }), "[runs another system]", 1},
		{"no system", asWanted(func(h *host.Host) { h.Running = "" }), "[has no /run/current-system]", 1},
		{"a switch left work", asWanted(leftLists("start-list", "reload-list")), "[a switch was not finished (start-list, reload-list)]", 1},
		{"a switch goes on", asWanted(func(h *host.Host) { h.LockHolder = "pid 1" }), "[a switch is under way]", 1},
		{"a deploy goes on", asWanted(run("test", "running")), "[a switch is under way]", 1},
		{"a deploy waits for a login", asWanted(run("back", "waiting")), "[a switch is under way]", 1},
		{"a deploy has ended", asWanted(run("test", "ended")), "[]", 0},
		{"open steps", asWanted(func(h *host.Host) { h.OpenSteps = []host.OpenStep{{Name: "drain"}, {Name: "dump"}} }), "[an earlier deploy left steps unfinished (drain, dump)]", 1},
		{"secrets", asWanted(func(h *host.Host) {
			h.Secrets, h.SecretsOpen = []host.Secret{{Name: "a", State: host.SecretSame}, {Name: "b", State: host.SecretLate}, {Name: "c", State: host.SecretExtra}}, true
		}), "[its secrets are out of date (late: b; extra: c) a deploy failed after placing secrets, so units may still use the old ones]", 2},
		{"another profile", asWanted(func(h *host.Host) { h.Profile = "/old" }), "[boots another system]", 1},
		{"another boot entry", asWanted(func(h *host.Host) { h.BootEntry = "/old" }), "[boots another system]", 1},
		{"an unreadable entry", asWanted(func(h *host.Host) { h.Loader, h.BootEntry = "", "" }), "[the boot entry can't be read]", 0},
		{"the loader failed", asWanted(func(h *host.Host) { h.UnmadeEntry = "/new" }), "[the last boot loader update failed]", 1},
		{"the loader runs", asWanted(func(h *host.Host) { h.UnmadeEntry = "/new" }, run("boot", "running")), "[a switch is under way]", 1},
		{"collected since", asWanted(func(h *host.Host) { h.Valid = false }), "[the host's store does not have the whole system]", 0},
		{"an activation that failed", asWanted(unproven("/old", "/new")), "[the last deploy has not succeeded]", 1},
		{"one whose note is torn", asWanted(unproven("/new")), "[the last deploy has not succeeded]", 1},
		{"one that failed before a switch whose entry can't be read", asWanted(unproven("/old", "/x"), func(h *host.Host) { h.Loader = "" }),
			"[the last deploy has not succeeded (/x) the boot entry can't be read]", 1},
		{"the second one that failed", asWanted(unproven("/old", "/x", "/new")), "[the last deploy has not succeeded]", 1},
		{"the first one of two", asWanted(unproven("/old", "/new", "/x")), "[the last deploy has not succeeded (/x)]", 1},
		{"another one that failed", asWanted(unproven("/new", "/x")), "[the last deploy has not succeeded (/x)]", 1},
		{"one that failed before somebody else's switch", asWanted(unproven("/old", "/x")), "[]", 0},
		{"one that failed before a switch that doesn't boot", asWanted(unproven("/old", "/x"), func(h *host.Host) { h.BootEntry = "/old" }),
			"[the last deploy has not succeeded (/x) boots another system]", 2},
	} {
		got := Differences("/new", "/new", tt.host)
		if fmt.Sprint(got) != tt.all || len(Drift(got)) != tt.drift {
			t.Errorf("%s: %v, of which %d are drift; want %s and %d", tt.name, got, len(Drift(got)), tt.all, tt.drift)
		}
		// What needs an action is what a deploy works on: no difference is left alone.
		if some := slices.ContainsFunc([]Action{ActCopy, ActActivate, ActSteps, ActSecrets, ActBootEntry}, func(a Action) bool { return Need(a, got) }); some != (len(got) > 0) {
			t.Errorf("%s: %v, and a deploy does something: %v", tt.name, got, some)
		}
	}
}

func TestEachDifferenceNeedsOneAction(t *testing.T) {
	remedies := map[Action][]Kind{
		ActCopy:      {Incomplete},
		ActSecrets:   {SecretsDiffer, SecretsOpen},
		ActActivate:  {RunsNone, RunsAnother, SwitchUnfinished, ActivationUnproven, BootActivationFailed, SecretsUndecrypted, SwitchUnderWay, Forced},
		ActSteps:     {StepsOpen, StepsUndone},
		ActBootEntry: {BootsAnother, BootUnmounted, LoaderFailed, EntryUnreadable},
	}
	for action, remedied := range remedies {
		for kind := range kinds {
			if got := Need(action, []Difference{{Kind: kind}}); got != slices.Contains(remedied, kind) {
				t.Errorf("%q needs %s: %t", Difference{Kind: kind}, action, got)
			}
		}
	}
}
