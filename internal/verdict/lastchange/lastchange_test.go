package lastchange

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

func atMinute(n int) time.Time { return time.Date(2026, 1, 1, 0, n, 0, 0, time.UTC) }

// deploys reads runs of the form "MINUTE WORD...", separated by commas. "a1" brings system 1 to host a, "[a1]" is also pending
// there, "[a1]!" has failed, and "(a1)" was only selected. The other words are KEY=VALUE.
func deploys(t *testing.T, story string) (all []Deploy) {
	minute := func(text string) time.Time {
		n, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		return atMinute(n)
	}
	for text := range strings.SplitSeq(story, ", ") {
		words := strings.Fields(text)
		run := Deploy{RunRecord: host.RunRecord{ID: words[0], Time: minute(words[0]), By: host.Deployer{User: "ann"}}}
		var changed []string
		for _, word := range words[1:] {
			switch key, value, _ := strings.Cut(word, "="); key {
			case "commit":
				run.Commit = value
			case "by":
				run.By.User = value
			case "actor":
				run.By.Actor = value
			case "retries":
				run.ID = value
			case "until":
				run.Switched = minute(value)
			case "kind":
				run.Kind = Kind(value)
			default:
				system := strings.Trim(word, "[]()!")
				run.Select(system[:1], "system", system)
				if word[0] != '(' {
					changed = append(changed, word)
				}
			}
		}
		if run.Kind != "" || run.By.User == "" {
			run.Selected = ""
		}
		for _, word := range changed {
			run.System = strings.Trim(word, "[]!")
			run.Node = run.System[:1]
			run.Pending = word[0] == '['
			run.Failed = strings.HasSuffix(word, "!")
			run.Irreversible = run.Kind == Rotation || strings.HasSuffix(run.System, "-first")
			all = append(all, run)
		}
	}
	return all
}

func nodesThat(action Action, d Decision) string {
	return strings.Join(slices.DeleteFunc(slices.Sorted(maps.Keys(d.Actions)), func(node string) bool { return d.Actions[node] != action }), "")
}

func TestWhatMakesOneChange(t *testing.T) {
	for name, c := range map[string]struct{ story, want string }{
		"a partial deploy":             {"0 commit=x a1 [b1], 1 commit=y [a2]!", "a"},
		"a second rollback":            {"0 commit=x [a1] b1, 1 commit=y [b2], 2 commit=z a3", "b"},
		"a rollback that stopped":      {"0 commit=x [a1] b1, 1 commit=y a2 [b2]", "b"},
		"an older failure":             {"0 commit=x [a1]!, 1 commit=y [b2]", "b"},
		"a laptop catches up":          {"0 commit=x [a1], 999 commit=x by=bob [b1]", "ab"},
		"another commit in between":    {"0 commit=x [a1], 1 commit=y [c2], 2 commit=x [b1]", "b"},
		"one commit with other inputs": {"0 commit=x [a1] b1, 1 commit=x [b2]", "b"},
		"a retry with a fix":           {"0 commit=x [a1] b1, 99 commit=y retries=0 [b2]", "ab"},

		"a run for each node":            {"0 [a1], 10 [b1], 20 [c1]", "abc"},
		"twice":                          {"0 a1, 1 b1, 2 [c1], 3 [a2], 4 [b2]", "ab"},
		"with a long pause":              {"0 [a1], 11 [b1]", "b"},
		"with a long build":              {"0 until=30 [a1], 35 [b1]", "ab"},
		"and the longest pause":          {"0 until=30 [a1], 40 [b1]", "ab"},
		"by two people":                  {"0 [a1], 1 by=bob [b1]", "b"},
		"jobs that two people start":     {"0 actor=ann [a1], 1 actor=bob [b1]", "ab"},
		"two edits for the whole fleet":  {"0 [a2] (b1), 1 (a2) [b2]", "b"},
		"an edit after a commit":         {"0 commit=x [a1], 1 [b2]", "b"},
		"an edit that is then committed": {"0 [a2], 1 commit=x (a2) [b2]", "ab"},
		"the same command again":         {"0 [a2] (b2), 99 (a2) [b2]", "ab"},
		"an earlier release":             {"0 by= [a1] b1, 1 by= [b2]", "b"},
		"and a host that has left it":    {"0 commit=x [a1], 1 by= b1, 2 commit=x [c1]", "ac"},

		"a failed rotation": {"0 a1 [b1], 1 kind=secrets [a1]", "a"},
		"on two hosts":      {"0 kind=secrets [a1], 1 kind=secrets [b1]", "ab"},
		"on two days":       {"0 kind=secrets [a1], 999 kind=secrets [b1]", "b"},
		"other tools":       {"0 kind=other-tool [a1], 1 [b1], 2 kind=other-tool [c1], 999 kind=other-tool [d1]", "cd"},
		"no record of ours": {"0 kind=other-tool [a1], 999 kind=other-tool [b1]", "ab"},
	} {
		if got := nodesThat(Undo, Decide(Evidence{Deploys: deploys(t, c.story)})); got != c.want {
			t.Errorf("%s: %q go back, want %q", name, got, c.want)
		}
	}
}

