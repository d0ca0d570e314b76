package report

import (
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/files"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/files/units"
	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func plannedText(all []Planned, s Summary, on screen) string { return PlanForm{}.text(all, s, on) }

func edited(name, before, after string) files.Change {
	c := files.Change{Name: name, Path: name, Kind: files.Etc, State: files.Changed}
	c.Compare(before, after)
	return c
}

func switching(name string, changed ...files.Change) Planned {
	return Planned{
		Node: name, Host: name + ".example.org", User: "root", Built: true, Actions: []verdict.Action{verdict.ActCopy, verdict.ActActivate, verdict.ActBootEntry},
		Packages: &packages.Changes{}, Files: &files.Changes{Changed: changed},
	}
}

// updatedFleet is nine web servers and three databases after a large update of nixpkgs, with one edit on one host.
func updatedFleet() (all []Planned) {
	bump := func(name, from, to string) packages.Change {
		return packages.Change{Name: name, Before: []string{from}, After: []string{to}}
	}
	for i := range 12 {
		name, own := fmt.Sprint("web", i+1), bump("nginx", "1.28.0", "1.28.1")
		if i >= 9 {
			name, own = fmt.Sprint("db", i-8), bump("postgresql", "17.5", "17.6")
		}
		n := switching(name)
		n.Now, n.WantedLabel = &PlannedHost{State: host.State{Label: "26.05.1", Systems: host.Systems{Running: "/nix/store/a", Generation: 7 + i}}}, "26.05.2"
		n.NextGeneration, n.NeedsReboot = 8+i, []string{"kernel", "initrd"}
		n.Size, n.Copy = &SizeChange{Before: 9e8, After: 9e8 + int64(i+1)*1e6}, &ToCopy{Paths: 900, Missing: 800, NarBytes: 8e8}
		n.Packages.Changed = []packages.Change{bump("linux", "6.12.1", "6.12.2"), own}
		for k := range 150 {
			n.Packages.Changed = append(n.Packages.Changed, bump(fmt.Sprint("library", k), "1.0", "1.1"))
		}
		if i < 9 {
			c := edited("nginx.conf", fmt.Sprintf("listen 10.0.0.%d;\ngzip off;\n", i), fmt.Sprintf("listen 10.0.0.%d;\ngzip on;\nserver_name %s;\n", i, name))
			c.Kind, c.UsedBy = files.Referred, []string{"nginx.service"}
			n.Files.Changed = append(n.Files.Changed, c)
		}
		if name == "db2" {
			n.Files.Changed = append(n.Files.Changed, edited("/etc/backup.conf", "keep 30\n", "keep 3\n"))
		}
		for k := range 30 {
			c := edited(fmt.Sprintf("systemd-%d.service", k), "a\n", "b\n")
			c.Kind, c.Package = files.Unit, "systemd"
			n.Files.Changed = append(n.Files.Changed, c)
		}
		n.Files.Rehashed = strings.Fields(strings.Repeat("some.service ", 60+i))
		n.Files.Disrupted = []files.Disruption{{Unit: "dhcpcd.service", Role: files.Network, Action: files.Restart}, {Unit: "sshd.service", Role: files.SSHD, Action: files.Restart}}
		n.Revision, n.Files.Rebuilt = "0123456789abcdef0123456789abcdef01234567", 60+i
		restarted := []string{"dhcpcd.service", own.Name + ".service", "sshd.service"}
		n.Predicted = &units.Prediction{Stop: restarted, Start: restarted}
		all = append(all, n)
	}
	return all
}

func withFewFiles(all []Planned) []Planned {
	for _, n := range all {
		n.Files.Changed = n.Files.Changed[:len(n.Files.Changed)-28]
		n.Packages.Changed = n.Packages.Changed[:4]
	}
	return all
}

func TestAnUpdateOfTwelveHostsFitsTwoScreens(t *testing.T) {
	terminal := screen{width: 80}
	text := PlanForm{}.text(updatedFleet(), Summary{}, terminal)
	if rows := height(text, 80); rows > 2*screenRows {
		t.Errorf("%d rows", rows)
	}
	golden(t, "testdata/plan-update.txt", []byte(text))
	golden(t, "testdata/plan-update.md", []byte(PlanForm{Markdown: true, Diffs: AllDiffs}.text(withFewFiles(updatedFleet()[8:11]), Summary{}, terminal)))
	all := PlanForm{All: true}.text(updatedFleet(), Summary{}, terminal)
	for word, want := range map[string]int{"library149 ": 1, "systemd-29.service": 1, "+gzip on": 9, "\n  size ": 12, " more": 0, "-v shows": 0} {
		if got := strings.Count(all, word); got != want {
			t.Errorf("-v has %q %d times, want %d", word, got, want)
		}
	}
}

// Equal counts of lines are not the same change, even where no diff is shown.
func TestOnlyTheSameChangeIsShownOnce(t *testing.T) {
	node := func(name, after string) Planned { return switching(name, edited("/etc/f", "old\n", after+"\n")) }
	text := plannedText([]Planned{node("a", "x"), node("b", "y"), node("x", "x"), node("c1", "I am c1"), node("c2", "I am c2"), node("c", "I am c2x")}, Summary{}, screen{})
	titles := regexp.MustCompile(`(?m)^(.*): copy`).FindAllStringSubmatch(text, -1)
	if got, want := fmt.Sprint(len(titles), titles[0][1], ";", titles[1][1]), "4a, x;c1, c2"; got != want {
		t.Errorf("%s, want %s:\n%s", got, want, text)
	}
}

func TestSpans(t *testing.T) {
	for nodes, want := range map[string]string{
		"a": "a", "web1 web2": "web1, web2", "web1 web10 web11 web2 web3 web9 db": "web1 to web3, web9 to web11, db",
		"web01 web02 web03": "web01 to web03", "web1 web2 web4": "web1, web2, web4", "web web0 web1": "web, web0, web1",
	} {
		if got := spans(strings.Fields(nodes)); got != want {
			t.Errorf("%s: %q, want %q", nodes, got, want)
		}
	}
}

func TestWhereTextsOfFilesAppear(t *testing.T) {
	n := switching("a", edited("/etc/f", "", "token\n"))
	n.Puts = []files.Change{edited("/srv/f", "", "token\n")}
	asJSON := func(diffs bool) string {
		var b strings.Builder
		h := NewJSON(&b, false)
		if h.Diffs = diffs; h.Handle(Record{Planned: &n}) != nil {
			t.Fatal("no JSON")
		}
		return b.String()
	}
	show := func(f PlanForm, width int) string { return f.text([]Planned{n}, Summary{}, screen{width: width}) }
	shown := []string{asJSON(true), show(PlanForm{}, 80), show(PlanForm{Diffs: AllDiffs}, 0), show(PlanForm{Diffs: AllDiffs, Markdown: true}, 0)}
	stored, _ := json.Marshal(n)
	hidden := []string{string(stored), asJSON(false), show(PlanForm{}, 0), show(PlanForm{All: true}, 0), show(PlanForm{Diffs: NoDiffs}, 80), show(PlanForm{Markdown: true}, 80)}
	for want, texts := range map[int][]string{2: shown, 0: hidden} {
		for i, text := range texts {
			if strings.Count(text, "token") != want || !strings.Contains(text, "/etc/f") {
				t.Errorf("%d: want the text %d times:\n%s", i, want, text)
			}
		}
	}
}

func TestAHostsTextStaysText(t *testing.T) {
	const evil = "@octocat <img src=x> \x1b[2J\r```\n```\n````\n</details>\n# FORGED\n"
	n := switching("a", edited("/etc/"+evil, evil, strings.Repeat("x", 75)+evil))
	n.Warnings, n.Reboot, n.NeedsReboot = []string{evil}, evil, []string{evil}
	all := []Planned{n, {Node: "b", Verdict: verdict.Unreachable, Reason: evil}}
	text := PlanForm{Markdown: true, Diffs: AllDiffs}.text(all, Summary{}, screen{})
	if bare := outsideOfCode(text); strings.ContainsAny(bare, "@`") || strings.Contains(bare, "FORGED") || strings.Contains(bare, "<img") {
		t.Errorf("outside of code:\n%s", bare)
	}
	onScreen := PlanForm{}.text(all, Summary{}, screen{width: 80})
	if strings.Count(text, "@octocat") < 5 || strings.ContainsAny(text+onScreen, "\x1b\r") || regexp.MustCompile("(?m)^[#`<@]").MatchString(onScreen) {
		t.Errorf("%s\n%s", text, onScreen)
	}
}

func TestEmptyLinesOfADiff(t *testing.T) {
	for after, want := range map[string]string{"a\n\n  \nb\n": "     a\n    +b\n", "a\n\n": "     a\n    +\n"} {
		if got := strings.Join(diffRows(edited("f", "a\n", after).Unified, 80, false, 3)[1:], ""); got != want {
			t.Errorf("%q: %q, want %q", after, got, want)
		}
	}
}

func TestLessContext(t *testing.T) {
	diff := edited("f", "0\n1\na\n2\n3\n4\nb\n5\n6\n", "0\n1\n2\n3\n4\n5\n6\n").Unified
	if got := strings.Fields(strings.Join(diffRows(diff, 80, false, 1)[1:], "")); fmt.Sprint(got) != "[1 -a 2 … 4 -b 5]" {
		t.Error(got)
	}
}

func TestAShortListNamesServices(t *testing.T) {
	all := updatedFleet()[:9]
	for _, n := range all {
		slices.Reverse(n.Packages.Changed)
		n.Files.Rehashed[0] = "nginx.service"
	}
	if text := plannedText(all, Summary{}, screen{width: 80}); !strings.Contains(text, "nginx 1.28.0 → 1.28.1, linux") || !strings.Contains(text, " more") {
		t.Error(text)
	}
}

// apply --ask has no flag of its own for that.
func TestVerboseShowsAWholePlan(t *testing.T) {
	text := &Text{Verbose: true, Width: 80, planned: updatedFleet()}
	if got := text.plansText(Summary{}); !strings.Contains(got, "library149 ") {
		t.Error(got)
	}
}

func TestLongDiffs(t *testing.T) {
	var many []files.Change
	for i := range 30 {
		many = append(many, edited(fmt.Sprint("/etc/", i), "", strings.Repeat("a line of some length\n", 300)))
	}
	long := strings.Repeat("abcdefghi ", 100)
	all := []Planned{switching("a", append([]files.Change{edited("/etc/json", long+"old"+long+"\n", long+"new"+long+"\n")}, many...)...)}
	text := plannedText(all, Summary{}, screen{width: 80})
	if height(text, 80) > 4*screenRows || !regexp.MustCompile(`\+abc.*….* new.*…\n`).MatchString(text) || !strings.Contains(text, "more lines (-v)") {
		t.Errorf("on a terminal:\n%s", text)
	}
	if text := (PlanForm{Markdown: true, Diffs: AllDiffs}).text(all, Summary{}, screen{}); len(text) > 65536 || !strings.Contains(text, "+a line") || !strings.Contains(text, "plan -v") {
		t.Errorf("a comment of %d bytes", len(text))
	}
}
