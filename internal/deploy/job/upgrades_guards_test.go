package job

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

var (
	dbUpgrade   = upgrade.Upgrade{Service: "db", Program: "db", Before: "1", After: "2"}
	dbDowngrade = dbUpgrade.Reversed()
)

// planFromGoodSystem switches a healthy host from /old to another system, with these changes of versions.
func planFromGoodSystem(changes ...upgrade.Upgrade) *Plan {
	toplevel := storepath.MustParse("/nix/store/" + strings.Repeat("0", 32) + "-new")
	p := &Plan{Job: New(Options{}, nodemap.Node{Name: "web", Toplevel: toplevel}, false), Work: steps.Change, SystemDue: true}
	p.Host.Running, p.Host.Profile, p.Host.Generation = "/old", "/old", 2
	p.Assessment.LastGood, p.Variant.System = "/old", toplevel.String()
	p.Comparison = Comparison{Upgrades: changes, Brought: changes}
	return p
}

func (p *Plan) changed(changes ...func(*Plan)) *Plan {
	for _, change := range changes {
		change(p)
	}
	return p
}

func TestWhetherADeployOnlyDowngrades(t *testing.T) {
	unordered := upgrade.Upgrade{Service: "app", Before: "1", After: "2", Downgrade: true}
	afterTest := func(p *Plan) { p.Assessment.LastGood = "/older" }
	unproven := func(p *Plan) { p.Host.Unproven = &host.Activation{Before: "/old", Systems: []string{"/newer"}} }
	failedLate := func(p *Plan) {
		watch := &host.WatchRecord{State: host.WatchFailed, NewSystem: true}
		p.Host.Changes = []host.Change{{Purpose: host.ForWatch, System: "/old", Watch: watch}}
	}
	for name, c := range map[string]struct {
		plan                 *Plan
		only, followsFailure bool
	}{
		"a downgrade":                    {planFromGoodSystem(dbDowngrade), true, false},
		"no change":                      {planFromGoodSystem(), false, false},
		"also an upgrade":                {planFromGoodSystem(dbDowngrade, dbUpgrade), false, false},
		"the numbers don't prove it":     {planFromGoodSystem(unordered), false, false},
		"the host runs no good system":   {planFromGoodSystem(dbDowngrade).changed(afterTest), false, true},
		"a failed activation has run":    {planFromGoodSystem(dbDowngrade).changed(unproven), false, false},
		"its system failed in the watch": {planFromGoodSystem(dbDowngrade).changed(failedLate), false, true},
	} {
		if only, follows := c.plan.OnlyDowngrades(), c.plan.FollowsFailure(); only != c.only || follows != c.followsFailure {
			t.Errorf("%s: only downgrades is %t, and follows a failure is %t", name, only, follows)
		}
	}
}

func rollsBackAlways(p *Plan) { p.Settings.GoBack = new(true) }

func isRollback(p *Plan) { p.Rollback = &Rollback{} }

func withAfterStep(step nodemap.Step) func(*Plan) {
	return func(p *Plan) { p.Node.After, p.After = []nodemap.Step{step}, []nodemap.Step{step} }
}

