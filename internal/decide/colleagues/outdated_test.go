package colleagues

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestMayBeOutdated(t *testing.T) {
	type edit = func(*Input)
	then := time.Unix(1e9, 0)
	git := func(a verdict.Ancestry) edit {
		return func(in *Input) { in.Lineage = map[string]Lineage{"/old": {Ancestry: a}} }
	}
	newer := func(in *Input) { in.Source.Revision.Committed = then.Add(time.Hour) }
	onMain := func(in *Input) { in.Source.Branch = host.MainBranch }
	onStaging := func(in *Input) { in.Source.Branch, in.Host.Records[0].Deployed.Branch = "staging", "staging" }
	unrecorded := func(in *Input) { in.Host.Records = nil }
	firstGeneration := func(in *Input) { in.Host.Generation = 1 }
	foreign := func(in *Input) { in.Host.Records[0] = host.Origin{System: "/old", Foreign: &then} }
	fromStorePath := func(in *Input) { in.Host.Records[0].Deployed.Revision = nil }
	for name, tt := range map[string]struct {
		edits []edit
		want  bool
	}{
		"a revert": {[]edit{git(verdict.Contains)}, false},
		"on a host with a specialisation": {[]edit{git(verdict.Contains), func(in *Input) {
			in.Host.Records[0].System, in.Lineage["/old-gui"] = "/old-gui", in.Lineage["/old"]
		}}, false},
		"a revert after a squash":            {[]edit{git(verdict.Merged)}, false},
		"the deployed commit itself":         {[]edit{func(in *Input) { in.Source.Revision.Commit = "theirs" }}, false},
		"an old checkout":                    {[]edit{git(verdict.Behind), onMain}, true},
		"an old checkout with a later date":  {[]edit{git(verdict.Behind), onMain, newer}, true},
		"a new commit on an old branch":      {[]edit{git(verdict.Lacks), newer}, true},
		"main replaces a branch":             {[]edit{git(verdict.Lacks), onMain, newer}, false},
		"a shallow clone of main":            {[]edit{onMain, newer}, false},
		"an old job of main":                 {[]edit{onMain}, true},
		"a shallow clone of the same branch": {[]edit{onStaging, newer}, false},
		"that branch was reset":              {[]edit{git(verdict.Lacks), onStaging, newer}, true},
		"a shallow clone of another branch":  {[]edit{newer}, true},
		"it descends from a match": {[]edit{newer, func(in *Input) {
			in.Host.Records[0].Deployed.Matches = []host.Revision{{Commit: "match"}}
			in.Lineage = map[string]Lineage{"/old": {Ancestry: verdict.Lacks, Matches: map[string]verdict.Ancestry{"match": verdict.Contains}}}
		}}, false},
		"no revision":                   {[]edit{func(in *Input) { in.Source.Revision = nil }}, false},
		"no source":                     {[]edit{func(in *Input) { in.Source = nil }}, false},
		"a fresh image":                 {[]edit{unrecorded, firstGeneration}, false},
		"an image after a rollback":     {[]edit{firstGeneration, func(in *Input) { in.Host.Records[0] = host.Origin{System: "/old", RolledBack: &host.Stamp{}} }}, false},
		"our own first generation":      {[]edit{firstGeneration}, true},
		"a host of another tool":        {[]edit{unrecorded, onMain, newer}, true},
		"another tool since our commit": {[]edit{foreign, onMain}, true},
		"main since the other tool":     {[]edit{foreign, onMain, newer}, false},
		"a branch since the other tool": {[]edit{foreign, newer}, true},
		"main since a store path":       {[]edit{fromStorePath, onMain, newer}, false},
		"a store path since our commit": {[]edit{fromStorePath, onMain}, true},
	} {
		in := new(inputFor())
		in.Host.Generation, in.Lineage = 7, nil
		in.Source = &Source{Revision: &host.Revision{Commit: "ours", Committed: then.Add(-time.Hour)}}
		in.Host.Records = []host.Origin{{System: "/old", Deployed: &host.Stamp{Time: then, Revision: &host.Revision{Commit: "theirs", Committed: then}}}}
		for _, edit := range tt.edits {
			edit(in)
		}
		if got := Decide(*in).MayBeOutdated("/old"); got != tt.want {
			t.Errorf("%s: got %t", name, got)
		}
	}
}
