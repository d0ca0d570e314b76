package verdict

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

func TestUndoes(t *testing.T) {
	at := func(hour int) time.Time { return time.Date(2026, 1, 31, hour, 0, 0, 0, time.UTC) }
	commit := func(name string, hour int) *host.Revision { return &host.Revision{Commit: name, Committed: at(hour)} }
	me, bob := host.Deployer{User: "ann", Machine: "desk", Author: "Ann"}, host.Deployer{User: "bob", Machine: "lap", Author: "Bob"}
	// Whatever happened to the host happened at ten.
	ten := at(10)
	a, b, early, late := commit("a", 7), commit("b", 8), commit("c", 9), commit("d", 11)
	dirty := &host.Revision{Commit: "b", Committed: at(8), Dirty: true}
	by := func(who host.Deployer, r *host.Revision) host.Origin {
		return host.Origin{Deployed: &host.Stamp{Deployer: who, Time: ten, Revision: r}}
	}
	back := func(who host.Deployer, left string, to host.Origin) host.Origin {
		to.RolledBack = &host.Stamp{Deployer: who, Time: ten, Left: []string{left}}
		return to
	}
	matched := func(o host.Origin, r *host.Revision) host.Origin {
		cmp.Or(o.RolledBack, o.Deployed).Matches = []host.Revision{*r}
		return o
	}
	from := func(branch string, o host.Origin) host.Origin {
		o.Deployed.Branch = branch
		return o
	}
	const goes, notes, refuses = "goes", "notes", "refuses"
	for _, c := range []struct {
		name     string
		theirs   host.Origin
		ours     *host.Revision
		ancestry Ancestry
		want     string
	}{
		{"a fresh host", host.Origin{}, a, Untold, goes},
		{"not pulled, though committed later", by(bob, b), late, Lacks, refuses},
		{"fetched, but not pulled", by(bob, b), late, Behind, refuses},
		{"squashed", by(bob, b), late, Merged, notes},
		{"after a match", matched(by(bob, b), early), late, Lacks, goes},
		{"before a match", matched(by(bob, b), late), early, Lacks, refuses},
		{"an old job after an older one has matched", matched(by(bob, early), a), b, Lacks, refuses},
		{"put back after a revert", matched(back(bob, wanted, by(me, a)), late), commit("e", 12), Untold, goes},
		{"an old job after a revert", matched(back(bob, wanted, by(me, a)), late), early, Untold, refuses},
		{"pulled", by(bob, b), early, Contains, goes},
		{"pulled, with a clock that is behind", by(bob, b), a, Contains, goes},
		{"the same system", host.Origin{System: wanted, Deployed: by(bob, b).Deployed}, a, Lacks, goes},
		{"my amended commit", by(me, b), late, Lacks, goes},
		{"my dirty tree, and now an old commit", by(me, dirty), a, Lacks, goes},
		{"my commit on another machine", by(host.Deployer{User: "ann", Machine: "lap", Author: "Ann"}, b), late, Lacks, refuses},
		{"my dirty tree on another machine", by(host.Deployer{User: "ann", Machine: "lap", Author: "Ann"}, dirty), b, Contains, notes},
		{"another account on my machine", by(host.Deployer{User: "ci", Machine: "desk"}, b), late, Lacks, refuses},
		{"my deploy from before I set user.name", by(host.Deployer{User: "ann", Machine: "desk"}, b), late, Lacks, goes},
		{"a colleague's dirty tree in a shared account", by(host.Deployer{User: "ann", Machine: "desk", Author: "Bob"}, dirty), b, Contains, refuses},
		{"a namesake's dirty tree", by(host.Deployer{User: "ann2", Machine: "lap", Author: "Ann"}, dirty), b, Contains, refuses},
		{"a shared account", by(host.Deployer{User: "ann", Machine: "desk", Author: "Bob"}, b), late, Lacks, refuses},
		{"shallow, committed during the last pipeline", from(host.MainBranch, by(bob, b)), early, Untold, goes},
		{"shallow, after a hotfix", from("hotfix", by(bob, b)), early, Untold, notes},
		{"shallow, after a commit that wasn't pushed", by(bob, b), early, Untold, notes},
		{"shallow, an old pipeline", by(bob, b), a, Untold, refuses},
		{"shallow, the same second", by(bob, b), commit("e", 8), Untold, refuses},
		{"remote flake, the same commit", by(bob, b), b, Untold, goes},
		{"their dirty tree", by(bob, dirty), late, Contains, refuses},
		{"their dirty tree, committed since", by(bob, dirty), late, Continues, notes},
		{"their dirty tree, shallow and earlier", by(bob, dirty), early, Untold, refuses},
		{"their dirty tree, shallow and later", by(bob, dirty), late, Untold, notes},
		{"a pipeline's dirty tree", by(host.Deployer{User: "runner"}, dirty), late, Contains, notes},
		{"we have no git", by(bob, b), nil, Untold, notes},
		{"they had no git", by(bob, nil), a, Untold, notes},
		{"another tool after my commit", host.Origin{Foreign: &ten}, early, Untold, refuses},
		{"the same, and I have edited a file", host.Origin{Foreign: &ten}, dirty, Untold, notes},
		{"another tool before my commit", host.Origin{Foreign: &ten}, late, Untold, notes},
		{"another tool, built here", host.Origin{Foreign: &ten}, early, Untold, goes},
		{"another tool, and we have no git", host.Origin{Foreign: &ten}, nil, Untold, notes},
		{"their rollback", back(bob, oldSystem, by(me, a)), early, Contains, refuses},
		{"their rollback, and a fix", back(bob, oldSystem, by(me, a)), late, Contains, notes},
		{"their rollback, and a commit for another host", back(bob, wanted, by(me, a)), late, Contains, refuses},
		{"their rollback, and we have no git", back(bob, wanted, host.Origin{}), nil, Untold, notes},
		{"their rollback in the second of my commit", back(bob, oldSystem, by(me, a)), commit("e", 10), Contains, refuses},
		{"their rollback to what I never pulled", back(bob, oldSystem, by(bob, b)), late, Lacks, refuses},
		{"my rollback", back(me, wanted, by(bob, a)), b, Contains, goes},
		{"my rollback to what I never pulled", back(me, oldSystem, by(bob, b)), late, Lacks, refuses},
	} {
		refuse, why := Undoes(Replacement{Theirs: c.theirs, InStore: strings.HasSuffix(c.name, "built here"), We: me, Wanted: wanted, Revision: c.ours, Ancestry: c.ancestry})
		if refuse != (c.want == refuses) || (why == "") != (c.want == goes) {
			t.Errorf("%s: refuse is %v (%q), want that it %s", c.name, refuse, why, c.want)
		}
	}
}

