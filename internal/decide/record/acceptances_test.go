package record_test

import (
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/record"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func lostFolder(folder string) danger.Danger {
	return danger.Danger{Name: "state-directory", Subject: folder, Kind: danger.Data, StopsRollback: true, Text: "the files in " + folder + " go"}
}

func TestAnAcceptanceCoversItsSubject(t *testing.T) {
	shop, notes := lostFolder("/var/lib/shop"), lostFolder("/var/lib/notes")
	planned := func(d danger.Danger) move {
		d.Accepted = true
		return func(w *world) {
			w.options.Planned = map[string]report.Planned{"web": {Now: &report.PlannedHost{State: w.now.State, Identity: w.now.Identity}, Dangers: []danger.Danger{d}}}
		}
	}
	situations{
		"both are offered": {finds(shop, notes, shop), says("--accept-danger state-directory:/var/lib/notes,state-directory:/var/lib/shop}"),
			means(`deploy.acceptDangers = [ "state-directory:/var/lib/notes" "state-directory:/var/lib/shop" ];`)},
		"what it does comes first": {finds(shop), means("If you accept it instead, the service runs without its files. For that, add"), says("[{again ")},
		"the line keeps the others": {accepting(shop.Acceptance()), finds(shop, notes),
			means(`deploy.acceptDangers = [ "state-directory:/var/lib/shop" "state-directory:/var/lib/notes" ];`)},
		"a space and a comma":       {accepting("state-directory:/srv/my files,old"), finds(lostFolder("/srv/my%20files%2Cold")), next(job.Copy)},
		"its subject":               {accepting(shop.Acceptance()), finds(shop), next(job.Copy)},
		"another subject":           {accepting(shop.Acceptance()), finds(shop, notes), is(verdict.Refused), says("--accept-danger state-directory:/var/lib/notes}")},
		"a folder below it":         {accepting(shop.Acceptance()), finds(lostFolder("/var/lib/shop/db")), is(verdict.Refused)},
		"another name":              {accepting("unmount:/var/lib/shop"), finds(shop), is(verdict.Refused)},
		"a bare name":               {accepting("state-directory"), finds(shop, notes), next(job.Copy)},
		"a plan with this subject":  {planned(shop), finds(shop), next(job.Copy)},
		"a plan with another one":   {planned(shop), finds(notes), is(verdict.Refused)},
		"an earlier release's plan": {planned(lostFolder("")), finds(notes), next(job.Copy)},
	}.run(t)
}

func TestOnlyALossOfDataRefusesARollback(t *testing.T) {
	shop := lostFolder("/var/lib/shop")
	strict := func(w *world) { w.node.Deploy.RefuseDangers = new(true) }
	refused := all(is(verdict.Refused), because(cause.RefusedRollback), means("add --accept-danger state-directory:/var/lib/shop."))
	situations{
		"a loss":                 {finds(shop), refused},
		"a loss among others":    {finds(closedPort, shop, missingDisk), refused},
		"a step doesn't help":    {with(drain), finds(shop), refused},
		"only a boot entry":      {goal(job.GoalBoot), finds(shop), refused},
		"it is accepted":         {accepting(shop.Acceptance()), finds(shop, closedPort), goesOn},
		"dangers only warn":      {onlyWarns, finds(shop), goesOn},
		"other dangers":          {strict, finds(closedPort, missingDisk, danger.Danger{Name: "unmount", Kind: danger.Data}), goesOn},
		"the search fails":       {strict, probe, searches(record.Inspection{Failure: "no answer within 10s"}), goesOn},
		"the search has a doubt": {strict, probe, searches(record.Inspection{Doubts: []danger.Danger{shop}}), goesOn},
	}.run(t, asRollback)
}
