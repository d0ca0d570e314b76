package job

import (
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestWhichUpgradesHaveNeverRun(t *testing.T) {
	withSetup := func(toplevel, setup string) *system.System {
		return &system.System{
			Toplevel: toplevel,
			Units:    units.NewFolder(map[string]units.File{"shop.service": {Text: "[Unit]\nRequires=setup.service\n"}, "setup.service": {Text: setup}}),
			Services: map[string]*system.Service{"shop": {Name: "shop", Unit: "shop.service"}, "setup": {Name: "setup", Unit: "setup.service"}},
		}
	}
	const before, since = 5, 2000
	j := Job{Node: nodemap.Node{Before: []nodemap.Step{{Name: "dump", OnUpgrade: []string{"shop"}}}}}
	for _, tt := range []struct {
		name                    string
		shopStart, setupStart   int
		changesSetup, succeeded bool
		step                    host.OpenStep
		want                    bool
	}{
		{name: "it has stayed down", shopStart: before, want: true},
		{name: "it has started", shopStart: since},
		{name: "a changed service that it requires has run", shopStart: before, setupStart: since, changesSetup: true},
		{name: "that one has not run either", shopStart: before, setupStart: before, changesSetup: true, want: true},
		{name: "an unchanged one has run", shopStart: before, setupStart: since, want: true},
		{name: "a step has run", shopStart: before, step: host.OpenStep{Name: "migrate", System: "/new"}},
		{name: "a backup has", shopStart: before, step: host.OpenStep{Name: "dump", System: "/new"}, want: true},
		{name: "a step of the revert has", shopStart: before, step: host.OpenStep{Name: "drain", System: "/old"}, want: true},
		{name: "the deploy has succeeded, so its steps are forgotten", shopStart: before, succeeded: true},
	} {
		old, running := withSetup("/old", "1"), withSetup("/new", map[bool]string{false: "1", true: "2"}[tt.changesSetup])
		var h host.Host
		h.Running = "/new"
		if !tt.succeeded {
			h.Unproven = &host.Activation{Before: "/old", Systems: []string{"/new"}}
		}
		if tt.step.Name != "" {
			h.OpenSteps = []host.OpenStep{tt.step}
		}
		const unit = "\nId=%s.service\nActiveState=inactive\nInactiveExitTimestampMonotonic=%d\n"
		starts := host.ParseStarts(fmt.Sprintf("Began=1\n"+unit+unit, "shop", tt.shopStart, "setup", tt.setupStart))
		u := Upgraded{Services: []string{"shop"}, Activated: "/new", Earlier: old, Running: running, Next: old}
		if got := j.Unstarted(u, h, starts); (len(got) == 1) != tt.want {
			t.Errorf("%s: got %q", tt.name, got)
		}
	}
}

func TestActivationsLeadingToTheRunningSystem(t *testing.T) {
	activation := func(from, to string) host.Change {
		return host.Change{Step: host.ChangeActivates, System: to, Before: host.Snapshot{Running: from}}
	}
	var h host.Host
	h.Changes = []host.Change{activation("/a", "/b"), activation("/by-hand", "/c"), {Step: host.ChangeKeeps}, activation("/c", "/c")}
	if got := ActivationsLeadingTo(h, "/c"); len(got) != 2 || got[1].Before.Running != "/by-hand" {
		t.Errorf("expected the retry and the first try, got %+v", got)
	}
	if got := ActivationsLeadingTo(h, "/by-hand"); len(got) > 0 {
		t.Errorf("expected none for a system that another tool has activated, got %+v", got)
	}
}
