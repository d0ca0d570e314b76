package job

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/danger"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestMayBeOutdated(t *testing.T) {
	type edit = func(*Plan)
	then := time.Unix(1e9, 0)
	git := func(a verdict.Ancestry) edit {
		return func(p *Plan) { p.Lineage = map[string]Lineage{"/old": {Ancestry: a}} }
	}
	newer := func(p *Plan) { p.Source.Revisions["web"].Committed = then.Add(time.Hour) }
	onMain := func(p *Plan) { p.Source.Branch = host.MainBranch }
	onStaging := func(p *Plan) { p.Source.Branch, p.Host.Origins[0].Deployed.Branch = "staging", "staging" }
	unrecorded := func(p *Plan) { p.Host.Origins = nil }
	firstGeneration := func(p *Plan) { p.Host.Generation = 1 }
	foreign := func(p *Plan) { p.Host.Origins[0] = host.Origin{System: "/old", Foreign: &then} }
	fromStorePath := func(p *Plan) { p.Host.Origins[0].Deployed.Revision = nil }
	planned := func(planned report.Planned) edit {
		return func(p *Plan) { p.Planned = map[string]report.Planned{"web": planned} }
	}
	for name, tt := range map[string]struct {
		edits []edit
		want  bool
	}{
		"a revert":                           {[]edit{git(verdict.Contains)}, false},
		"a revert after a squash":            {[]edit{git(verdict.Merged)}, false},
		"the deployed commit itself":         {[]edit{func(p *Plan) { p.Source.Revisions["web"].Commit = "theirs" }}, false},
		"an old checkout":                    {[]edit{git(verdict.Behind), onMain}, true},
		"an old checkout with a later date":  {[]edit{git(verdict.Behind), onMain, newer}, true},
		"a new commit on an old branch":      {[]edit{git(verdict.Lacks), newer}, true},
		"main replaces a branch":             {[]edit{git(verdict.Lacks), onMain, newer}, false},
		"a shallow clone of main":            {[]edit{onMain, newer}, false},
		"an old job of main":                 {[]edit{onMain}, true},
		"a shallow clone of the same branch": {[]edit{onStaging, newer}, false},
		"that branch was reset":              {[]edit{git(verdict.Lacks), onStaging, newer}, true},
		"a shallow clone of another branch":  {[]edit{newer}, true},
		"it descends from a match": {[]edit{newer, func(p *Plan) {
			p.Host.Origins[0].Deployed.Matches = []host.Revision{{Commit: "match"}}
			p.Lineage = map[string]Lineage{"/old": {Ancestry: verdict.Lacks, Matches: map[string]verdict.Ancestry{"match": verdict.Contains}}}
		}}, false},
		"no revision":                   {[]edit{func(p *Plan) { p.Source.Revisions = nil }}, false},
		"no source":                     {[]edit{func(p *Plan) { p.Source = nil }}, false},
		"a fresh image":                 {[]edit{unrecorded, firstGeneration}, false},
		"an image after a rollback":     {[]edit{firstGeneration, func(p *Plan) { p.Host.Origins[0] = host.Origin{System: "/old", RolledBack: &host.Stamp{}} }}, false},
		"our own first generation":      {[]edit{firstGeneration}, true},
		"a host of another tool":        {[]edit{unrecorded, onMain, newer}, true},
		"another tool since our commit": {[]edit{foreign, onMain}, true},
		"main since the other tool":     {[]edit{foreign, onMain, newer}, false},
		"a branch since the other tool": {[]edit{foreign, newer}, true},
		"main since a store path":       {[]edit{fromStorePath, onMain, newer}, false},
		"a store path since our commit": {[]edit{fromStorePath, onMain}, true},
		"a saved plan has let it pass":  {[]edit{planned(report.Planned{Built: true})}, false},
		"a saved plan has not looked":   {[]edit{planned(report.Planned{})}, true},
		"a saved plan has shown it":     {[]edit{planned(report.Planned{Built: true, Dangers: []danger.Danger{{Name: danger.OlderNixpkgs}}})}, true},
	} {
		p := &Plan{Job: Job{Policy: PolicyOf(Options{})}}
		p.Node.Name, p.Host.Generation = "web", 7
		p.Source = &Source{Revisions: map[string]*host.Revision{"web": {Commit: "ours", Committed: then.Add(-time.Hour)}}}
		p.Host.Origins = []host.Origin{{System: "/old", Deployed: &host.Stamp{Time: then, Revision: &host.Revision{Commit: "theirs", Committed: then}}}}
		for _, edit := range tt.edits {
			edit(p)
		}
		if got := p.MayBeOutdated("/old"); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