func TestWhatCannotBeUndone(t *testing.T) {
	const rotation = " kind=rotation "
	for name, c := range map[string]struct{ story, undone, refused, kept, earlier string }{
		"a rotation":                   {"0 [a1] [b1], 1" + rotation + "[a]", "", "a", "a", "ab"},
		"of the same commit":           {"0 commit=x [a1], 1 commit=x" + rotation + "[b]", "", "b", "b", "a"},
		"on one host after the other":  {"0 [a1], 1" + rotation + "[a], 2" + rotation + "[b]", "", "ab", "ab", "a"},
		"two of them":                  {"0 [a1], 1" + rotation + "[a], 99" + rotation + "[b]", "", "b", "b", "a"},
		"nothing came before it":       {"1" + rotation + "[a]", "", "a", "a", ""},
		"a deploy since":               {"0 a1, 1" + rotation + "[a], 2 [a2]", "a", "", "", ""},
		"that has been undone":         {"0 [a1], 1" + rotation + "[a], 2 a2", "", "a", "a", "a"},
		"a failed rotation since":      {"0 a1, 1" + rotation + "[a], 2 kind=secrets [a1]", "a", "", "", ""},
		"in a run with systems":        {"0 commit=x [c1], 1 commit=x" + rotation + "[b], 1 commit=x [a1]", "ac", "", "b", ""},
		"which have gone back":         {"0 [a1], 99" + rotation + "[a], 99 a2", "a", "", "", ""},
		"soon after such a run":        {"0" + rotation + "[a], 0 [a1], 1" + rotation + "[a]", "", "a", "a", "a"},
		"a new profile with a system":  {"0 [a1] [b-first]", "a", "", "b", ""},
		"and that system has gone":     {"0 [a1], 99 a2 [b-first]", "a", "", "", ""},
		"a new profile is not skipped": {"0 [a1], 99 [b-first]", "b", "", "", ""},
	} {
		nodes := func(all []Deploy) (names string) {
			for _, d := range all {
				names += d.Node
			}
			return names
		}
		d := Decide(Evidence{Deploys: deploys(t, c.story)})
		got := []string{nodesThat(Undo, d), nodesThat(RefuseRotation, d), nodes(d.Kept), nodes(d.Earlier)}
		if want := []string{c.undone, c.refused, c.kept, c.earlier}; !slices.Equal(got, want) {
			t.Errorf("%s: undone, refused, kept and earlier are %q, want %q", name, got, want)
		}
	}
}

func TestRecordsFromTheFuture(t *testing.T) {
	for story, want := range map[string]string{"0 [a1], 11 [b1]": "", "0 [a1], 12 [b1]": "b", "0 [a1], 12 b1": ""} {
		if got := strings.Join(Decide(Evidence{Deploys: deploys(t, story), Now: atMinute(10)}).Future, ""); got != want {
			t.Errorf("%s: got %q, want %q", story, got, want)
		}
	}
}

func TestAHostThatCannotBeRead(t *testing.T) {
	for story, want := range map[string]string{
		"0 a1, 1 [a2] (b2)":   "a",
		"0 [a1], 1 a2 (b2)":   "",
		"0 [a1], 1 a2":        "a",
		"0 [a1] (b1), 1 [b2]": "b",
	} {
		if got := nodesThat(Undo, Decide(Evidence{Deploys: deploys(t, story), Unread: map[string][]string{"b": {"system"}}})); got != want {
			t.Errorf("%s: %q go back, want %q", story, got, want)
		}
	}
}

func TestAfterAFailedDeploy(t *testing.T) {
	for name, c := range map[string]struct {
		story           string
		attempt         Attempt
		undone, refused string
	}{
		"it changed no host":            {"0 [a1] [b1]", Attempt{"5", atMinute(5), false}, "", "ab"},
		"it changed only others":        {"0 [a1] [b1]", Attempt{"5", atMinute(5), true}, "", ""},
		"a host had failed before":      {"0 [a1]! [b1]", Attempt{"5", atMinute(5), false}, "a", "b"},
		"somebody has deployed since":   {"0 a1 [b1], 6 [a2]", Attempt{"5", atMinute(5), false}, "a", ""},
		"it has been undone":            {"0 [a1] [b1], 5 a2", Attempt{"5", atMinute(5), true}, "ab", ""},
		"it was a retry":                {"0 [a1] (b1)", Attempt{"0", atMinute(5), false}, "a", ""},
		"of a run that has been undone": {"0 [a1], 1 a2", Attempt{"1", atMinute(5), false}, "", "a"},
	} {
		d := Decide(Evidence{Deploys: deploys(t, c.story), Attempt: &c.attempt})
		if nodesThat(Undo, d) != c.undone || nodesThat(Refuse, d) != c.refused {
			t.Errorf("%s: got %v", name, d.Actions)
		}
	}
}