func TestTheMainBranchWins(t *testing.T) {
	at := func(hour int) time.Time { return time.Date(2026, 1, 31, hour, 0, 0, 0, time.UTC) }
	const silent, named, refused = "silent", "named", "refused"
	dirty := func(r *Replacement) { r.Theirs.Deployed.Revision.Dirty = true }
	branches := func(theirs, ours string) func(*Replacement) {
		return func(r *Replacement) { r.Theirs.Deployed.Branch, r.Branch = theirs, ours }
	}
	matchedAt := func(hour int) func(*Replacement) {
		return func(r *Replacement) {
			r.Theirs.Deployed.Matches = []host.Revision{{Commit: "squash", Committed: at(hour)}}
			r.Matches = map[string]Ancestry{"squash": Behind}
		}
	}
	// Bob deployed at ten, and our own commit is from noon.
	for name, c := range map[string]struct {
		ancestry Ancestry
		reached  time.Time
		change   func(*Replacement)
		want     string
	}{
		"main has moved":                  {Lacks, at(11), nil, named},
		"main has not moved":              {Lacks, at(9), nil, refused},
		"it moved as they deployed":       {Lacks, at(10), nil, refused},
		"no main branch is known":         {Lacks, time.Time{}, nil, refused},
		"we have their commit":            {Contains, at(11), nil, silent},
		"main has merged it after ours":   {Behind, at(11), nil, refused},
		"main has squashed it after ours": {Lacks, at(11), matchedAt(12), refused},
		"an older commit has matched":     {Lacks, at(11), matchedAt(9), named},
		"uncommitted changes":             {Contains, at(11), dirty, named},
		"and main has not moved":          {Contains, at(9), dirty, refused},
		"a rollback has restored their system": {Lacks, at(11), func(r *Replacement) {
			r.Theirs.RolledBack = &host.Stamp{Time: at(11)}
		}, named},
		"shallow, after a hotfix":            {Untold, at(12), branches("hotfix", host.MainBranch), named},
		"shallow, after main":                {Untold, at(12), branches(host.MainBranch, host.MainBranch), silent},
		"shallow, after another branch":      {Untold, time.Time{}, branches("hotfix", "production"), named},
		"a pipeline for a production branch": {Untold, time.Time{}, branches("production", "production"), silent},
		"a hotfix, deployed by its commit":   {Untold, time.Time{}, branches(host.NoBranch, host.NoBranch), named},
		"a pipeline for tags": {Untold, time.Time{}, func(r *Replacement) {
			branches(host.NoBranch, host.NoBranch)(r)
			r.We = r.Theirs.Deployed.Deployer
			r.We.Machine = "another runner"
		}, silent},
	} {
		r := Replacement{Wanted: wanted, Ancestry: c.ancestry, ReachedMain: c.reached, Revision: &host.Revision{Commit: "b", Committed: at(12)}}
		r.Theirs.Deployed = &host.Stamp{Deployer: host.Deployer{User: "bob", Author: "Bob"}, Time: at(10), Revision: &host.Revision{Commit: "a", Committed: at(8)}}
		if c.change != nil {
			c.change(&r)
		}
		refuse, why := Undoes(r)
		if refuse != (c.want == refused) || (why == "") != (c.want == silent) || strings.Contains(why, "replaces the work of Bob") != (c.want == named) {
			t.Errorf("%s: refuse is %t (%q), want %s", name, refuse, why, c.want)
		}
	}
}

