package drift

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/match"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/textdiff"
)

var (
	do   = nodemap.Command{Words: []string{"do"}}
	unit = &nodemap.Check{Unit: "a.service"}
)

func file(path string) *nodemap.Put { return &nodemap.Put{Path: path, Text: nodemap.Plain("x")} }

func TestCompare(t *testing.T) {
	motd := nodemap.Step{Name: "motd", Put: file("/etc/motd")}
	old := nodemap.Step{Name: "old", Put: &nodemap.Put{Path: "/etc/old", Absent: true}}
	pool := nodemap.Step{Name: "pool", Check: unit, Run: do}
	answers := nodemap.Step{Name: "answers", Check: unit}
	guarded := nodemap.Step{Name: "guarded", Check: unit, When: unit}
	mode := match.Difference{At: "mode", From: "0600", To: "0644"}
	for _, tt := range []struct {
		step   nodemap.Step
		before bool
		seen   steps.Seen
		want   string // the state, what is said, and what brings it back
	}{
		{motd, false, steps.Seen{Check: &steps.Answer{Holds: true, Saw: "as wanted"}}, "same in sync "},
		{motd, false, steps.Seen{Check: &steps.Answer{Saw: "…", Differs: []match.Difference{mode, {From: "another content"}}}},
			"differs /etc/motd differs: mode: 0600 → 0644; another content apply"},
		{motd, false, steps.Seen{Check: &steps.Answer{Saw: "file path=/etc/motd doesn't exist", Missing: true}}, "missing /etc/motd is missing apply"},
		{motd, true, steps.Seen{Check: &steps.Answer{Missing: true}}, "missing /etc/motd is missing change"},
		{old, false, steps.Seen{Check: &steps.Answer{Saw: "exists: true (expected false)"}}, "extra /etc/old is left over apply"},
		{old, false, steps.Seen{Check: &steps.Answer{Holds: true}}, "same in sync "},
		{pool, false, steps.Seen{Check: &steps.Answer{Saw: "inactive"}}, "differs check fails: inactive apply"},
		{pool, false, steps.Seen{Check: &steps.Answer{Saw: "…", Differs: []match.Difference{mode}}}, "differs mode: 0600 → 0644 apply"},
		{answers, true, steps.Seen{Check: &steps.Answer{Saw: "there is no such unit", Missing: true}}, "missing there is no such unit "},
		// What nobody could read is not in sync.
		{answers, false, steps.Seen{}, "unread no answer: it was not checked "},
		{answers, false, steps.Seen{Check: &steps.Answer{Err: errors.New("too slow")}}, "unread no answer: too slow "},
		{motd, false, steps.Seen{Check: &steps.Answer{Err: errors.New("too slow")}}, "unread no answer: too slow apply"},
		{guarded, false, steps.Seen{Guard: &steps.Answer{Err: errors.New("too slow")}}, "unread no answer: when too slow "},
		{guarded, false, steps.Seen{}, "unread no answer: it was not checked "},
		{guarded, false, steps.Seen{Guard: &steps.Answer{}}, ""},
	} {
		node := nodemap.Node{After: []nodemap.Step{tt.step}}
		if tt.before {
			node = nodemap.Node{Before: []nodemap.Step{tt.step}}
		}
		got := ""
		for _, part := range Compare(node, map[string]steps.Seen{tt.step.Name: tt.seen}, nil) {
			for _, item := range part.Items {
				got += fmt.Sprintf("%s %s %s", item.State, item, item.ClosedBy)
			}
		}
		if got != tt.want {
			t.Errorf("%s, %+v:\n got %q\nwant %q", tt.step.Name, tt.seen, got, tt.want)
		}
	}
}

