package tocommit

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// play reads steps that are separated by commas, and ten minutes apart. A system's first letter is its host, a or b.
//
//	c1 a1 b1     deploys commit c1; "-" is a dirty tree. "a1?" is unreachable, "a1<" rolls back, and "a1!" stays degraded
//	back a1      our rollback; "other a1" is another tool's switch, and "otherback a1" its rollback
//	delete a1    deletes the generation; "cut a" keeps only the last deploy in the history
//	soon         the next step follows after ten seconds; "early" dates it an hour ago, and "laptop" runs it elsewhere
func play(story string) *fleet {
	f := newFleet("a", "b")
	hostOf := func(word string) *machine { return f.hosts[word[0]-'a'] }
	generationOf := func(system string) host.Generation {
		all := hostOf(system).Generations
		return all[slices.IndexFunc(all, func(g host.Generation) bool { return g.System == system })]
	}
	for step := range strings.SplitSeq(story, ", ") {
		words := strings.Fields(step)
		switch words[0] {
		case "soon":
			f.now = f.now.Add(10*time.Second - 10*time.Minute)
			continue
		case "early":
			f.now = f.now.Add(-time.Hour)
			continue
		case "laptop":
			f.deployer = "laptop"
			continue
		case "back":
			f.rollBack(hostOf(words[1]), generationOf(words[1]))
		case "other":
			hostOf(words[1]).install(words[1], f.now)
		case "otherback":
			hostOf(words[1]).switchTo(generationOf(words[1]))
		case "delete":
			hostOf(words[1]).deleteGenerations(words[1])
		case "cut":
			hostOf(words[1]).cutHistory(2)
		default:
			var visits []visit
			for _, word := range words[1:] {
				visits = append(visits, visit{hostOf(word), word[:2], map[string]ending{"?": unreachable, "<": rollsBack, "!": staysDegraded}[word[2:]]})
			}
			f.deploy(strings.TrimPrefix(words[0], "-"), visits...)
		}
		f.now = f.now.Add(10 * time.Minute)
	}
	return f
}

func TestWhatAHostHadAtACommit(t *testing.T) {
	t.Parallel()
	// Each row asks what host b had at commit c2.
	for _, tt := range []struct {
		name, story, system string
		obstacle            Obstacle
	}{
		{"its own system", "c1 b1, c2 b2, c3 b3", "b2", 0},
		{"the newest of its own", "c2 b1, c2 b2, c3 b3", "b2", 0},
		{"the newest good one", "c2 b1, c2 b2<, c3 b3", "b1", 0},
		{"one that was rolled back from", "c1 b1, c2 b2, back b1", "b2", 0},
		{"only a deploy record is left", "c2 b2, c3 b3, cut b", "b2", 0},
		{"the newest of two deploy records", "c2 b1, c2 b2, c3 b3, cut b", "b2", 0},
		{"unchanged", "c1 b1, c2 a2 b1, c3 b3", "b1", 0},
		{"unreachable", "c1 b1, c2 a2 b2?, c3 b3", "b1", 0},
		{"not selected", "c1 b1, c2 a2, c3 b3", "b1", 0},
		{"never deployed before", "c2 a2, c3 b3", "b0", 0},
		{"failed and rolled back", "c1 b1, c2 b2<, c3 b3", "b1", 0},
		{"a rollback before the commit", "c1 b1, c4 b4, back b1, c2 a2, c3 b3", "b1", 0},
		{"a rollback after the commit", "c1 b1, c4 b4, c2 a2, back b1", "b4", 0},
		{"a dirty tree before the commit", "c1 b1, - b5, c2 a2, c3 b3", "b5", 0},
		{"a dirty tree after the commit", "c2 b2, - b5", "b2", 0},
		{"another tool before the commit", "c1 b1, other b7, c2 a2, c3 b3", "b7", 0},
		{"another tool after an unchanged deploy", "c1 b1, c2 a2 b1, other b7", "b1", 0},
		{"another tool came and went afterwards", "c1 b1, c2 a2, other b7, otherback b1, c3 b3", "b1", 0},
		{"the commit was tried early on another host", "c4 b4, c2 a2, c1 b1, c2 a3 b1, c3 b3", "b1", 0},
		{"another host caught up later", "c1 b1, c2 a2 b1, c3 b3, c2 a4", "b1", 0},
		{"a cut history, but unchanged", "c1 b1, c2 a2 b1, c3 b3, cut b", "b1", 0},
		{"one machine's quick runs", "c1 b1, soon, c2 a2, soon, c3 b3", "b1", 0},

		{"never deployed", "c1 b1, c3 b3", "", NotRecorded},
		{"two commits with these digits", "c2a b1, c2b b2", "", Ambiguous},
		{"its generation is deleted", "c2 b1, c2 b2, c3 b3, delete b2", "b2", Gone},
		{"the earlier generation is deleted", "c1 b1, c2 a2, c3 b3, delete b1", "b1", Gone},
		{"the system has failed since", "c1 b1, c2 a2 b1, c3 b3, c4 b1<", "b1", Bad},
		{"left degraded", "c1 b1, c2 b2!, c3 b3", "", Unsettled},
		{"a cut history", "c1 b1, c2 a2, c3 b3, cut b", "", BeyondRecords},
		{"another tool afterwards", "c1 b1, c2 a2, other b7", "", OtherTool},
		{"another tool's rollback has no time", "c1 b1, c4 b4, otherback b1, c2 a2", "", OtherTool},
		{"another tool came before and went", "c1 b1, other b7, c2 a2, otherback b1, c3 b3", "", OtherTool},
		{"another tool just before", "c1 b1, other b7, soon, c2 a2, c3 b3", "", OtherTool},
		{"another machine just before", "c1 b1, soon, laptop, c2 a2, c3 b3", "", Overlap},
		{"another machine just after", "c1 b1, c2 a2, soon, laptop, c3 b3", "", Overlap},
		{"a wrong clock", "c1 b1, c2 a2, c3 b3, early, c4 b4", "", Overlap},
		{"deployed twice", "c1 b1, c2 a2, c3 b3, c2 a4", "", Repeated},
	} {
		records := play(tt.story).records()
		if got := records[1].At(Survey("c2", records)); got.System != tt.system || got.Obstacle != tt.obstacle {
			t.Errorf("%s: got %+v, want %q and obstacle %d", tt.name, got, tt.system, tt.obstacle)
		}
	}
}

