package job

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestWhichGuardsADeployClears(t *testing.T) {
	ofSteps, ofSystem, acting := host.Guard{ID: "a"}, host.Guard{ID: "a", OfSystem: true}, host.Guard{ID: "a", OfSystem: true, Acts: true}
	switches := func(p *Plan) {
		p.Phases, p.Differences = []Phase{Switch}, []verdict.Difference{{Kind: verdict.RunsAnother}}
	}
	rotates := func(p *Plan) {
		p.Phases, p.Secrets.Due, p.Host.Running = []Phase{Restart}, true, "/same"
		p.Host.Runs = []host.Run{{ID: "a", Name: "back", System: "/same"}}
	}
	locked := func(p *Plan) { p.Host.Hold = &host.Hold{Run: "b"} }
	refused := func(p *Plan) { p.End = ends(verdict.Refused, "") }
	forces := func(p *Plan) { p.Rollback = &rollback.Request{TakeOver: true}; p.Policy = PolicyOf(p.Options) }
	type changes = []func(*Plan)
	for name, c := range map[string]struct {
		guard   host.Guard
		changes changes
		clears  bool
	}{
		"one of steps, with nothing to do":      {ofSteps, changes{func(p *Plan) { p.End = ends(verdict.Unchanged, "") }}, true},
		"and before a switch":                   {ofSteps, changes{switches}, true},
		"one of a switch, with nothing to do":   {ofSystem, nil, true},
		"not before a switch":                   {ofSystem, changes{switches}, false},
		"unless a step comes first":             {ofSystem, changes{switches, func(p *Plan) { p.Before = []nodemap.Step{{}} }}, true},
		"or a profile":                          {ofSystem, changes{switches, func(p *Plan) { p.Phases = append(p.Phases, FirstProfiles) }}, true},
		"not before it finishes a rotation":     {ofSystem, changes{rotates}, false},
		"one that acts":                         {acting, changes{switches}, true},
		"also before a refusal counts":          {acting, changes{refused}, true},
		"a refusal leaves one that waits":       {ofSteps, changes{refused}, false},
		"never that of a live deploy":           {ofSteps, changes{locked}, false},
		"but that of one whose process is gone": {ofSteps, changes{locked, func(p *Plan) { p.Orphaned = true }}, true},
		"nor that of the deploy that runs us":   {ofSteps, changes{func(p *Plan) { p.Nested = true }}, false},
		"one that has taken the lock":           {acting, changes{func(p *Plan) { p.Host.Hold = &host.Hold{Run: "a-guard"} }}, true},
		"nor its own":                           {ofSteps, changes{func(p *Plan) { p.Holds = true }}, false},
		"--force-unlock stops that of steps":    {ofSteps, changes{locked, forces}, true},
		"and stops a switch in its own way":     {acting, changes{forces}, false},
		"not without root":                      {ofSteps, changes{func(p *Plan) { p.Node.NoSystem = true }}, false},
	} {
		p := &Plan{Job: Job{Policy: PolicyOf(Options{})}}
		p.Host.Guards = []host.Guard{c.guard}
		for _, change := range c.changes {
			change(p)
		}
		if got := len(p.AbandonedGuards()) > 0; got != c.clears {
			t.Errorf("%s: it clears the guard: %t", name, got)
		}
	}
}
