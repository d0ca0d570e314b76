package job_test

import (
	"cmp"
	"fmt"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestWhichGenerationsGCDeletes(t *testing.T) {
	deletes := question("deleted", func(p *job.Plan) string { return fmt.Sprint(p.Collection().Generations) })
	blocked := question("blocked", func(p *job.Plan) bool { return p.Collection().Blocked != nil })
	isLocked := question("locked", func(p *job.Plan) bool { return p.Collection().End != nil })
	spent := func(w *world) { w.Host.SpentEntry, w.Host.BootEntry = "nixos-generation-4+0-3.conf", system(3) }
	verifies := func(entry, deleted int, want bool) move {
		return question("verified", func(p *job.Plan) bool {
			now := p.Host
			now.BootEntry, now.Generations = system(entry), now.Generations[deleted:]
			return p.Collection().Verify(now.BootEntry, now.Generations) == nil
		})(want)
	}
	rewrites := question("rewrites the menu", func(p *job.Plan) bool { return p.Collection().RewritesMenu() })
	hasNote := question("has a note", func(p *job.Plan) bool { return p.Collection().Note() != "" })
	staleEntry := all(keep(0), func(w *world) {
		for _, line := range []string{"installer " + system(4) + " place grub|/boot|", "partition /boot 1024 99 own", "entry grub 9 0 /gone", "complete"} {
			w.Host.BootLayout.Read(line)
		}
	})
	situations{
		"a healthy host": {deletes("[1 2]"), blocked(false), verifies(4, 2, true)},
		"systemd-boot skips an entry whose boots have failed": {spent, deletes("[]"), blocked(true)},
		"but there is nothing to delete":                      {spent, keep(4), blocked(false)},
		"a generation survives the deletion":                  {verifies(4, 1, false)},
		"the default changes in the deletion":                 {verifies(3, 2, false)},
		"only a deletion needs a new menu":                    {rewrites(true), hasNote(false), keep(0), rewrites(false), spent, hasNote(false)},
		"nix-collect-garbage has left an entry":               {staleEntry, rewrites(true)},
		"removing it could change the default":                {staleEntry, func(w *world) { w.Host.BootsOnce = true }, rewrites(false), blocked(false), hasNote(true)},
		"the profile is no generation":                        {staleEntry, func(w *world) { w.Host.Generation = 0 }, rewrites(false)},
		"an older default entry must stay":                    {func(w *world) { w.Host.BootEntry = system(3) }, verifies(3, 2, true), verifies(4, 2, false)},
		"a trial boot is unfinished":                          {func(w *world) { w.Host.Trial.Left = true }, blocked(true)},
		"another deploy has the lock":                         {locked, isLocked(true), func(w *world) { w.Orphaned = true }, isLocked(false), switching, isLocked(true)},
		"only profiles":                                       {noSystem, deletes("[]"), question("spare", func(p *job.Plan) int { return len(p.Collection().Spare) })(0)},
		"--keep-days overrules only the map's 0": {keep(0), func(w *world) { w.Deploy.KeepDays = new(1) }, deletes("[]"),
			func(w *world) { w.node.Deploy.Keep, w.Deploy.Keep = new(0), nil }, deletes("[1 2]")},
		"a container keeps its profile": {container, runs(3), question("default", func(p *job.Plan) string { return p.Collection().Default })(system(4))},
	}.run(t, goal(job.GoalVisit), keep(2))
}

func TestWhichGenerationsADeployDeletes(t *testing.T) {
	deletes := question("deleted", func(p *job.Plan) string { return fmt.Sprint(p.Cleanup.Surplus(5)) })
	situations{
		"a new system":                    {deletes("[1 2 3]"), does("copy switch review finalize tidy")},
		"the last three days stay":        {func(w *world) { w.Deploy.KeepDays = new(3) }, deletes("[1]")},
		"0 keeps all":                     {keep(0), does("copy switch review finalize")},
		"the new system has not run":      {goal(job.GoalBoot), deletes("[]")},
		"it has no boot entry":            {goal(job.GoalTest), deletes("[]")},
		"a rollback":                      {rollsBack, deletes("[]")},
		"an unchanged host":               {upToDate, is(verdict.Unchanged)},
		"an unchanged host with the flag": {upToDate, keep(2), does("review tidy")},
		"a saved plan names fewer":        {func(w *world) { w.Planned = map[string]report.Planned{"web": {RemovedGenerations: []int{1}}} }, deletes("[1]")},
	}.run(t, func(w *world) { w.node.Deploy.Keep = new(2) })
}

func TestWhereARollbackGoes(t *testing.T) {
	target := question("target", func(p *job.Plan) int { return p.Destination.Generation })
	offers := question("offered", func(p *job.Plan) string { return fmt.Sprint(p.Rollbacks.Candidates()) })
	purpose := question("purpose", func(p *job.Plan) host.ChangePurpose { return p.SystemChange("id").Purpose })
	failed := func(numbers ...int) move {
		return func(w *world) {
			for _, n := range numbers {
				w.Host.Changes = append(w.Host.Changes, host.Change{Step: host.ChangeActivates, Purpose: host.ForFailure, System: system(n)})
			}
		}
	}
	keepsRestored := question("the deploy was undone already", func(p *job.Plan) bool { return p.Rollbacks.KeepsRestored() })
	staged := all(runs(3), booted(3), func(w *world) { w.Host.LinkOrder.Staged = true })
	situations{
		"the previous generation":          {goesOn, target(3), says("generation 3 was chosen by its number"), omits("skips"), offers("[]"), purpose(host.ForRollback)},
		"all have failed":                  {failed(1, 2, 3), refused("no earlier generation"), offers("[3 2 1]")},
		"the store has lost it":            {uncopied, refused("incomplete")},
		"the generations change meanwhile": {func(w *world) { w.Host.Chosen = system(2) }, is(verdict.Locked)},
		"forward again":                    {runs(3), boots(3), rollbackTo(4), target(4), purpose(""), noNotes},
		"the default has never run":        {staged, target(3), says("boot default again"), goal(job.GoalTest), says("only the goals switch and boot")},
		"its link leads out of the store":  {func(w *world) { w.Host.Generations[2].System = "/tmp/system" }, refused("generation 3 of the host")},
		"the host has rolled back by itself": {func(w *world) {
			w.Host.Changes = []host.Change{{Step: host.ChangeActivates, Deploy: "last", System: system(5), Before: onGeneration(4)}}
		}, target(4), is(verdict.Unchanged), keepsRestored(true)},
		"a deploy is no rollback": {func(w *world) { w.Rollback = nil }, offers("[]"), purpose(""), keepsRestored(false)},
	}.run(t, rollsBack)
}

func TestWhichGenerationsDiffCompares(t *testing.T) {
	diff := func(from, to int, want string) move {
		return question("compared", func(p *job.Plan) string {
			before, after, end := p.TwoGenerations(from, to)
			return cmp.Or(string(verdictOf(end)), fmt.Sprint(before.Number, after.Number))
		})(want)
	}
	situations{
		"two numbers":                  {diff(1, 3, "1 3")},
		"with the running system":      {diff(2, 0, "2 4")},
		"which has no generation":      {runs(5), diff(2, 0, "2 0")},
		"with the one before":          {diff(0, 3, "2 3")},
		"before the first":             {diff(0, 1, "refused")},
		"a deleted one":                {diff(1, 9, "refused")},
		"the same":                     {diff(4, 0, "unchanged")},
		"with the one that ran before": {recorded("last", 2, 4, ""), diff(0, 4, "2 4")},
		"the store has lost one":       {func(w *world) { w.Host.Generations[1].Details.Gone = true }, diff(1, 2, "refused"), diff(2, 3, "refused")},
		"nothing runs":                 {func(w *world) { w.Host.Running = "" }, diff(2, 0, "refused")},
		"only profiles":                {noSystem, diff(1, 2, "refused")},
		"a specialisation runs":        {runsGUI(4), diff(2, 0, "2 4")},
	}.run(t, goal(job.GoalVisit))
}
