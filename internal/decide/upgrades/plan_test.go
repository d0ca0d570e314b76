package upgrades

import (
	"fmt"
	"strings"
	"testing"

	"errors"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

var (
	dbUpgrade   = upgrade.Upgrade{Service: "db", Program: "db", Before: "1", After: "2"}
	dbDowngrade = dbUpgrade.Reversed()
)

type change = func(*Input)

// inputFor begins with the deploy of /new to a healthy host that runs /old.
func inputFor(changes ...change) Input {
	in := Input{
		Work: steps.Change, HasSystem: true, MovesSystem: true, MayBeUndone: true, TakesBackups: true,
		Running: "/old", Next: "/new", LastGood: "/old", StartingPoint: "/old", OldSystem: "/old",
	}
	for _, c := range changes {
		c(&in)
	}
	return in
}

func planFor(changes ...change) Plan { return Decide(inputFor(changes...)) }

func compared(found ...upgrade.Upgrade) change {
	return func(in *Input) {
		in.Comparison = Comparison{Moves: movesOf(*in), Upgrades: found, Brought: found, Services: []string{"db", "web"}}
	}
}

func rollsBack(direction Direction) change {
	return func(in *Input) { in.Direction, in.MayBeUndone, in.TakesBackups = direction, false, false }
}

func upToDate(in *Input)     { in.Work = steps.Nothing }
func onlyProfiles(in *Input) { in.HasSystem = false }
func unanswered(in *Input)   { in.Comparison.Failure = errors.New("no answer") }
func afterTest(in *Input)    { in.LastGood, in.OldDefault = "/good", "/good" }
func unproven(in *Input)     { in.Unproven = &host.Activation{Before: "/good", Systems: []string{"/bad"}} }
func keeps(in *Input)        { in.KeepsUpgrades = true }
func backupOf(services ...string) change {
	return func(in *Input) {
		in.HasBackups, in.Before = true, []nodemap.Step{{Name: "dump", OnUpgrade: services, Run: nodemap.Command{Script: "dump"}}}
	}
}

func TestWhichSystemsAreCompared(t *testing.T) {
	for name, c := range map[string]struct {
		plan           Plan
		moves, systems string
	}{
		"a deploy":                 {planFor(), "/old>/new", "/new /old /new /old"},
		"none is good":             {planFor(func(in *Input) { in.LastGood = "" }), "/old>/new", "/new /old /new"},
		"after a test":             {planFor(afterTest), "/old>/new /good>/new", "/new /old /new /good /new /good"},
		"the retry of a failure":   {planFor(func(in *Input) { in.Running = "/new" }), "/old>/new", "/new /old /new /old"},
		"after a failed one":       {planFor(unproven), "/old>/new /good>/bad /good>/old /good>/new", "/new /old /bad /good /old /good /new /good /new /old"},
		"a rollback never returns": {planFor(afterTest, unproven, rollsBack(ToEarlier)), "/old>/new", "/new /old /new"},
		"an up-to-date host":       {planFor(upToDate), "", "/new"},
		"no NixOS system":          {planFor(onlyProfiles), "", "/new"},
		"only a copy":              {planFor(func(in *Input) { in.MovesSystem = false }), "", "/new"},
		"no system runs":           {planFor(func(in *Input) { in.Running, in.OldSystem = "", "" }), "", "/new"},
	} {
		moves := strings.Join(lists.Map(c.plan.Moves, func(m Move) string { return m.From + ">" + m.To }), " ")
		if systems := strings.Join(c.plan.SystemsToCompare(), " "); moves != c.moves || systems != c.systems {
			t.Errorf("%s: compares %q, and reads %q", name, moves, systems)
		}
		if c.plan.NeedsComparison != (moves != "") {
			t.Errorf("%s: needs a comparison: %t", name, c.plan.NeedsComparison)
		}
	}
	if planFor(compared()).NeedsComparison || !planFor(compared(), afterTest).NeedsComparison {
		t.Error("a comparison must count for its own moves, and for no others")
	}
}

func TestWhenUpgradesMatter(t *testing.T) {
	for name, c := range map[string]struct {
		plan Plan
		want bool
	}{
		"not by default":     {planFor(), false},
		"unless-upgraded":    {planFor(keeps), true},
		"a backup":           {planFor(backupOf("db")), true},
		"not in a rollback":  {planFor(keeps, rollsBack(ToEarlier)), false},
		"not without a move": {planFor(keeps, upToDate), false},
	} {
		if c.plan.Matter != c.want {
			t.Errorf("%s: got %t", name, c.plan.Matter)
		}
	}
}

func TestWhetherADeployOnlyDowngrades(t *testing.T) {
	unordered := upgrade.Upgrade{Service: "app", Before: "1", After: "2", Downgrade: true}
	for name, c := range map[string]struct {
		plan                 Plan
		only, followsFailure bool
	}{
		"a downgrade":                    {planFor(compared(dbDowngrade)), true, false},
		"no change":                      {planFor(compared()), false, false},
		"also an upgrade":                {planFor(compared(dbDowngrade, dbUpgrade)), false, false},
		"the numbers don't prove it":     {planFor(compared(unordered)), false, false},
		"the host runs no good system":   {planFor(compared(dbDowngrade), afterTest), false, true},
		"a failed activation has run":    {planFor(compared(dbDowngrade), unproven), false, false},
		"its system failed in the watch": {planFor(compared(dbDowngrade), func(in *Input) { in.FailedInWatch = true }), false, true},
	} {
		if only, follows := c.plan.OnlyDowngrades(), c.plan.FollowsFailure; only != c.only || follows != c.followsFailure {
			t.Errorf("%s: only downgrades is %t, and follows a failure is %t", name, only, follows)
		}
	}
}

func TestWhichBackupsRun(t *testing.T) {
	leaves := func(service string, keepsData bool) change {
		return func(in *Input) { in.Comparison.Leaving = []Leaving{{service, keepsData}} }
	}
	db, all := backupOf("db"), backupOf(nodemap.AnyService)
	for name, c := range map[string]struct {
		plan Plan
		want need
	}{
		"before the comparison":          {planFor(db), undecided},
		"its service is upgraded":        {planFor(db, compared(), leaves("db", false)), needed},
		"another one is":                 {planFor(db, compared(), leaves("web", true)), notNeeded},
		"any service with data":          {planFor(all, compared(), leaves("web", true)), needed},
		"not one without":                {planFor(all, compared(), leaves("web", false)), notNeeded},
		"nobody can tell":                {planFor(db, compared(), unanswered), needed},
		"profiles can't be compared":     {planFor(db, onlyProfiles), needed},
		"not in a rollback":              {planFor(db, rollsBack(ToEarlier)), notNeeded},
		"not in a retry":                 {planFor(db, func(in *Input) { in.Work = steps.Repeat }), notNeeded},
		"not without a running system":   {planFor(db, func(in *Input) { in.Running = "" }), notNeeded},
		"not on the way to the good one": {planFor(db, func(in *Input) { in.LastGood = "/new" }), notNeeded},
		"nor to the one before a test":   {planFor(db, func(in *Input) { in.StartingPoint = "/new" }), notNeeded},
	} {
		node := nodemap.Node{Before: append(c.plan.in.Before, nodemap.Step{Name: "drain", Run: nodemap.Command{Script: "drain"}})}
		foreseen := append(c.plan.Foresee(node, nil), steps.Planned{})[0] // a retry foresees none
		isKept := len(c.plan.WithDueBackups(node).Before) == 2
		waits := foreseen.Saw == "the build, which shows the upgrades"
		if isKept != (c.want != notNeeded) || waits != (c.want == undecided) || (foreseen.State == steps.Runs) != (c.want == needed) {
			t.Errorf("%s: the backup is kept: %t, and foreseen as %+v", name, isKept, foreseen)
		}
	}
}

func TestWhatAPlanSaysAboutUpgrades(t *testing.T) {
	newService := upgrade.Upgrade{Service: "db", Program: "db", After: "2"}
	otherHash := upgrade.Upgrade{Service: "db", Program: "db", Before: "abcdefg", After: "hijklmn"}
	downgrades := func(u upgrade.Upgrade) string {
		return "this " + upgrade.Downgrading("s", []upgrade.Upgrade{u}) + DataStays
	}
	back, forward := rollsBack(ToEarlier), rollsBack(ToLater)
	for name, c := range map[string]struct {
		plan Plan
		want string
	}{
		"an upgrade":              {planFor(compared(dbUpgrade)), `the node has autoRollback = true, so a failure would downgrade db 2 → 1; "unless-upgraded" prevents that`},
		"a downgrade":             {planFor(compared(dbDowngrade)), ""},
		"a new service":           {planFor(compared(newService)), ""},
		"a failed comparison":     {planFor(unanswered), "could not check for upgrades: no answer"},
		"the host has it already": {planFor(compared(dbUpgrade), func(in *Input) { in.Comparison.Brought = nil }), "runs db"},

		"a rollback":                     {planFor(compared(dbDowngrade), back), downgrades(dbDowngrade)},
		"back to another hash":           {planFor(compared(otherHash), back), downgrades(otherHash)},
		"forward to another hash":        {planFor(compared(otherHash), forward), "this upgrades " + otherHash.String()},
		"forward to a lower version":     {planFor(compared(dbDowngrade), forward), downgrades(dbDowngrade)},
		"back to a higher version":       {planFor(compared(dbUpgrade), back), "this upgrades db 1 → 2"},
		"one that only adds a service":   {planFor(compared(newService), forward), ""},
		"one that could not be compared": {planFor(unanswered, back), "could not check what this downgrades: no answer"},
	} {
		var out report.Planned
		c.plan.Describe(&out, []string{"the node"})
		said := out.Warnings.Add(out.Alerts...)
		for _, u := range out.RunsAlready {
			said = said.Add("runs " + u.Service)
		}
		if got := strings.Join(said.Whole(), "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}

	entryAlone := func(in *Input) { in.OnlyMakesBootEntry = true }
	for name, c := range map[string]struct {
		plan Plan
		want string
	}{
		"only of its downgrades":        {planFor(compared(dbUpgrade, dbDowngrade, upgrade.Upgrade{After: "2", Downgrade: true}), unanswered), downgrades(dbDowngrade)},
		"a rollback, of upgrades too":   {planFor(compared(dbUpgrade), forward), "this upgrades db 1 → 2"},
		"a misspelt service":            {planFor(compared(), backupOf("db", "bd", nodemap.AnyService)), `onUpgrade of the step "dump" matches no service: bd`},
		"not before the comparison":     {planFor(backupOf("bd")), ""},
		"not if the steps are left out": {planFor(compared(), backupOf("bd"), func(in *Input) { in.HasBackups = false }), ""},
		"a boot entry alone":            {planFor(backupOf("db"), entryAlone), `the step "dump" doesn't run for a boot entry alone; to make that backup, reboot with apply --reboot`},
		"not for other steps":           {planFor(backupOf(), entryAlone), ""},
	} {
		if got := strings.Join(c.plan.Warnings().Whole(), "; "); got != c.want {
			t.Errorf("a job warns %s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestWhatAReturnWouldDowngrade(t *testing.T) {
	a := verdict.Assessment{Runs: "/gui", Boots: "/old", Rollback: verdict.Rollback{System: "/older"}}
	if got := fmt.Sprint(SystemsOf(ReturnsOf(a, "/new").Moves())); got != "[/old /gui /older /gui]" {
		t.Errorf("with another default: %s", got)
	}
	if got := ReturnsOf(a, "/old").ByReboot; got != nil {
		t.Errorf("a reboot into the base system makes the move %v", got)
	}
	db := []upgrade.Upgrade{dbDowngrade}
	for want, d := range map[string]Downgrades{
		"a reboot or a rollback would downgrade db 2 → 1" + DataStays:     {ByReboot: db, ByRollback: db},
		"a reboot would downgrade db 2 → 1":                               {ByReboot: db},
		"a rollback would downgrade db 2 → 1" + DataStays:                 {ByRollback: db},
		"could not check for downgrades of services with data: no answer": {Failure: errors.New("no answer")},
	} {
		if got := strings.Join(d.Lines().Whole(), "\n"); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
