package verdict

import (
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestWhichRecordsARevisionMatches(t *testing.T) {
	matched := func(ancestry Ancestry) func(*Replacement) {
		return func(r *Replacement) {
			r.Theirs.Deployed.Matches = []host.Revision{{Commit: "c"}}
			r.Theirs.RolledBack.Matches = r.Theirs.Deployed.Matches
			r.Matches = map[string]Ancestry{"c": ancestry}
		}
	}
	for name, c := range map[string]struct {
		ancestry                 Ancestry
		change                   func(*Replacement)
		deploy, rollback, undoes bool
	}{
		"we lack their commit":         {Lacks, nil, true, true, true},
		"it was squashed":              {Merged, nil, true, true, false},
		"we are out of date":           {Behind, nil, false, true, true},
		"we have it":                   {Contains, nil, false, true, false},
		"git can't tell":               {Untold, nil, false, true, false},
		"they had uncommitted changes": {Contains, func(r *Replacement) { r.Theirs.Deployed.Revision.Dirty = true }, true, true, true},
		"we have uncommitted changes":  {Lacks, func(r *Replacement) { r.Revision.Dirty = true }, false, false, true},
		"they had no revision":         {Lacks, func(r *Replacement) { r.Theirs.Deployed.Revision = nil }, false, true, false},
		"we have no revision":          {Lacks, func(r *Replacement) { r.Revision = nil }, false, false, false},
		"there are no records":         {Lacks, func(r *Replacement) { r.Theirs = host.Origin{} }, false, false, false},
		"the rollback is newer":        {Lacks, func(r *Replacement) { r.Theirs.RolledBack.Time = time.Unix(9, 0) }, true, false, true},
		"we have an earlier match":     {Lacks, matched(Contains), false, false, false},
		"we lack that too":             {Lacks, matched(Lacks), true, true, true},
	} {
		r := Replacement{Ancestry: c.ancestry, Revision: &host.Revision{Commit: "b", Committed: time.Unix(5, 0)}}
		r.Theirs.Deployed = &host.Stamp{Deployer: host.Deployer{User: "ann", Author: "Ann"}, Revision: &host.Revision{Commit: "a"}}
		r.Theirs.RolledBack = &host.Stamp{Time: time.Unix(1, 0)}
		if c.change != nil {
			c.change(&r)
		}
		if deploy, rollback, undoes := MatchesDeploy(r), MatchesRollback(r), UndoesDeploy(r); deploy != c.deploy || rollback != c.rollback || undoes != c.undoes {
			t.Errorf("%s: matches the deploy: %t, matches the rollback: %t, undoes the deploy: %t", name, deploy, rollback, undoes)
		}
	}
}

func TestADisposableRunnerAndItsNamesakes(t *testing.T) {
	at := func(second int64) *host.Revision { return &host.Revision{Committed: time.Unix(second, 0)} }
	for name, c := range map[string]struct {
		theirs  host.Origin
		refused bool
	}{
		"an older commit": {host.Origin{Deployed: &host.Stamp{Revision: at(1)}}, false},
		"a newer commit":  {host.Origin{Deployed: &host.Stamp{Revision: at(9)}}, true},
		"a rollback":      {host.Origin{RolledBack: &host.Stamp{Left: []string{"ours"}}}, true},
	} {
		for _, disposable := range []bool{true, false} {
			r := Replacement{Theirs: c.theirs, We: host.Deployer{Disposable: disposable}, Wanted: "ours", Revision: at(5), Ancestry: Lacks}
			if refused, why := Undoes(r); refused != (c.refused && disposable) {
				t.Errorf("%s, disposable %t: got %t, %q", name, disposable, refused, why)
			}
		}
	}
}