// Where there is a diff, nothing else says that the content differs.
func TestStringWithDiff(t *testing.T) {
	content := match.Difference{From: steps.OtherContent}
	for want, changes := range map[string][]match.Difference{
		"/f differs":                    {content},
		"/f differs: mode: 0600 → 0644": {{At: "mode", From: "0600", To: "0644"}, content},
	} {
		if got := (Item{State: Differs, File: "/f", Changes: changes, Diff: "…"}).String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestParts(t *testing.T) {
	of := func(module, name string) nodemap.Step { return nodemap.Step{Name: name, Module: module, Check: unit} }
	node := nodemap.Node{
		Modules: []nodemap.Module{{Name: "cluster"}, {Name: "silent"}, {Name: "postgres"}},
		Before:  []nodemap.Step{of("postgres", "postgres: disk"), {Name: "drain", Check: unit, Run: do, Undo: do}, {Name: "page", Put: file("/page")}, {Name: "dump", Run: do}},
		After:   []nodemap.Step{of("", "answers"), of("cluster", "cluster: member"), {Name: "no page", Put: &nodemap.Put{Path: "/page", Absent: true}}},
		Secrets: map[string]nodemap.Secret{"password": {Module: "postgres"}, "key": {}, "token": {}},
	}
	secrets := []host.Secret{{Name: "key", State: host.SecretLate}, {Name: "older", State: host.SecretExtra}, {Name: "password", State: host.SecretMissing}}
	var got []string
	for _, part := range Compare(node, nil, secrets) {
		text := part.Module + ":"
		for _, item := range part.Items {
			text += " " + item.Step + item.Secret + " " + string(item.State)
		}
		got = append(got, text)
	}
	want := []string{
		"cluster: cluster: member unread",
		"postgres: postgres: disk unread password missing",
		": answers unread no page unread key differs older extra token unread",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
	if n := len(Differing(Compare(node, nil, secrets))); n != 8 {
		t.Errorf("%d items are not in sync", n)
	}
}

func TestDiff(t *testing.T) {
	key := func(middle string) string {
		row := strings.Repeat("C", 64) + "\n"
		return "-----BEGIN PRIVATE KEY-----\n" + strings.Repeat(row, 5) + strings.Repeat(middle, 64) + "\n" + strings.Repeat(row, 5) + "-----END PRIVATE KEY-----\n"
	}
	long := strings.Repeat("a long line of a file that has many of them\n", 1000)
	for _, tt := range []struct{ found, wanted, want string }{
		{"a\n", "a\n", ""},
		{"a\nb\nc\n", "a\nB\nc\n", "@@ -1,3 +1,3 @@\n a\n-b\n+B\n c\n"},
		{"", "a\n", "@@ -0,0 +1 @@\n+a\n"},
		{"a", "a\n", "@@ -1 +1 @@\n-a\n\\ No newline at end of file\n+a\n"},
		{"a\nann:$6$salt$" + strings.Repeat("x", 40) + "\n", "b\nann:$6$salt$" + strings.Repeat("y", 40) + "\n", "@@ -1,2 +1,2 @@\n-a\n+b\n ann:" + redact.Mark + "\n"},
		{key("A"), key("B"), ""},
		{"a\x00", "a\n", ""},
		{"a\xff", "a\n", ""},
	} {
		if tt.want != "" {
			tt.want = "--- /f on web1\n+++ /f in the flake\n" + tt.want
		}
		if diff := cmp.Diff(tt.want, Diff("/f", "web1", []byte(tt.found), []byte(tt.wanted))); diff != "" {
			t.Errorf("%q and %q (-want +got)\n%s", tt.found, tt.wanted, diff)
		}
	}
	got := Diff("/f", "web1", []byte(long), nil)
	if lines := strings.Count(got, "\n"); lines != textdiff.MostLines+1 || !strings.HasSuffix(got, "\n… and 603 more lines\n") {
		t.Errorf("a long diff has %d lines and ends with %q", lines, got[len(got)-40:])
	}
}

// Whatever two texts are, their diff ends soon and is small.
func FuzzDiff(f *testing.F) {
	f.Add("a\nb\n", "b\na\n")
	f.Fuzz(func(t *testing.T, found, wanted string) {
		plain := func(text string) bool {
			return textdiff.IsText(text) && !strings.Contains(text, "$") && redact.Redactor{}.Text(text) == text
		}
		if diff := Diff("/f", "n", []byte(found), []byte(wanted)); len(diff) > textdiff.MostBytes+100 || diff == "" && found != wanted && plain(found) && plain(wanted) {
			t.Errorf("%d bytes", len(diff))
		}
	})
}
