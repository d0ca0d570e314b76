package report

import (
	"bytes"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

var update = flag.Bool("update", false, "rewrite the golden files")

// Each testdata/*.json is a recorded run. The files .out and .err beside it have what a person
// sees of it on standard output and standard error.
func TestTextOfRecordedRuns(t *testing.T) {
	runs, err := filepath.Glob("testdata/*.json")
	if err != nil || len(runs) == 0 {
		t.Fatalf("no recorded runs: %v", err)
	}
	for _, run := range runs {
		t.Run(filepath.Base(run), func(t *testing.T) {
			recorded, err := os.ReadFile(run)
			if err != nil {
				t.Fatal(err)
			}
			var out, errs, again, without bytes.Buffer
			text := &Text{Out: &out, Err: &errs}
			full, meaning := NewJSON(&again, false), NewJSON(&without, true)
			for line := range strings.Lines(string(recorded)) {
				var r Record
				decoder := json.NewDecoder(strings.NewReader(line))
				decoder.DisallowUnknownFields()
				if err := decoder.Decode(&r); err != nil {
					t.Fatalf("%s: %v", line, err)
				}
				for _, h := range []Handler{text, full, meaning} {
					if err := h.Handle(r); err != nil {
						t.Fatal(err)
					}
				}
			}
			base := strings.TrimSuffix(run, ".json")
			golden(t, base+".out", out.Bytes())
			golden(t, base+".err", errs.Bytes())
			if diff := cmp.Diff(string(recorded), again.String()); diff != "" {
				t.Errorf("JSON does not round-trip (-recorded +again):\n%s", diff)
			}
			// The results are the same without progress records.
			var bare bytes.Buffer
			replay := &Text{Out: &bare, Err: &bytes.Buffer{}}
			for line := range strings.Lines(without.String()) {
				var r Record
				if err := json.Unmarshal([]byte(line), &r); err != nil {
					t.Fatal(err)
				}
				if r.Progress != nil {
					t.Errorf("a progress record in the stream without: %s", line)
				}
				_ = replay.Handle(r)
			}
			if diff := cmp.Diff(out.String(), bare.String()); diff != "" {
				t.Errorf("results without progress differ (-with +without):\n%s", diff)
			}
			if bytes.ContainsRune(append(out.Bytes(), errs.Bytes()...), '\x1b') {
				t.Error("an escape sequence of a host reached the output")
			}
		})
	}
}

func golden(t *testing.T, path string, got []byte) {
	t.Helper()
	if *update {
		if err := os.WriteFile(path, got, 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	want, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(string(want), string(got)); diff != "" {
		t.Errorf("%s (-want +got; -update accepts):\n%s", path, diff)
	}
}

// A plan fits terminals of any width; only single words may be longer.
func TestPlanFits(t *testing.T) {
	recorded, err := os.ReadFile("testdata/plan.json")
	if err != nil {
		t.Fatal(err)
	}
	var all []Planned
	for line := range strings.Lines(string(recorded)) {
		var r Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if r.Planned != nil {
			all = append(all, *r.Planned)
		}
	}
	lines := map[int]int{}
	for _, width := range []int{60, 80, 132} {
		for line := range strings.Lines(plannedText(all, Summary{}, screen{width: width})) {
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
	many := Planned{Node: "n", Packages: &packages.Changes{}}
	for i := range 2 * mostNamed {
		many.Packages.Added = append(many.Packages.Added, packages.Change{Name: fmt.Sprintf("p%d", i), After: []string{"1"}})
	}
	if text := plannedText([]Planned{many}, Summary{}, screen{width: 0}); !strings.Contains(strings.Join(strings.Fields(text), " "), "p39 1, and 40 more") || strings.Contains(text, "p40") {
		t.Errorf("a long list of packages:\n%s", text)
	}
}

// With --verbose, status describes also a host that is as wanted, and lists every generation.
func TestVerboseStatus(t *testing.T) {
	made := time.Date(2026, 11, 6, 10, 0, 0, 0, time.UTC)
	st := Status{Node: "web", Wanted: "/nix/store/a", Host: host.New()}
	st.Systems = host.Systems{Running: "/nix/store/a", Profile: "/nix/store/a", BootEntry: "/nix/store/a"}
	st.Booted = "/nix/store/b"
	for n := range 7 {
		st.Generations = append(st.Generations, host.Generation{Number: n + 1, Time: made, System: fmt.Sprintf("/nix/store/%c", 'g'-rune(n))})
	}
	if lines := statusLines(st, false); lines != nil {
		t.Errorf("of a host as wanted: %q", lines)
	}
	want := []string{
		"generation 7 of 2026-11-06 10:00: a (target, runs, boots)", "generation 6 of 2026-11-06 10:00: b", "generation 5 of 2026-11-06 10:00: c",
		"generation 4 of 2026-11-06 10:00: d", "generation 3 of 2026-11-06 10:00: e", "generation 2 of 2026-11-06 10:00: f", "generation 1 of 2026-11-06 10:00: g",
		"running: /nix/store/a", "booted: /nix/store/b", "profile: /nix/store/a", "boot entry: /nix/store/a", "target: /nix/store/a",
	}
	if diff := cmp.Diff(want, statusLines(st, true)); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
}

func TestPrintable(t *testing.T) {
	for _, tt := range []struct{ in, want string }{
		{"plain → text", "plain → text"},
		{"tab\tand\nline", "tab\tand\\nline"},
		{"\x1b[31mred\x1b[0m", `\x1b[31mred\x1b[0m`},
		{"over\rwritten", `over\rwritten`},
		{"bell\a", `bell\a`},
		{"csi \u009b1A", `csi \u009b1A`},
		{"turned \u202e around", `turned \u202e around`},
		{"one\u2028line\u2029", `one\u2028line\u2029`},
		{"bad \xff byte", "bad � byte"},
	} {
		if got := Printable(tt.in); got != tt.want {
			t.Errorf("Printable(%q) = %q, want %q", tt.in, got, tt.want)
		}
	}
}

func FuzzPrintable(f *testing.F) {
	f.Add("\x1b]0;title\a")
	f.Fuzz(func(t *testing.T, s string) {
		if got := Printable(s); strings.ContainsFunc(got, hidden) {
			t.Errorf("Printable(%q) = %q has hidden characters", s, got)
		}
	})
}

func TestLines(t *testing.T) {
	var got []string
	l := &Lines{Line: func(s string) { got = append(got, s) }}
	for _, piece := range []string{"a\nb", "c\r\n", "\n", strings.Repeat("x", maxLine+1), "end"} {
		if n, err := l.Write([]byte(piece)); n != len(piece) || err != nil {
			t.Fatalf("Write = %d, %v", n, err)
		}
	}
	l.Flush()
	l.Flush()
	if diff := cmp.Diff([]string{"a", "bc", "", strings.Repeat("x", maxLine) + "…", "…xend"}, got); diff != "" {
		t.Errorf("lines (-want +got):\n%s", diff)
	}
}

// For a host that is as wanted, status shows the last run only if it failed.
func TestNotableRuns(t *testing.T) {
	runs := []string{"1 test: ended with 4", "2 test: ended with 0"}
	ended := func(status string) *host.Run { return &host.Run{State: "ended", ExitStatus: status} }
	for _, tt := range []struct {
		name string
		st   Status
		all  bool
		want []string
	}{
		{"no runs", Status{}, false, nil},
		{"as wanted", Status{Runs: runs, LastRun: ended("0")}, false, nil},
		{"as wanted, all", Status{Runs: runs, LastRun: ended("0")}, true, runs},
		{"as wanted, not well", Status{Runs: runs[:1], LastRun: ended("4")}, false, runs[:1]},
		{"as wanted, going on", Status{Runs: runs, LastRun: &host.Run{State: "running"}}, false, runs[1:]},
		{"drift", Status{Runs: runs, LastRun: ended("0"), Drift: []string{"runs another system"}}, false, runs[1:]},
	} {
		if diff := cmp.Diff(tt.want, notableRuns(tt.st, tt.all)); diff != "" {
			t.Errorf("%s: -want +got\n%s", tt.name, diff)
		}
	}
}
