package job

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
)

func TestWhoForbidsTheRebootOfARescue(t *testing.T) {
	never, needed := nodemap.Deploy{Reboot: new(nodemap.RebootNever)}, nodemap.Deploy{Reboot: new(nodemap.RebootNeeded)}
	for _, tt := range []struct {
		name    string
		flags   nodemap.Deploy
		node    nodemap.Node
		forbids bool
	}{
		{name: "the default"},
		{name: "the flag", flags: never, forbids: true},
		{name: "the map", node: nodemap.Node{Deploy: never}, forbids: true},
		{name: "a flag overrules the map", flags: needed, node: nodemap.Node{Deploy: never}},
		{name: "a step unlocks the disk", node: nodemap.Node{DuringReboot: []nodemap.Step{{Name: "unlock"}}}, forbids: true},
	} {
		j := New(Options{Deploy: tt.flags}, tt.node, false)
		if got := j.NoRescueReboot(); (got != "") != tt.forbids {
			t.Errorf("%s: got the reason %q", tt.name, got)
		}
	}
}

func TestWhichSwitchARollbackStops(t *testing.T) {
	leftJobs := func(p *Plan) {
		p.Host.Runs[0].State, p.Host.SwitchJobs, p.Host.Unproven = "ended", []string{"start of a.service"}, &host.Activation{}
	}
	for _, tt := range []struct {
		name   string
		change func(*Plan)
		stops  bool
	}{
		{"our activation", func(*Plan) {}, true},
		{"the timer's switch back", func(p *Plan) { p.Host.Runs[0].Name = "back" }, true},
		{"the jobs of a switch that has timed out", leftJobs, true},
		{"another tool's switch", func(p *Plan) { leftJobs(p); p.Host.LockHolder = "pid 7" }, false},
		{"the boot loader's installer", func(p *Plan) { p.Host.Runs[0].Name = "boot" }, false},
		{"without --force-unlock", func(p *Plan) { p.Rollback.TakeOver = false }, false},
		{"in a deploy", func(p *Plan) { p.Rollback = nil }, false},
		{"only for the boot entry", func(p *Plan) { p.Goal = GoalBoot }, false},
		{"only for a profile", func(p *Plan) { p.SystemDue = false }, false},
		{"in a step of that deploy", func(p *Plan) { p.Nested = true }, false},
		{"jobs that no switch of ours has left", func(p *Plan) { p.Host.Runs, p.Host.SwitchJobs = nil, []string{"start of a.service"} }, false},
		{"a failed switch without jobs", func(p *Plan) { p.Host.Runs, p.Host.Unproven = nil, &host.Activation{} }, false},
	} {
		j := New(Options{Rollback: &rollback.Request{TakeOver: true}}, nodemap.Node{}, false)
		p := &Plan{Job: j, SystemDue: true}
		p.Host.Runs = []host.Run{{Name: host.Activating, State: "running"}}
		tt.change(p)
		if got := p.decideLock().StopsSwitch; got != tt.stops {
			t.Errorf("%s: expected %v, got %v", tt.name, tt.stops, got)
		}
	}
}