func TestWhatARollbackUndoes(t *testing.T) {
	t.Parallel()
	for story, want := range map[string]string{
		"c2 b2":                                "",
		"c2 b2, c3 b3, c4 b4":                  "c4 c3",
		"c2 a2, c3 b3":                         "c3",
		"c2 b2, c3 b3<, c4 b4":                 "c4",
		"c2 b2, c3 b3, c4 b4!":                 "c4 c3",
		"c2 b2, c3 b3, c4 b4, back b3":         "c3",
		"c2 b2, c3 b3, back b2, c4 b4":         "c4",
		"c2 b2, c3 b3, back b2, back b3":       "c3",
		"c2 b2, c3 b3, c4 b4, otherback b3":    "c3",
		"c2 b2, other b7, c3 b3":               "c3 other",
		"c2 b2, - b5, other b7":                "other dirty",
		"c1 b1, c2 b2, back b1":                "",
		"c2 b2, c3 b3, c4 b2, c5 b5":           "c5",
		"c2 b2, c3 b3, c4 b4, cut b":           "c4",
		"c1 b1, c2 b2, c3 b3, back b0, c4 b4!": "c4",
	} {
		records := play(story).records()
		target := records[1].At(Survey("c2", records))
		var got []string
		for _, d := range target.Undoes {
			switch {
			case d.ByOtherTool:
				got = append(got, "other")
			case d.Commit == "":
				got = append(got, "dirty")
			default:
				got = append(got, d.Commit[:2])
			}
		}
		if strings.Join(got, " ") != want || target.Obstacle != 0 || target.IsInPlace != (story == "c2 b2") {
			t.Errorf("%s: got %q in %+v, want %q", story, got, target, want)
		}
	}
}

func TestACommitThatFoundItsSystemInPlace(t *testing.T) {
	t.Parallel()
	f := play("c1 a1 b1, - b2")
	f.hosts[1].Origins = []host.Origin{{System: "b2", Deployed: &host.Stamp{Matches: []host.Revision{{Commit: hashOf("c2")}}}}}
	records := f.records()
	commit := Survey("c2", records)
	if got := records[1].At(commit); got.System != "b2" || !got.IsInPlace {
		t.Errorf("b gets %+v", got)
	}
	if got := records[0].At(commit); got.Obstacle != BeyondRecords {
		t.Errorf("nothing dates the commit, but a gets %+v", got)
	}
}