func TestRunsThatTheReportKeeps(t *testing.T) {
	var many []string
	for minute := range mostRuns + 5 {
		many = append(many, strconv.Itoa(minute)+" [a1]")
	}
	for name, c := range map[string]struct {
		story   string
		attempt *Attempt
		want    int
	}{
		"each run once":                   {"0 a1 b1, 1 [a2] [b2]", nil, 2},
		"a long history":                  {strings.Join(many, ", "), nil, mostRuns},
		"nothing to undo":                 {"0 a1", nil, 0},
		"the last deploy changed no host": {"0 [a1]", &Attempt{ID: "5", Time: atMinute(5)}, 0},
	} {
		if got := Decide(Evidence{Deploys: deploys(t, c.story), Attempt: c.attempt}).Runs; len(got) != c.want {
			t.Errorf("%s: got %d runs, want %d", name, len(got), c.want)
		}
	}
}

func TestAGivenRun(t *testing.T) {
	const id = "20260101T100000.000Z-1"
	older, newer := host.RunRecord{ID: id, Time: atMinute(1)}, host.RunRecord{ID: id, Time: atMinute(9)}
	last, named := Attempt{Time: atMinute(5)}, Attempt{}
	for name, c := range map[string]struct {
		given   Attempt
		deploys []Deploy
		want    cause.Kind
	}{
		"the hosts have an older run": {last, []Deploy{{RunRecord: older, InPlace: true}}, 0},
		"one has a newer run":         {last, []Deploy{{RunRecord: newer, InPlace: true}, {RunRecord: older, InPlace: true}}, cause.NewerRun},
		"that is a retry of ours":     {last, []Deploy{{RunRecord: newer, InPlace: true, Given: true}}, 0},
		"it has been undone":          {last, []Deploy{{RunRecord: newer}}, 0},
		"a name settles the doubt":    {named, []Deploy{{RunRecord: older, Given: true}, {RunRecord: newer, InPlace: true}}, 0},
		"no host has that name":       {named, []Deploy{{RunRecord: newer, InPlace: true}}, cause.UnknownRun},
	} {
		if got := Decide(Evidence{Deploys: c.deploys, Given: &c.given}).Refusal; got != c.want {
			t.Errorf("%s: got the refusal %v, want %v", name, got, c.want)
		}
	}
}

func TestARetryKeepsItsChange(t *testing.T) {
	first := Decide(Evidence{Deploys: deploys(t, "0 commit=x a1, 20 commit=y a2, 40 commit=x [a1]")})
	stored, err := json.Marshal(first.Runs)
	var retried []Deploy
	if err != nil || json.Unmarshal(stored, &retried) != nil {
		t.Fatalf("%s: %v", stored, err)
	}
	for story, want := range map[string]string{
		"40 commit=x [b1]":                 "b",
		"30 commit=x [b1]":                 "b",
		"99 commit=x [b1]":                 "b",
		"0 commit=x [b1]":                  "",
		"20 commit=y [b2], 40 commit=x b1": "",
		"40 commit=x b1, 99 commit=z [b3]": "",
	} {
		if got := nodesThat(Undo, Decide(Evidence{Deploys: deploys(t, story), Retried: retried})); got != want {
			t.Errorf("%s: %q go back, want %q", story, got, want)
		}
	}
}

func TestWhenTheLastChangeIsAGuess(t *testing.T) {
	last := Deploy{RunRecord: host.RunRecord{ID: "run", Commit: "abc", Time: time.Unix(1000, 0)}, Node: "web", Pending: true}
	unread := map[string][]string{"db": nil}
	for name, tt := range map[string]struct {
		evidence Evidence
		want     bool
	}{
		"an unread host may have a newer one": {Evidence{Unread: unread}, true},
		"the checkout has another commit":     {Evidence{Unread: unread, OwnCommit: "def"}, true},
		"the checkout has its commit":         {Evidence{Unread: unread, OwnCommit: "abc"}, false},
		"all hosts were read":                 {Evidence{}, false},
		"a retry keeps its change":            {Evidence{Unread: unread, Retried: []Deploy{{RunRecord: last.RunRecord}}}, false},
	} {
		tt.evidence.Deploys = []Deploy{last}
		if got := Decide(tt.evidence).IsGuess; got != tt.want {
			t.Errorf("%s: expected %t, got %t", name, tt.want, got)
		}
	}
}