func TestOwnDeployFromACheckoutWithoutAnAuthor(t *testing.T) {
	earlier := &host.Stamp{Deployer: host.Deployer{User: "ann", Machine: "desk", Author: "Ann"}}
	refuse, why := Undoes(Replacement{Theirs: host.Origin{Deployed: earlier}, We: host.Deployer{User: "ann", Machine: "desk"}, Wanted: wanted})
	if refuse || why != "" {
		t.Errorf("got %t, %q", refuse, why)
	}
}

func TestUndoingOnesOwnCommit(t *testing.T) {
	runner, bob := host.Deployer{User: "ci", Machine: "runner"}, host.Deployer{User: "bob", Machine: "lap"}
	older := &host.Revision{Commit: "a", Committed: time.Unix(1, 0)}
	newer := &host.Revision{Commit: "b", Committed: time.Unix(2, 0)}
	for name, c := range map[string]struct {
		deployed *host.Stamp
		ours     *host.Revision
		ancestry Ancestry
		want     bool
	}{
		"an old job runs again":        {&host.Stamp{Deployer: runner, Revision: newer}, older, Untold, true},
		"the same job runs again":      {&host.Stamp{Deployer: runner, Revision: newer}, newer, Untold, false},
		"the next job":                 {&host.Stamp{Deployer: runner, Revision: older}, newer, Untold, false},
		"a descendant with a bad date": {&host.Stamp{Deployer: runner, Revision: newer}, older, Contains, false},
		"a colleague's commit":         {&host.Stamp{Deployer: bob, Revision: newer}, older, Lacks, false},
		"a store path":                 {&host.Stamp{Deployer: runner, Revision: newer}, nil, Untold, false},
		"a fresh host":                 {nil, older, Untold, false},
	} {
		r := Replacement{Theirs: host.Origin{Deployed: c.deployed}, We: runner, Revision: c.ours, Ancestry: c.ancestry}
		if got := UndoesOwnCommit(r); got != c.want {
			t.Errorf("%s: got %v", name, got)
		}
	}
}