func TestAProfileThatCameLater(t *testing.T) {
	t.Parallel()
	f := play("c2 a2")
	first := host.Change{Deploy: "later", System: "home1", Step: host.ChangeSetsDefault, Generation: 1, Run: &host.RunRecord{Time: f.now}}
	home := OfProfile("a", host.Profile{
		Name: "home", Package: "home1", Generation: 1, Changes: []host.Change{first},
		Generations: []host.Generation{{Number: 1, System: "home1", Time: f.now}},
	})
	if got := home.At(Survey("c2", f.records())); got.Obstacle != NothingYet {
		t.Errorf("got %+v", got)
	}
}

func TestACommitThatWasDeployedOutOfTurn(t *testing.T) {
	t.Parallel()
	for story, want := range map[string]Target{
		"c1 b1, c2 a2, c3 b3":                  {System: "b1"},
		"c1 b1, c3 a3 b3, c2 a2":               {Obstacle: OutOfTurn},
		"c1 b1, c3 a3 b3, back b1, c2 a2":      {System: "b1"},
		"c1 b1, c3 b3, c4 b1, c2 a2":           {System: "b1"},
		"c1 a1, c2 a2, c1 b1, c3 b3":           {Obstacle: OutOfTurn},
		"c1 a1, c2 a2, c1 b1, c2 a4 b1, c3 b3": {System: "b1"},
		"c0 b5, c2 a2, c3 b3, c1 b1":           {System: "b5"},
	} {
		records := play(story).records()
		for _, name := range []string{"c0", "c1", "c2", "c3", "c4"} { // each is a day newer than the one before
			revision := &host.Revision{Commit: hashOf(name), Committed: time.Unix(1e9, 0).AddDate(0, 0, int(name[1]))}
			records[0].Origins = append(records[0].Origins, host.Origin{System: "a9", Deployed: &host.Stamp{Matches: []host.Revision{*revision}}})
		}
		if got := records[1].At(Survey("c2", records)); got.System != want.System || got.Obstacle != want.Obstacle {
			t.Errorf("%s: got %+v, want %+v", story, got, want)
		}
	}
}

func TestACommitThatChangedOnlySecrets(t *testing.T) {
	t.Parallel()
	f := play("c1 a1 b1")
	f.hosts[0].SecretFacts.Rotations = []host.Change{{Run: &host.RunRecord{Time: f.now, Commit: hashOf("c2"), By: host.Deployer{Machine: f.deployer}}}}
	f.now = f.now.Add(time.Hour)
	f.deploy("c3", visit{f.hosts[1], "b3", succeeds})
	records := f.records()
	if got := records[1].At(Survey("c2", records)); got.System != "b1" || got.Obstacle != 0 {
		t.Errorf("got %+v", got)
	}
}

func TestTheSpecialisationAtACommit(t *testing.T) {
	t.Parallel()
	f := play("c2 b2, c3 b3")
	for i, c := range f.hosts[1].Changes {
		f.hosts[1].Changes[i].Specialisation = "before " + c.System
	}
	records := f.records()
	if got := records[1].At(Survey("c2", records)).Specialisation; got == nil || *got != "before b3" {
		t.Errorf("at c2, got %v", got)
	}
	if got := records[1].At(Survey("c3", records)).Specialisation; got != nil {
		t.Errorf("no deploy has followed c3, but got %q", *got)
	}
	f = play("c1 b1, c2 a2")
	b := f.hosts[1]
	b.Changes = append(b.Changes, b.Changes...)
	for i := 2; i < len(b.Changes); i++ { // a second run of c2 has changed only b's specialisation
		c := &b.Changes[i]
		run := *c.Run
		run.Time, run.Commit = f.now, hashOf("c2")
		c.Deploy, c.Run, c.Before = "second", &run, b.snapshot()
	}
	records = f.records()
	if got := records[1].At(Survey("c2", records)).Specialisation; got != nil {
		t.Errorf("b has c2's specialisation already, but got %q", *got)
	}
}
