package plan

import (
	"encoding/json"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/screen/screentest"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

func TestACommentHasNoLogs(t *testing.T) {
	reason := message.Of("these units have newly failed: a.service, b.timer\n", message.Quoting("a.service failed", "hunter1"), message.Lines("hunter2"), "\n  > hunter3")
	var deployed strings.Builder
	deploy := &screen.Text{Out: &deployed, Err: io.Discard, Markdown: true}
	result := report.Result{Node: "web", Verdict: verdict.Degraded, Reason: reason, Notes: message.Notes{reason}, Log: "/home/hunter/web.log"}
	for _, r := range []report.Record{{Result: &result}, {Summary: &report.Summary{}}} {
		if err := deploy.Handle(r); err != nil {
			t.Fatal(err)
		}
	}
	planned := []report.Planned{{Node: "web", Verdict: verdict.Refused, Reason: reason}, {Node: "db", Verdict: verdict.Refused, Reason: reason, Now: &report.PlannedHost{}}}
	for _, text := range []string{deployed.String(), Form{Markdown: true}.Show(planned, report.Summary{}, screen.Layout{}, false)} {
		if strings.Contains(text, "hunter") || !strings.Contains(text, "b.timer") {
			t.Error(text)
		}
	}
}

func TestACommentsTableHasTheFailingUnits(t *testing.T) {
	n := switching("web")
	n.Now = &report.PlannedHost{}
	n.Now.FailedUnits = []string{"nginx.service"}
	if text := (Form{Markdown: true}).Show([]report.Planned{n}, report.Summary{}, screen.Layout{}, false); !strings.Contains(text, "| `nginx.service` |") {
		t.Error(text)
	}
}

func plannedText(all []report.Planned, s report.Summary, on screen.Layout) string {
	return Form{}.Show(all, s, on, false)
}

func edited(name, before, after string) files.Change {
	c := files.Change{Name: name, Path: name, Kind: files.Etc, State: files.Changed}
	c.Compare(before, after)
	return c
}

func switching(name string, changed ...files.Change) report.Planned {
	return report.Planned{
		Node: name, Host: name + ".example.org", User: "root", Built: true, Actions: []verdict.Action{verdict.ActCopy, verdict.ActActivate, verdict.ActBootEntry},
		Packages: &packages.Changes{}, Files: &files.Changes{Changed: changed},
	}
}

// updatedFleet is nine web servers and three databases after a large update of nixpkgs, with one edit on one host.
func updatedFleet() (all []report.Planned) {
	bump := func(name, from, to string) packages.Change {
		return packages.Change{Name: name, Before: []string{from}, After: []string{to}}
	}
	for i := range 12 {
		name, own := fmt.Sprint("web", i+1), bump("nginx", "1.28.0", "1.28.1")
		if i >= 9 {
			name, own = fmt.Sprint("db", i-8), bump("postgresql", "17.5", "17.6")
		}
		n := switching(name)
		n.Now, n.WantedLabel = &report.PlannedHost{State: host.State{Label: "26.05.1", Systems: host.Systems{Running: "/nix/store/a", Generation: 7 + i}}}, "26.05.2"
		n.NextGeneration, n.NeedsReboot = 8+i, []string{"kernel", "initrd"}
		n.Size, n.Copy = &report.SizeChange{Before: 9e8, After: 9e8 + int64(i+1)*1e6}, &report.ToCopy{Paths: 900, Missing: 800, NarBytes: 8e8}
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

func withFewFiles(all []report.Planned) []report.Planned {
	for _, n := range all {
		n.Files.Changed = n.Files.Changed[:len(n.Files.Changed)-28]
		n.Packages.Changed = n.Packages.Changed[:4]
	}
	return all
}

func TestAnUpdateOfTwelveHostsFitsTwoScreens(t *testing.T) {
	terminal := screen.Layout{Width: 80}
	text := Form{}.Show(updatedFleet(), report.Summary{}, terminal, false)
	if rows := screen.Height(text, 80); rows > 2*screen.ScreenRows {
		t.Errorf("%d rows", rows)
	}
	screentest.Golden(t, "testdata/plan-update.txt", []byte(text))
	screentest.Golden(t, "testdata/plan-update.md", []byte(Form{Markdown: true, Diffs: AllDiffs}.Show(withFewFiles(updatedFleet()[8:11]), report.Summary{}, terminal, false)))
	all := Form{All: true}.Show(updatedFleet(), report.Summary{}, terminal, false)
	for word, want := range map[string]int{"library149 ": 1, "systemd-29.service": 1, "+gzip on": 9, "\n  size ": 12, " more": 0, "-v shows": 0} {
		if got := strings.Count(all, word); got != want {
			t.Errorf("-v has %q %d times, want %d", word, got, want)
		}
	}
}

// Equal counts of lines are not the same change, even where no diff is shown.
func TestOnlyTheSameChangeIsShownOnce(t *testing.T) {
	node := func(name, after string) report.Planned { return switching(name, edited("/etc/f", "old\n", after+"\n")) }
	text := plannedText([]report.Planned{node("a", "x"), node("b", "y"), node("x", "x"), node("c1", "I am c1"), node("c2", "I am c2"), node("c", "I am c2x")}, report.Summary{}, screen.Layout{})
	titles := regexp.MustCompile(`(?m)^(.*): copy`).FindAllStringSubmatch(text, -1)
	if got, want := fmt.Sprint(len(titles), titles[0][1], ";", titles[1][1]), "4a, x;c1, c2"; got != want {
		t.Errorf("%s, want %s:\n%s", got, want, text)
	}
}

func TestWhereTextsOfFilesAppear(t *testing.T) {
	n := switching("a", edited("/etc/f", "", "token\n"))
	n.Puts = []files.Change{edited("/srv/f", "", "token\n")}
	asJSON := func(diffs bool) string {
		var b strings.Builder
		h := report.NewJSON(&b, false)
		if h.Diffs = diffs; h.Handle(report.Record{Planned: &n}) != nil {
			t.Fatal("no JSON")
		}
		return b.String()
	}
	show := func(f Form, width int) string {
		return f.Show([]report.Planned{n}, report.Summary{}, screen.Layout{Width: width}, false)
	}
	shown := []string{asJSON(true), show(Form{}, 80), show(Form{Diffs: AllDiffs}, 0), show(Form{Diffs: AllDiffs, Markdown: true}, 0)}
	stored, _ := json.Marshal(n)
	hidden := []string{string(stored), asJSON(false), show(Form{}, 0), show(Form{All: true}, 0), show(Form{Diffs: NoDiffs}, 80), show(Form{Markdown: true}, 80)}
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
	n.Warnings, n.Reboot, n.NeedsReboot = message.Each(evil), evil, []string{evil}
	all := []report.Planned{n, {Node: "b", Verdict: verdict.Unreachable, Reason: message.Of(evil)}}
	text := Form{Markdown: true, Diffs: AllDiffs}.Show(all, report.Summary{}, screen.Layout{}, false)
	if bare := screentest.OutsideOfCode(text); strings.ContainsAny(bare, "@`") || strings.Contains(bare, "FORGED") || strings.Contains(bare, "<img") {
		t.Errorf("outside of code:\n%s", bare)
	}
	onScreen := Form{}.Show(all, report.Summary{}, screen.Layout{Width: 80}, false)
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
	if text := plannedText(all, report.Summary{}, screen.Layout{Width: 80}); !strings.Contains(text, "6.12.2, nginx 1.28.0 → 1.28.1,") || !strings.Contains(text, " more") {
		t.Error(text)
	}
}

// apply --ask has no flag of its own for that.
func TestVerboseShowsAWholePlan(t *testing.T) {
	if got := (Form{}).Show(updatedFleet(), report.Summary{}, screen.Layout{Width: 80}, true); !strings.Contains(got, "library149 ") {
		t.Error(got)
	}
}

func TestLongDiffs(t *testing.T) {
	var many []files.Change
	for i := range 30 {
		many = append(many, edited(fmt.Sprint("/etc/", i), "", strings.Repeat("a line of some length\n", 300)))
	}
	long := strings.Repeat("abcdefghi ", 100)
	all := []report.Planned{switching("a", append([]files.Change{edited("/etc/json", long+"old"+long+"\n", long+"new"+long+"\n")}, many...)...)}
	text := plannedText(all, report.Summary{}, screen.Layout{Width: 80})
	if screen.Height(text, 80) > 4*screen.ScreenRows || !regexp.MustCompile(`\+abc.*….* new.*…\n`).MatchString(text) || !strings.Contains(text, "more lines (-v)") {
		t.Errorf("on a terminal:\n%s", text)
	}
	if text := (Form{Markdown: true, Diffs: AllDiffs}).Show(all, report.Summary{}, screen.Layout{}, false); len(text) > 65536 || !strings.Contains(text, "+a line") || !strings.Contains(text, "plan -v") {
		t.Errorf("a comment of %d bytes", len(text))
	}
}

// A plan fits terminals of any width; only single words may be longer.
func TestPlanFits(t *testing.T) {
	recorded, err := os.ReadFile("../testdata/plan.json")
	if err != nil {
		t.Fatal(err)
	}
	var all []report.Planned
	for line := range strings.Lines(string(recorded)) {
		var r report.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if r.Planned != nil {
			all = append(all, *r.Planned)
		}
	}
	lines := map[int]int{}
	for _, width := range []int{60, 80, 132} {
		for line := range strings.Lines(plannedText(all, report.Summary{}, screen.Layout{Width: width})) {
			lines[width]++
			line = strings.TrimSuffix(line, "\n")
			if word := strings.TrimSpace(line); len([]rune(line)) > width && strings.Contains(word, " ") {
				t.Errorf("at width %d a line of %d: %q", width, len([]rune(line)), line)
			}
		}
	}
	if lines[60] <= lines[80] || lines[80] <= lines[132] {
		t.Errorf("lines by width: %v", lines)
	}
	many := report.Planned{Node: "n", Packages: &packages.Changes{}}
	for i := range 2 * mostNamed {
		many.Packages.Added = append(many.Packages.Added, packages.Change{Name: fmt.Sprintf("p%d", i), After: []string{"1"}})
	}
	if text := plannedText([]report.Planned{many}, report.Summary{}, screen.Layout{Width: 0}); !strings.Contains(strings.Join(strings.Fields(text), " "), "p39 1, and 40 more") || strings.Contains(text, "p40") {
		t.Errorf("a long list of packages:\n%s", text)
	}
}
