package colleagues

import (
	"cmp"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

var noon = time.Date(2026, 1, 31, 12, 0, 0, 0, time.UTC)

func byAnn() *host.Stamp {
	return &host.Stamp{Deployer: host.Deployer{User: "ann"}, Time: noon.Add(-time.Hour), Revision: &host.Revision{Commit: "a", Committed: noon.Add(-time.Hour)}}
}

type change = func(*Input)

// inputFor begins with Bob's deploy of /new. The host has /old, from a commit of Ann's that he lacks.
func inputFor(changes ...change) Input {
	lacks := Lineage{Ancestry: verdict.Lacks}
	in := Input{
		Source:   &Source{Deployer: host.Deployer{User: "bob"}, Node: "web", Revision: &host.Revision{Commit: "b", Committed: noon}, Repository: "/flake"},
		Protects: true, ActivatesProfiles: true,
		System: System{Toplevel: "/new", IsDue: true, IsDeployed: true, Activates: true, Boots: true},
		Host: Host{
			Running: "/old", Default: "/old", Records: []host.Origin{{System: "/old", Deployed: byAnn()}},
			BaseOf: func(system string) string { return strings.TrimSuffix(system, "-gui") },
			Story:  func(o host.Origin) string { return "the story of " + o.System },
		},
		Lineage: map[string]Lineage{"/old": lacks, "/new": lacks, "/tools-1": lacks},
	}
	for _, c := range changes {
		c(&in)
	}
	return in
}

func git(ancestry verdict.Ancestry) change {
	return func(in *Input) {
		for system := range in.Lineage {
			in.Lineage[system] = Lineage{Ancestry: ancestry}
		}
	}
}

func hasOurSystem(in *Input) {
	in.System.IsDue = false
	in.Host.Running, in.Host.Default, in.Host.Records[0].System = "/new", "/new", "/new"
}

func tools(pkg string) change {
	return func(in *Input) {
		in.Profiles = []Profile{{Has: host.Profile{Name: "tools", Package: "/tools-1", Deployed: byAnn()}, Package: pkg}}
	}
}

func rollsBack(in *Input)  { in.Protects, in.System.IsDeployed = false, false }
func unrecorded(in *Input) { in.Host.Records = nil }
func rolledBackTo(in *Input) {
	in.Host.Records[0].Deployed, in.Host.Records[0].RolledBack = nil, &host.Stamp{Deployer: host.Deployer{User: "ann"}, Time: noon.Add(time.Hour)}
}

func TestWhatADeployMustNotReplace(t *testing.T) {
	onlyTests := func(in *Input) { in.System.Boots = false }
	onlyDefault := func(in *Input) { in.Host.Running = "/other" }
	foreign := func(in *Input) {
		in.Host.ForeignRollback = host.Origin{System: "/old", RolledBack: &host.Stamp{Time: noon.Add(time.Hour)}}
	}
	ownNewer := func(in *Input) {
		record := in.Host.Records[0].Deployed
		record.Deployer, record.Revision.Committed = in.Source.Deployer, noon.Add(time.Hour)
	}
	work, rollback := cause.Cause{Kind: cause.OthersWork}, cause.Cause{Kind: cause.OthersRollback}
	for name, tt := range map[string]struct {
		changes []change
		refusal cause.Cause
		note    string
	}{
		"a colleague's commit":           {nil, work, ""},
		"which git pull would bring":     {[]change{func(in *Input) { in.Lineage["/old"] = Lineage{Ancestry: verdict.Lacks, CanPull: true} }}, cause.Cause{Kind: cause.OthersWork, Subject: "/flake"}, ""},
		"not one that we have":           {[]change{git(verdict.Contains)}, cause.Cause{}, ""},
		"not with --overwrite":           {[]change{func(in *Input) { in.MayOverwrite = true }}, cause.Cause{}, "overwriting: the story of /old"},
		"not in a rollback":              {[]change{rollsBack}, cause.Cause{}, ""},
		"not without a source":           {[]change{func(in *Input) { in.Source = nil }}, cause.Cause{}, ""},
		"a doubt is only a note":         {[]change{func(in *Input) { in.Source.Revision = nil }}, cause.Cause{}, "no revision to compare"},
		"and so is our own newer one":    {[]change{ownNewer}, cause.Cause{}, "replaces it with the older revision"},
		"not if the system isn't due":    {[]change{func(in *Input) { in.System.IsDue = false }}, cause.Cause{}, ""},
		"not our own specialisation":     {[]change{func(in *Input) { in.Host.Records[0].System = "/new-gui" }, git(verdict.Lacks)}, cause.Cause{}, ""},
		"a test replaces what runs":      {[]change{onlyTests}, work, ""},
		"but not the default":            {[]change{onlyTests, onlyDefault}, cause.Cause{}, ""},
		"which a switch does":            {[]change{onlyDefault}, work, ""},
		"a boot entry replaces both":     {[]change{func(in *Input) { in.System.Activates = false }}, work, ""},
		"a copy replaces neither":        {[]change{onlyTests, func(in *Input) { in.System.Activates = false }}, cause.Cause{}, ""},
		"a colleague's rollback":         {[]change{rolledBackTo}, rollback, ""},
		"another tool's rollback":        {[]change{unrecorded, foreign}, rollback, ""},
		"to a system with a record":      {[]change{git(verdict.Contains), foreign}, rollback, ""},
		"the missing commit comes first": {[]change{foreign}, work, ""},
		"a colleague's profile":          {[]change{unrecorded, tools("/tools-2")}, work, ""},
		"not the same package":           {[]change{unrecorded, tools("/tools-1")}, cause.Cause{}, ""},
		"not if the goal leaves it out":  {[]change{unrecorded, tools("/tools-2"), func(in *Input) { in.ActivatesProfiles = false }}, cause.Cause{}, ""},
		"nor without a revision":         {[]change{unrecorded, tools("/tools-2"), func(in *Input) { in.Source.Revision = nil }}, cause.Cause{}, ""},
	} {
		check := Decide(inputFor(tt.changes...)).Check()
		notes, refusal := check.Notes, check.Refusal
		said := strings.Join(notes.Whole(), "\n")
		why := cmp.Or(refusal, &verdict.Decision{}).Cause
		if why != tt.refusal || !strings.Contains(said, tt.note) || (said == "") != (tt.note == "") {
			t.Errorf("%s: ends with %+v, and notes %q", name, refusal, said)
		}
	}
}

func TestWhichRecordsAreUpdated(t *testing.T) {
	isMerged := git(verdict.Merged)
	isDue := func(in *Input) { in.System.IsDue = true }
	afterRollback := func(in *Input) { rolledBackTo(in); in.Source.Revision.Committed = noon.Add(2 * time.Hour) }
	newCheck := func(in *Input) {
		in.Host.Records[0].Deployed.Checks = []uint32{}
		in.Source.Steps = []nodemap.Step{{Name: "health", Check: &nodemap.Check{Port: 80}}}
	}
	foreign := func(in *Input) {
		in.Host.ForeignRollback = host.Origin{System: "/new", RolledBack: &host.Stamp{Time: noon.Add(-time.Minute)}}
	}
	for name, tt := range map[string]struct {
		changes      []change
		otherSecrets bool
		want         string
	}{
		"our commit gives her system":        {[]change{isMerged}, false, "deployed /new"},
		"not while it protects her secrets":  {[]change{isMerged}, true, ""},
		"which a profile's never does":       {[]change{isMerged, unrecorded, tools("/tools-1")}, true, "deployed /tools-1"},
		"not if the system gets a new one":   {[]change{isMerged, isDue}, false, ""},
		"not for a goal that deploys none":   {[]change{isMerged, func(in *Input) { in.System.IsDeployed = false }}, false, ""},
		"that of a rollback":                 {[]change{afterRollback}, false, "rolled-back /new"},
		"even if the system is due":          {[]change{afterRollback, isDue}, false, "rolled-back /new"},
		"but not if another one runs by now": {[]change{afterRollback, isDue, func(in *Input) { in.Host.Running = "/test" }}, false, ""},
		"another tool's gets a first record": {[]change{unrecorded, foreign}, false, "rolled-back /new as a whole"},
		"a new check":                        {[]change{newCheck}, true, "deployed /new"},
	} {
		p := Decide(inputFor(append([]change{hasOurSystem}, tt.changes...)...))
		var got []string
		for _, u := range p.Updates(tt.otherSecrets) {
			got = append(got, u.Kind+" "+u.System)
			if u.Replaces {
				got = append(got, "as a whole")
			}
			if !strings.Contains(u.Line, `"commit":"b"`) && !strings.HasPrefix(u.Line, `{"checks":`) {
				t.Errorf("%s: adds %s", name, u.Line)
			}
		}
		if strings.Join(got, " ") != tt.want || (tt.want != "" && len(p.Compared()) != 1) {
			t.Errorf("%s: updates %q, and compares %+v", name, got, p.Compared())
		}
	}
}

func TestWhatAJobRecords(t *testing.T) {
	bob, ours := host.Deployer{User: "bob"}, &host.Revision{Commit: "b", Committed: noon}
	onMain := func(in *Input) { in.Source.Branch = host.MainBranch }
	afterTest := func(in *Input) { in.Host.Running = "/test" }
	toolsRollBack := func(in *Input) { in.Profiles[0].RollsBack = true }
	left := func(systems ...string) string {
		return host.Stamp{Deployer: bob, Node: "web", Time: noon, Left: systems}.Line()
	}
	for name, tt := range map[string]struct {
		changes []change
		want    string
	}{
		"a deploy":               {[]change{onMain}, host.Stamp{Deployer: bob, Node: "web", Time: noon, Revision: ours, Branch: host.MainBranch, Checks: []uint32{}}.Line()},
		"a rollback":             {[]change{rollsBack, tools("/tools-1")}, left("/old")},
		"from a test":            {[]change{rollsBack, afterTest}, left("/test", "/old")},
		"with a profile":         {[]change{rollsBack, tools("/tools-0"), toolsRollBack}, left("/old", "/tools-1")},
		"nothing, if up to date": {[]change{func(in *Input) { in.IsUpToDate = true }}, ""},
		"the system keeps Ann's": {[]change{hasOurSystem}, ""},
	} {
		if got := Decide(inputFor(tt.changes...)).SystemRecord(noon.Add(time.Millisecond)); got != tt.want {
			t.Errorf("%s: got %s, want %s", name, got, tt.want)
		}
	}
}

func TestARevertMayBringBackWhatAHealthyHostHasLost(t *testing.T) {
	for name, tt := range map[string]struct {
		wasWorking bool
		committed  time.Duration
		isRefused  bool
	}{
		"a commit after the rollback": {true, time.Hour, false},
		"not an older one":            {true, -time.Hour, true},
		"not a system that was bad":   {false, time.Hour, true},
	} {
		byAnn := inputFor(rollsBack, func(in *Input) {
			in.Source.Deployer.User, in.LeavesWorking = "ann", tt.wasWorking
			in.Host.Running, in.Host.Default = "/new", "/new"
		})
		h, err := host.Parse([]byte("origin /nix/store/a rolled-back " + Decide(byAnn).Record(noon) + "\nobserved yes\n"))
		if err != nil {
			t.Fatal(err)
		}
		check := Decide(inputFor(func(in *Input) {
			in.Host.Records = []host.Origin{{System: "/old", RolledBack: h.Origins[0].RolledBack}}
			in.Source.Revision.Committed = noon.Add(tt.committed)
		})).Check()
		if (check.Refusal != nil) != tt.isRefused {
			t.Errorf("%s: ends with %+v", name, check.Refusal)
		}
	}
}
