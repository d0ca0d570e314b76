package job

import (
	"context"
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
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

func unlessUpgraded(p *Plan) {
	if err := p.Settings.SetAutoRollback(nodemap.UnlessUpgraded); err != nil {
		panic(err)
	}
}

func isRollback(p *Plan) { p.Rollback = &rollback.Request{}; p.Policy = PolicyOf(p.Options) }

func withAfterStep(step nodemap.Step) func(*Plan) {
	return func(p *Plan) { p.Node.After, p.After = []nodemap.Step{step}, []nodemap.Step{step} }
}

func TestWhatDependsOnUpgrades(t *testing.T) {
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
	otherHash := upgrade.Upgrade{Service: "db", Program: "db", Before: "abcdefg", After: "hijklmn"}
	failure := func(p *Plan) { p.Comparison.Failure = "no answer" }
	to := func(generation int) func(*Plan) { return func(p *Plan) { p.Destination.Generation = generation } }
	step := func(goBack, unlessUpgraded bool) func(*Plan) {
		return withAfterStep(nodemap.Step{Name: "health", GoBack: goBack, UnlessUpgraded: unlessUpgraded})
	}
	skipped := func(p *Plan) { p.Steps = map[string]steps.Seen{"health": {Guard: &steps.Answer{}}} }
	const wouldDowngrade = ` has autoRollback = true, so a failure would downgrade db 2 → 1; "unless-upgraded" prevents that`
	downgrades := func(u upgrade.Upgrade) string {
		return strings.Join(Downgrades{Made: []upgrade.Upgrade{u}}.Lines().Whole(), "; ")
	}
	for name, c := range map[string]struct {
		plan *Plan
		want string
	}{
		"an upgrade":                  {planFromGoodSystem(dbUpgrade), ""},
		"a failed comparison":         {planFromGoodSystem().changed(failure), "could not check for upgrades: no answer"},
		"the node would undo it":      {planFromGoodSystem(dbUpgrade).changed(rollsBackAlways), "the node" + wouldDowngrade},
		"the node would keep it":      {planFromGoodSystem(dbUpgrade).changed(unlessUpgraded), ""},
		"a step is skipped":           {planFromGoodSystem(dbUpgrade).changed(step(true, false), skipped), ""},
		"a step would undo it":        {planFromGoodSystem(dbUpgrade).changed(step(true, false)), `the step "health"` + wouldDowngrade},
		"a step would keep it":        {planFromGoodSystem(dbUpgrade).changed(step(true, true)), ""},
		"a step never rolls back":     {planFromGoodSystem(dbUpgrade).changed(step(false, false)), ""},
		"nothing is activated":        {planFromGoodSystem(dbUpgrade).changed(rollsBackAlways, func(p *Plan) { p.Goal = GoalBoot }), ""},
		"a downgrade would be undone": {planFromGoodSystem(dbDowngrade).changed(rollsBackAlways), ""},
		"a new service would be":      {planFromGoodSystem(newService).changed(rollsBackAlways), ""},
		"the host has it already":     {planFromGoodSystem(dbUpgrade).changed(func(p *Plan) { p.Comparison.Brought = nil }), "runs db"},

		"a rollback":                 {planFromGoodSystem(dbDowngrade).changed(isRollback, to(1)), downgrades(dbDowngrade)},
		"one within a generation":    {planFromGoodSystem(otherHash).changed(isRollback, to(2)), downgrades(otherHash)},
		"forward to another hash":    {planFromGoodSystem(otherHash).changed(isRollback, to(3)), "this upgrades " + otherHash.String()},
		"forward to a lower version": {planFromGoodSystem(dbDowngrade).changed(isRollback, to(3)), downgrades(dbDowngrade)},
		"back to a higher version":   {planFromGoodSystem(dbUpgrade).changed(isRollback, to(1)), "this upgrades db 1 → 2"},

		"one that goes forward":          {planFromGoodSystem(dbUpgrade).changed(isRollback, to(3)), "this upgrades db 1 → 2"},
		"one that only adds a service":   {planFromGoodSystem(newService).changed(isRollback, to(3)), ""},
		"one that could not be compared": {planFromGoodSystem().changed(isRollback, failure), "could not check what this downgrades: no answer"},
	} {
		var out report.Planned
		c.plan.DescribeUpgrades(&out)
		said := out.Warnings.Add(out.Alerts...)
		for _, u := range out.RunsAlready {
			said = said.Add(fmt.Sprint("runs ", u.Service))
		}
		if got := strings.Join(said.Whole(), "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
	if got := planFromGoodSystem(dbUpgrade, dbDowngrade, upgrade.Upgrade{After: "2", Downgrade: true}).changed(failure).UpgradeWarnings(); strings.Join(got.Whole(), "; ") != downgrades(dbDowngrade) {
		t.Errorf("a deploy warns only of its downgrades, got %q", got.Whole())
	}
}

func TestWhichMovesAreCompared(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Plan)
		want   string
	}{
		"no NixOS system":         {func(p *Plan) { p.Node.NoSystem = true }, ""},
		"only secrets":            {func(p *Plan) { p.Goal = GoalSecrets }, ""},
		"no system runs":          {func(p *Plan) { p.Host.Running, p.Host.Profile = "", "" }, ""},
		"the target is not known": {func(p *Plan) { p.Variant.System = "" }, ""},
		"the running specialisation's base": {func(p *Plan) {
			p.Host.Running, p.Host.Specialisations = "/gui", []host.Specialisation{{System: "/gui", Base: "/old"}}
		}, "/gui"},
		"the new specialisation's base": {func(p *Plan) { p.Host.Profile, p.Variant.System = p.ToBoot(), "/new-gui" }, "/old"},
	} {
		var from []string
		for _, move := range planFromGoodSystem().changed(c.change).UpgradeMoves() {
			from = append(from, move.From)
		}
		if got := fmt.Sprintf("%q", from); got != fmt.Sprintf("%q", strings.Fields(c.want)) {
			t.Errorf("%s: got moves from %s, want %q", name, got, c.want)
		}
	}
}

// oneServiceStore has systems with at most one service, by their toplevels.
type oneServiceStore map[string]oneService

// oneService runs a version of the package with its name; the zero value is no service.
type oneService struct{ name, version, settings string }

func (s oneService) pkg() string {
	return "/nix/store/" + strings.Repeat("0", 32) + "-" + s.name + "-" + s.version
}

const unitFolder = "/etc/systemd/system"

func (s oneServiceStore) References(context.Context, []string) (map[string][]string, error) {
	all := map[string][]string{}
	for toplevel, service := range s {
		all[toplevel], all[service.pkg()] = []string{service.pkg()}, nil
	}
	return all, nil
}

func (s oneServiceStore) List(_ context.Context, folders []files.Folder) ([]files.Listing, error) {
	all := make([]files.Listing, len(folders))
	for i, folder := range folders {
		all[i] = files.Listing{{Path: folder.Path + "/multi-user.target"}}
		if toplevel, ok := strings.CutSuffix(folder.Path, unitFolder); ok && s[toplevel].version != "" {
			all[i] = append(all[i], files.Entry{Path: folder.Path + "/" + s[toplevel].name + ".service"})
		}
	}
	return all, nil
}

func (s oneServiceStore) Read(_ context.Context, paths []string, _ int64) ([]files.Content, error) {
	all := make([]files.Content, len(paths))
	for i, path := range paths {
		if toplevel, unit, _ := strings.Cut(path, unitFolder); strings.HasSuffix(unit, ".service") {
			text := "[Service]\nExecStart=" + s[toplevel].pkg() + "/bin/start\n" + s[toplevel].settings + "\n"
			all[i] = files.Content{Real: path, Size: int64(len(text)), Whole: true, Text: text}
		} else if strings.HasSuffix(path, unitFolder) {
			all[i] = files.Content{Real: path, Folder: true}
		}
	}
	return all, nil
}

func TestWhichServicesLeaveTheirVersion(t *testing.T) {
	const data = "StateDirectory=db"
	v1, v2, none := oneService{"db", "1.0", data}, oneService{"db", "2.0", data}, oneService{}
	for name, c := range map[string]struct {
		good, running, wanted oneService
		want                  string
	}{
		"no change":                  {v1, v1, v1, "leaving [], brought []"},
		"an upgrade":                 {v1, v1, v2, "leaving [{db true}], brought [db 1.0 → 2.0]"},
		"one without data":           {oneService{"db", "1.0", ""}, oneService{"db", "1.0", ""}, oneService{"db", "2.0", ""}, "leaving [{db false}], brought []"},
		"a return to the good one":   {v1, v2, v1, "leaving [], brought [db 2.0 → 1.0]"},
		"one in place of another":    {oneService{"shop", "3.0", data}, oneService{"shop", "3.0", data}, v1, "leaving [{db true}], brought [db 1.0 (the new service db may use existing data)]"},
		"a new service without data": {none, none, oneService{"db", "1.0", ""}, "leaving [], brought []"},
		"a new service":              {none, none, v1, "leaving [], brought [db 1.0 (the new service db may use existing data)]"},
	} {
		p := planFromGoodSystem()
		good, running := strings.Replace(p.ToRun(), "new", "good", 1), strings.Replace(p.ToRun(), "new", "old", 1)
		p.Host.Running, p.Host.Profile, p.Assessment.LastGood = running, running, good
		store := oneServiceStore{good: c.good, running: c.running, p.ToRun(): c.wanted}
		r := system.NewReader(system.Wanted{})
		if err := r.Read(t.Context(), store, p.SystemsToCompare()...); err != nil {
			t.Fatal(err)
		}
		services := Services{Systems: r.Systems, HasFiles: map[string]bool{}}
		for _, folder := range services.Folders(p.UpgradeMoves()) {
			services.HasFiles[folder] = c.wanted.settings == data
		}
		found := p.Compare(services)
		if got := fmt.Sprintf("leaving %v, brought %v", found.Leaving, found.Brought); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		if len(found.Each) != len(found.Upgrades) {
			t.Errorf("%s: the host would be asked about %v", name, found.Each)
		}
		p.Host.Profile = good
		if found := p.Compare(services); len(found.Each) > 0 {
			t.Errorf("%s: %v may have run under the system on test", name, found.Each)
		}
		p.Work = steps.Nothing
		if found := p.Compare(services); len(found.Leaving)+len(found.Brought) > 0 {
			t.Errorf("%s: a plan without work has %+v", name, found)
		}
	}
}
