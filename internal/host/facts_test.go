package host

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func clock(hour, minute int) time.Time { return time.Date(2024, 1, 1, hour, minute, 0, 0, time.UTC) }

// Each bad line differs from the good one beside it in one respect.
func TestMalformedFactsAreRefused(t *testing.T) {
	for good, bad := range map[string][]string{
		"state-version 1":                                  {"state-version 2", "state-version x"},
		"uid 0":                                            {"uid x"},
		"running /a":                                       {"running a", "running /a/..", "running /a b"},
		"past 0 1 /a x":                                    {"past -1 1 /a x", "past x 1 /a x", "past 0 x /a x", "past 0 1 /a"},
		"past 1 1 /a x\npast-kernel 6":                     {"past-kernel 6"},
		"profile-name a\nof-profile read y":                {"of-profile read y"},
		"specialisation /a /b gui":                         {"specialisation /a /b", "specialisation a /b gui", "specialisation /a b gui", "specialisation /a /b "},
		"run a test ended 0 /a":                            {"run a test ended 0", "run a test ended 0 a"},
		"run a test ended 0 ":                              nil,
		"link-times 1 2 3.5":                               {"link-times 1 2", "link-times 1 2 x"},
		"other-profile 1 /a name":                          {"other-profile x /a name"},
		"secret late a":                                    {"secret odd a"},
		"unit-state a active":                              {"unit-state a", "unit-state a active b"},
		"closed-port 80 web silent":                        {"closed-port 80 web", "closed-port http web silent"},
		"input a file /f 2 5=1 6@=2":                       {"input a file /f 2", "input a file /f 2 ", "input a file /f 2 x=1", "input a file /f 2 5@x=1"},
		"service-run a id 2027-01-01+10:00:00.5":           {"service-run a id", "service-run a id x"},
		"trial booted 1 /a":                                {"trial booted x /a", "trial booted 1 a", "trial odd"},
		"history yes":                                      {"history yes\nhistory yes", "odd yes", "history"},
		strings.Repeat("list a\n", mostLines-1) + "list a": {strings.Repeat("list a\n", mostLines) + "list a"},
	} {
		if _, err := parseLines(good); err != nil {
			t.Errorf("%.40q: %v", good, err)
		}
		for _, line := range bad {
			if _, err := parseLines(line); err == nil {
				t.Errorf("%.40q was accepted", line)
			}
		}
	}
}

func TestRemarksOfAHost(t *testing.T) {
	for lines, want := range map[string]string{
		"running /a":                           "",
		"running /b\nspecialisation /a /b gui": `runs the specialisation "gui"`,
		"failed b\nfailed a\nfailed b":         "failed units: a, b",
		"restarting a\nrestarting b\nfailed a": "failed units: a | restarted by systemd in the last 5 minutes: b",
		"units-error no bus":                   "failed units: unknown; the host could not list them: no bus",
		"lock-holder somebody":                 "the lock of switch-to-configuration is held by somebody",
		"switch-job start of a":                "an unfinished switch is waiting for: start of a",
		"open-step r before /a drain":          "unfinished steps: drain (before, begun by r)",
		"open-step r before  drain":            "unfinished steps: drain (before, begun by r)",
		"open-step a b c d":                    "unfinished steps: a b c d (?, begun by ?)",
		"open-step torn":                       "unfinished steps: torn (?, begun by ?)",
		"trial-left yes":                       "a trial boot is under way or was cut off; the next deploy cleans up after it",
		"reboot-pending kernel":                "reboot advised for the new kernel",

		"hold r 9 0 {}":                         "",
		"hold r":                                "",
		"hold r 9 1 torn":                       "locked for the deploy r",
		`hold r 9 1 {"user":"u","machine":"m"}`: "locked for the deploy by u@m",
		`hold r 9 1 {"user":"u","machine":"m","since":7}`:                                    "locked for the deploy r",
		`hold r 9 1 {"user":"u;","machine":"m","author":"A","since":"2024-01-01T12:00:00Z"}`: "locked for the deploy by A (u_@m) (started 2024-01-01 12:00 UTC)",
	} {
		if got := strings.Join(answering(lines).Remarks(), " | "); got != want {
			t.Errorf("%q: got %q, want %q", lines, got, want)
		}
	}
}

