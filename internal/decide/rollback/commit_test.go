package rollback

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
)

func hashOf(n int) string { return strings.Repeat(fmt.Sprint(n), 40) }

// deployedBy returns a part to which Ann has deployed these commits, each on the day and with the system of its number.
func deployedBy(profile string, commits ...int) Past {
	p := host.Profile{Name: profile}
	for i, n := range commits {
		run := &host.RunRecord{Time: today.AddDate(0, 0, n), Commit: hashOf(n), By: host.Deployer{User: "ann"}}
		p.Changes = append(p.Changes, host.Change{
			Step: host.ChangeSetsDefault, Generation: i + 1, Deploy: hashOf(n), System: system(n), Run: run, Before: verdict.ProfileSnapshot(p),
		})
		p.Generations = append(p.Generations, host.Generation{Number: i + 1, System: system(n), Time: run.Time})
		p.Package, p.Generation = system(n), i+1
	}
	past := PastOf(p)
	past.Commits = tocommit.OfProfile("web", p)
	past.Commits.Part = cmp.Or(profile, nodemap.SystemProfile)
	return past
}

func TestToACommit(t *testing.T) {
	t.Parallel()
	withProfile := func(commits ...int) func(*Input) {
		return func(in *Input) { in.Profiles = []Past{deployedBy("tools", commits...)} }
	}
	rotatedOn := func(day int) func(*Input) {
		return func(in *Input) {
			in.Secrets.Rotations = []host.Change{{Run: &host.RunRecord{Time: today.AddDate(0, 0, day)}, Secrets: []string{"token"}}}
		}
	}
	unchanged := func(*Input) {}
	// The system has had the commits 1, 2, 4 and 5, and another host has had 3.
	for _, tt := range []struct {
		name   string
		commit int
		change func(*Input)
		// want has the targets or the refusal, and then the notes.
		want string
	}{
		{"its own commit", 2, unchanged, "generation 2 (system2) | undoing 2 deploys: 55555555 by ann, 44444444 by ann"},
		{"another host's commit", 3, unchanged, "generation 2 (system2) | undoing 2 deploys: 55555555 by ann, 44444444 by ann"},
		{"already there", 5, unchanged, "generation 4 (system5) | the host already has the system that it had at commit 55555555"},
		{"an unknown commit", 7, unchanged, "no host that answered has a record of commit 77777777; it has changed none of them, or was never deployed from a clean checkout"},
		{"git shows that it came too early", 3, func(in *Input) { in.Request.Commit.Ancestors = []string{hashOf(4)} },
			"the records don't show what the host had at commit 33333333: that commit didn't reach it, and was deployed elsewhere out of order"},
		{"or too late", 3, func(in *Input) { in.Request.Commit.Descendants = []string{hashOf(2)} },
			"the records don't show what the host had at commit 33333333: that commit didn't reach it, and was deployed elsewhere out of order"},
		{"a deleted generation", 2, func(in *Input) { in.System.Commits.Generations = in.System.Commits.Generations[2:] },
			"what the host had at commit 22222222 (system2) is not among its generations"},
		{"another rollback's target doesn't count", 4, func(in *Input) { in.OtherRollbacks = []time.Time{{}} }, "generation 3 (system4) | undoing 1 deploy: 55555555 by ann"},
		{"a profile goes too", 4, withProfile(1, 6),
			"generation 3 (system4), generation 1 of the profile tools | undoing 1 deploy: 55555555 by ann | in the profile tools, undoing 1 deploy: 66666666 by ann"},
		{"a newer profile stays", 4, withProfile(6),
			"generation 3 (system4) | undoing 1 deploy: 55555555 by ann | the profile tools had no generation at commit 44444444, so it stays"},
		{"an unread profile doesn't hold up the system", 4, func(in *Input) { in.Profiles = []Past{PastOf(host.Profile{Name: "tools", Unread: "no user"})} },
			"generation 3 (system4) | undoing 1 deploy: 55555555 by ann"},
		{"a profile's obstacle refuses the node", 4, func(in *Input) { withProfile(1, 6)(in); in.Profiles[0].Commits.Generations = nil },
			"what the profile tools had at commit 44444444 (system1) is not among its generations; to roll back only the system, select web.system"},
		{"a later rotation stays", 4, rotatedOn(5),
			"generation 3 (system4) | undoing 1 deploy: 55555555 by ann | these secrets have changed since that commit, and keep their new values: token"},
		{"the commit's own rotation", 4, rotatedOn(4), "generation 3 (system4) | undoing 1 deploy: 55555555 by ann"},
	} {
		request := &Request{Commit: &Commit{Hash: hashOf(tt.commit)[:8]}}
		in := Input{Request: request, Node: "web", System: new(deployedBy("", 1, 2, 4, 5))}
		tt.change(&in)
		needed := request.NeedsSurvey()
		request.FindCommit([]Plan{Decide(in)}, func() []tocommit.Records { return []tocommit.Records{deployedBy("", 3).Commits} })
		if !needed || request.NeedsSurvey() {
			t.Errorf("%s: it doesn't need exactly one survey", tt.name)
		}

		p := Decide(in)
		end := cmp.Or(p.SelectionRefusal(true), p.SystemRefusal(p.System.To.System, true))
		for _, profile := range p.Profiles {
			end = cmp.Or(end, p.ProfileRefusal(profile.Profile))
		}
		got := strings.Join(slices.Concat([]string{p.Describe()}, p.Notes(Effect{KeepsSystem: p.System.then.IsInPlace, IrreversibleSecrets: p.Rotated()})), " | ")
		if end != nil {
			got = end.Reason.Whole()
		}
		if p.MayHaveNewerSecrets() != strings.HasSuffix(tt.want, "token") {
			t.Errorf("%s: may have newer secrets: %t", tt.name, p.MayHaveNewerSecrets())
		}
		if got != tt.want || p.Candidates() != nil {
			t.Errorf("%s:\n got %s\nwant %s", tt.name, got, tt.want)
		}
	}
}

func TestOtherHostsAreOnlyAskedForAnUnknownCommit(t *testing.T) {
	t.Parallel()
	for commit, want := range map[int]struct {
		asks    bool
		earlier string
	}{2: {false, ""}, 3: {true, ""}, 7: {true, hashOf(3)}} {
		request := &Request{Commit: &Commit{Hash: hashOf(commit), Ancestors: []string{hashOf(6), hashOf(3), hashOf(1)}}}
		asks := false
		request.FindCommit([]Plan{Decide(Input{Request: request, System: new(deployedBy("", 1, 2))})}, func() []tocommit.Records {
			asks = true
			return []tocommit.Records{deployedBy("", 3).Commits}
		})
		if asks != want.asks || request.EarlierCommit() != want.earlier {
			t.Errorf("commit %d: asks is %t, and it offers %q", commit, asks, request.EarlierCommit())
		}
	}
}

func TestOnlyARollbackToACommitMayLeaveAGoodSystem(t *testing.T) {
	leaves := func(isWell bool) func(bool) move {
		return question("leaves a working system", func(w *world) bool { return w.plan().LeavesWorking(isWell) })
	}
	toCommit := func(w *world) { w.request.Commit = &Commit{Hash: hashOf(1)} }
	situations{
		"a host that is well":     {toCommit, leaves(true)(true)},
		"one that is not":         {toCommit, leaves(false)(false)},
		"one whose deploy failed": {toCommit, undoneByGuard, leaves(true)(false)},
		"a plain rollback":        {leaves(true)(false)},
	}.run(t)
}