func TestWhatDependsOnUpgrades(t *testing.T) {
	unlessUpgraded := func(p *Plan) {
		if err := p.Settings.SetAutoRollback(nodemap.UnlessUpgraded); err != nil {
			t.Fatal(err)
		}
	}
	check := withAfterStep(nodemap.Step{Name: "health", GoBack: true, UnlessUpgraded: true})
	backup := func(p *Plan) { p.Node.Before = []nodemap.Step{{Name: "dump", OnUpgrade: nodemap.Services{"db"}}} }
	for name, c := range map[string]struct {
		plan *Plan
		want bool
	}{
		"nothing":                  {planFromGoodSystem(), false},
		"a node that always does":  {planFromGoodSystem().changed(rollsBackAlways), false},
		"the node's rollback":      {planFromGoodSystem().changed(unlessUpgraded), true},
		"a step's rollback":        {planFromGoodSystem().changed(check), true},
		"a step without one":       {planFromGoodSystem().changed(withAfterStep(nodemap.Step{Name: "health"})), false},
		"steps that are left out":  {planFromGoodSystem().changed(check, func(p *Plan) { p.NoSteps = true }), false},
		"a backup":                 {planFromGoodSystem().changed(backup), true},
		"the verb rollback":        {planFromGoodSystem().changed(check, isRollback), false},
		"a host that is unchanged": {planFromGoodSystem().changed(check, func(p *Plan) { p.Work = steps.Nothing }), false},
	} {
		if got := c.plan.DependsOnUpgrades(); got != c.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}

func TestLastGoodSystemIsComparedToo(t *testing.T) {
	lastGood := func(system string) func(*Plan) { return func(p *Plan) { p.Assessment.LastGood = system } }
	for name, c := range map[string]struct {
		plan *Plan
		want string
	}{
		"a deploy":     {planFromGoodSystem().changed(lastGood("/good")), "new /old new /good"},
		"none is good": {planFromGoodSystem().changed(lastGood("")), "new /old new"},
		"a rollback":   {planFromGoodSystem().changed(isRollback), "new /old new"},
		"no move":      {planFromGoodSystem().changed(func(p *Plan) { p.Work = steps.Nothing }), "new"},
	} {
		if got := strings.ReplaceAll(strings.Join(c.plan.SystemsToCompare(), " "), c.plan.ToRun(), "new"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhatAPlanSaysAboutUpgrades(t *testing.T) {
	newService := upgrade.Upgrade{Service: "db", Program: "db", After: "2"}
	failure := func(p *Plan) { p.Comparison.Failure = "no answer" }
	to := func(generation int) func(*Plan) { return func(p *Plan) { p.Destination.Generation = generation } }
	step := func(goBack, unlessUpgraded bool) func(*Plan) {
		return withAfterStep(nodemap.Step{Name: "health", GoBack: goBack, UnlessUpgraded: unlessUpgraded})
	}
	const wouldDowngrade = ` has autoRollback = true, so a failure would downgrade db 2 → 1; "unless-upgraded" prevents that`
	downgrades := func(u upgrade.Upgrade) string {
		return strings.Join(Downgrades{Made: []upgrade.Upgrade{u}}.Lines(), "; ")
	}
	for name, c := range map[string]struct {
		plan *Plan
		want string
	}{
		"an upgrade":                  {planFromGoodSystem(dbUpgrade), ""},
		"a failed comparison":         {planFromGoodSystem().changed(failure), "could not check for upgrades: no answer"},
		"the node would undo it":      {planFromGoodSystem(dbUpgrade).changed(rollsBackAlways), "the node" + wouldDowngrade},
		"a step would undo it":        {planFromGoodSystem(dbUpgrade).changed(step(true, false)), `the step "health"` + wouldDowngrade},
		"a step would keep it":        {planFromGoodSystem(dbUpgrade).changed(step(true, true)), ""},
		"a step never rolls back":     {planFromGoodSystem(dbUpgrade).changed(step(false, false)), ""},
		"nothing is activated":        {planFromGoodSystem(dbUpgrade).changed(rollsBackAlways, func(p *Plan) { p.Goal = GoalBoot }), ""},
		"a downgrade would be undone": {planFromGoodSystem(dbDowngrade).changed(rollsBackAlways), ""},
		"a new service would be":      {planFromGoodSystem(newService).changed(rollsBackAlways), ""},
		"the host has it already":     {planFromGoodSystem(dbUpgrade).changed(func(p *Plan) { p.Comparison.Brought = nil }), "runs db"},

		"a rollback":                     {planFromGoodSystem(dbDowngrade).changed(isRollback, to(1)), downgrades(dbDowngrade)},
		"one within a generation":        {planFromGoodSystem(dbUpgrade).changed(isRollback, to(2)), downgrades(dbUpgrade)},
		"one that goes forward":          {planFromGoodSystem(dbUpgrade).changed(isRollback, to(3)), "this upgrades db 1 → 2"},
		"one that only adds a service":   {planFromGoodSystem(newService).changed(isRollback, to(3)), ""},
		"one that could not be compared": {planFromGoodSystem().changed(isRollback, failure), "could not check what this downgrades: no answer"},
	} {
		var out report.Planned
		c.plan.DescribeUpgrades(&out)
		said := append(out.Warnings, out.Alerts...)
		for _, u := range out.RunsAlready {
			said = append(said, fmt.Sprint("runs ", u.Service))
		}
		if got := strings.Join(said, "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := planFromGoodSystem(dbUpgrade, dbDowngrade).UpgradeWarnings(); strings.Join(got, "; ") != downgrades(dbDowngrade) {
		t.Errorf("a deploy warns only of its downgrades, got %q", got)
	}
}