func TestSmallFacts(t *testing.T) {
	rows[string]{
		"an open step":           {answering("open-step r before /a drain").OpenSteps[0].Line(), "r before /a drain"},
		"a torn one":             {answering("open-step dra").OpenSteps[0].Line(), "dra"},
		"a silent container":     {answering("inside container@db.service unread").Units.UnreadContainers()[0], "container@db.service"},
		"an unchanged one":       {answering("inside container@db.service /old").Units.ByName()[ContainerUnit("db/a.service")].SameContainerIn[0], "/old"},
		"a watched deploy":       {answering("watched-secrets a-1", "watched-secrets ../b").SecretFacts.Watched, "a-1"},
		"a known obstacle":       {TrialObstacle("xen").String(), "the system boots under Xen"},
		"no obstacle":            {NoObstacle.String(), ""},
		"an unknown obstacle":    {TrialObstacle("odd").String(), "the host did not say whether it supports one"},
		"the rescue of a deploy": {answering("rescue run a /old").RescueOf("a").System, "/old"},
		"that of another deploy": {answering("rescue run a /old").RescueOf("b").System, ""},
		"a rescue's evidence":    {fmt.Sprint(answering("rescue event x", "rescue event the host was cut off: no route").Rescue.KnowsCause()), "true"},
	}.check(t)
	rows[Trial]{
		"a boot":            {answering("trial booted 1 /a").Trial, Trial{Booted: "/a", BootedAt: time.Unix(1, 0)}},
		"without its time":  {answering("trial booted 0 /a").Trial, Trial{Booted: "/a"}},
		"a replaced system": {answering("trial replaced /a", "trial replaced b").Trial, Trial{Replaced: "/a"}},
	}.check(t)
	rescue := func(kind string) Rescue {
		return answering("rescue "+kind+" x", "rescue event y", "rescue odd z").Rescue
	}
	events := []string{"x", "y"}
	rows[Rescue]{
		"stuck":     {rescue("stuck"), Rescue{Events: events, Stuck: true}},
		"emergency": {rescue("emergency"), Rescue{Events: events, Emergency: true}},
		"failed":    {rescue("failed"), Rescue{Events: events, Failed: true}},
		"rebooted":  {rescue("rebooted"), Rescue{Events: events, Rebooted: true}},
	}.check(t)
}

func TestSecretsOfAHost(t *testing.T) {
	rows[bool]{
		"old ones of this system":    {answering("running /a", "old-secrets /a").HasOldSecrets(), true},
		"old ones of another system": {answering("running /a", "old-secrets /b").HasOldSecrets(), false},
		"no system and no old ones":  {answering().HasOldSecrets(), false},
		"all are missing":            {answering("secret missing a").LacksSecrets(), true},
		"one is there":               {answering("secret missing a", "secret changed b").LacksSecrets(), false},
		"none is wanted":             {answering().LacksSecrets(), false},
	}.check(t)

	record := "secrets-origin " + SecretsOriginLine(Stamp{Time: clock(12, 0)}, []string{"a", "b"})
	stored := func(lines ...string) []Ciphertext {
		return answering(record + "\t" + strings.Join(lines, "\t")).SecretFacts.Ciphertexts
	}
	inPlace, replaced := Ciphertext{Secret: "a", Digest: "1"}, Ciphertext{Secret: "a", Digest: "1", ReplacedBy: Deployer{User: "u"}}
	rows[[]Ciphertext]{
		"the last line counts": {stored(CiphertextsLine([]Ciphertext{inPlace}), CiphertextsLine([]Ciphertext{replaced})), []Ciphertext{replaced}},
		"a torn one doesn't":   {stored(CiphertextsLine([]Ciphertext{inPlace}), "[{"), []Ciphertext{inPlace}},
		"an empty one does":    {stored(CiphertextsLine([]Ciphertext{inPlace}), CiphertextsLine(nil)), nil},
	}.check(t)
	rows[any]{
		"declared secrets": {answering(record).SecretFacts.Declared, []string{"a", "b"}},
		"a value in place": {inPlace.IsReplaced(), false},
		"a replaced value": {replaced.IsReplaced(), true},
	}.check(t)
}

func TestOriginsInWords(t *testing.T) {
	who := Deployer{User: "u", Machine: "m"}
	clean := &Revision{Commit: "0123456789", Committed: clock(11, 0)}
	dirty := &Revision{Commit: "0123", Committed: clock(11, 0), Dirty: true}
	deployed, back := &Stamp{Deployer: who, Time: clock(12, 0), Node: "web"}, &Stamp{Deployer: who, Time: clock(13, 0), Node: "db"}
	state := State{Systems: Systems{Running: "/a", Profile: "/b"}}
	const by = "deployed by u@m on 2024-01-01 12:00 UTC"
	rows[string]{
		"the running system":    {state.Story(Origin{System: "/a", Deployed: deployed}), "the running system was " + by},
		"the profile's":         {state.Story(Origin{System: "/b", Deployed: deployed}), "the system for the next boot was " + by},
		"a third one":           {state.Story(Origin{System: "/c", Deployed: deployed}), "a switch is under way to a system " + by},
		"no NixOS":              {State{NoSystem: true}.Story(Origin{System: "/c", Deployed: deployed}), "the running system was " + by},
		"a revision":            {Origin{Deployed: &Stamp{Deployer: who, Time: clock(12, 0), Revision: clean}}.String(), by + ", from revision 01234567 of 2024-01-01 11:00 UTC"},
		"uncommitted changes":   {dirty.String(), "0123 of 2024-01-01 11:00 UTC with uncommitted changes"},
		"a tool and a rollback": {Origin{Foreign: new(clock(12, 0)), RolledBack: back}.String(), "installed by another tool on 2024-01-01 12:00 UTC, and restored in a rollback by u@m on 2024-01-01 13:00 UTC"},

		"the node of the rollback": {Origin{Deployed: deployed, RolledBack: back}.Node(), "db"},
		"a rollback without one":   {Origin{Deployed: deployed, RolledBack: &Stamp{}}.Node(), "web"},
		"no record has a node":     {Origin{}.Node(), ""},

		"the name of no record":    {(*Stamp)(nil).RevisionName(), ""},
		"the name of no revision":  {deployed.RevisionName(), ""},
		"the name of a commit":     {(&Stamp{Revision: clean}).RevisionName(), "0123456789"},
		"the name of a dirty one":  {(&Stamp{Revision: dirty}).RevisionName(), "0123-dirty"},
		"a clean commit":           {clean.CleanCommit(), "0123456789"},
		"a dirty one is no commit": {dirty.CleanCommit(), ""},
		"nor is nil":               {(*Revision)(nil).CleanCommit(), ""},
	}.check(t)
	rows[[]Revision]{
		"matches of a deploy": {Origin{Deployed: &Stamp{Matches: []Revision{*clean}}}.Matches(), []Revision{*clean}},
		"those of both":       {Origin{Deployed: &Stamp{Matches: []Revision{*clean}}, RolledBack: &Stamp{Matches: []Revision{*dirty}}}.Matches(), []Revision{*dirty, *clean}},
	}.check(t)
}

func TestDamagedRecordsAreSkipped(t *testing.T) {
	const good, unwritable = `{"user":"u","time":"2024-01-01T12:00:00Z"}`, `"2024-01-01T12:00:00+24:00"`
	for _, line := range []string{
		"/a deployed", "/a deployed torn", "/a rolled-back torn", "/a odd " + good, "/a odd 7",
		`/a deployed {"user":"u"}`, `/a deployed {"time":"2024-01-01T12:00:00Z","user":7}`,
	} {
		if got := answering("origin " + line).Origins; len(got) > 0 {
			t.Errorf("%s: got %+v", line, got)
		}
	}
	var many []string
	for i := range mostOrigins + 1 {
		many = append(many, "origin /"+strings.Repeat("a", i)+" foreign 7")
	}
	hash := strings.Repeat("a", 40)
	matches := func(line string) int {
		return len(answering("origin /a deployed " + good + "\t" + line).Origins[0].Matches())
	}
	rotation := func(when string) int {
		return len(answering(`change kept 1 {"system":"/a","purpose":"secrets","secrets":["db"],"run":{"time":` + when + `}}`).SecretFacts.Rotations)
	}
	rows[int]{
		"no user id is not root's":       {answering().UID, -1},
		"too many origins":               {len(answering(many...).Origins), mostOrigins},
		"a match":                        {matches(`{"commit":"` + hash + `"}`), 1},
		"a match without a hash":         {matches(`{"commit":"--help"}`), 0},
		"a match with a wrong type":      {matches(`{"commit":"` + hash + `","dirty":7}`), 0},
		"a change with a wrong type":     {len(answering(`change test 1 {"system":"/a","deploy":7}`).Changes), 0},
		"a change that we can't write":   {len(answering(`change test 1 {"system":"/a","started":` + unwritable + `}`).Changes), 0},
		"a rotation":                     {rotation(`"2024-01-01T12:00:00Z"`), 1},
		"a rotation that we can't write": {rotation(unwritable), 0},
	}.check(t)
	rows[any]{
		"a lock that we can't write": {answering(`hold r 9 1 {"user":"u","since":` + unwritable + `}`).Hold, &Hold{Run: "r"}},
		"two records of one system":  {answering("origin /a deployed "+good, "origin /a foreign 7").Origins[0].Deployed != nil, true},
	}.check(t)
}

func TestFactsThatComeInSeveralLines(t *testing.T) {
	if _, err := Parse([]byte("observed yes\nlabel " + strings.Repeat("x", 1<<20))); err == nil {
		t.Error("an answer whose last line is too long was accepted")
	}
	rows[any]{
		"a baseline":                {answering("baseline /old /a /b", "baseline-failed app").Unproven, &Activation{"/old", []string{"/a", "/b"}, []string{"app"}}},
		"the installer":             {strings.Contains(answering("nixos-installer yes").InstallerNote(), "NixOS installer"), true},
		"an unknown kind of kernel": {answering().CanRun("aarch64-linux"), true},
	}.check(t)
}

func TestRunsThatDifferInOneOfManyNodes(t *testing.T) {
	for range 50 { // the nodes are compared in a random order
		if !runOf("- a=1 b=1 c=1").Contradicts(runOf("- a=1 b=2 c=1")) {
			t.Fatal("a node with two systems is no contradiction")
		}
	}
	rows[bool]{
		"only ours has a commit":   {runOf("c1 a=1").SameRevision(runOf("- b=1")), false},
		"only theirs has a commit": {runOf("- a=1").SameRevision(runOf("c1 b=1")), false},
	}.check(t)
}

func TestEachFactHasANameOfItsOwn(t *testing.T) {
	seen := map[string]bool{}
	for _, f := range table {
		if seen[f.name] {
			t.Errorf("two facts are called %s", f.name)
		}
		seen[f.name] = true
	}
}
