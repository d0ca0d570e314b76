package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Profiles has the generations on a node's host.
type Profiles struct {
	Time time.Time `json:"time"`
	Node string    `json:"node"`
	// Verdict says why the host did not answer; empty if it did.
	Verdict  verdict.Verdict `json:"verdict,omitempty"`
	Reason   string          `json:"reason,omitempty"`
	Profiles []Profile       `json:"profiles"`
	// Notes are remarks about the connection, and about what the host runs or boots.
	Notes   []string `json:"notes,omitempty"`
	Seconds float64  `json:"seconds"`
}

// Profile is a Nix profile on a host.
type Profile struct {
	// Name is "system" for that of NixOS.
	Name string `json:"name"`
	// Generations has the oldest first.
	Generations []Generation `json:"generations"`
}

// Generation is a generation of a profile.
type Generation struct {
	Number int `json:"number"`
	// Time is when it was made, by the host's clock.
	Time time.Time `json:"time"`
	// Path is its store path.
	Path string `json:"path"`
	// Version is its nixos-version, and Kernel the version of its kernel; empty without one.
	Version string `json:"version,omitempty"`
	Kernel  string `json:"kernel,omitempty"`
	// Revision is the commit that it was deployed from, or else its system.configurationRevision. It ends with "-dirty" if
	// files differed from the commit.
	Revision string `json:"revision,omitempty"`
	// Deployed is the last deploy of its path; nil if deploy-ssh has made none. Foreign is set if another tool has
	// installed it since the host's first deploy.
	Deployed *host.Stamp `json:"deployed,omitempty"`
	Foreign  bool        `json:"foreign,omitempty"`
	// Current is set if the profile leads to it, Runs if the host runs it or its specialisation, and Boots if the next boot starts it.
	Current bool `json:"current"`
	Runs    bool `json:"runs"`
	Boots   bool `json:"boots"`
}

func (p Profiles) skipped() bool { return p.Verdict == verdict.Skipped }

func (p Profiles) outcome() (string, int) { return Status{Node: p.Node, Verdict: p.Verdict}.outcome() }

// profilesText has a table for each profile of each host.
func profilesText(all []Profiles, s Summary, on screen) string {
	var b strings.Builder
	var failed []Result
	for _, n := range all {
		if n.Verdict != "" {
			failed = append(failed, Result{Node: n.Node, Verdict: n.Verdict, Reason: n.Reason, Notes: n.Notes})
			continue
		}
		for _, p := range n.Profiles {
			title := n.Node
			if p.Name != nodemap.SystemProfile {
				title += ", profile " + Printable(p.Name)
			}
			b.WriteString(title + ":\n" + generationTable(p.Generations, cmp.Or(on.width, defaultWidth)))
		}
		for _, note := range n.Notes {
			b.WriteString(flow("", "note: "+note, "  ", on.width))
		}
		b.WriteString("\n")
	}
	return b.String() + on.failures(failed) + flow("", ending(len(all), len(all)-len(failed), "seen", s), "", on.width)
}

// The columns of a [generationTable] that can get narrower.
const (
	dateColumn = 1 + iota
	versionColumn
	kernelColumn
	revisionColumn
	byColumn
)

var (
	// nixpkgsCommit ends a version such as 26.05.20260712.1a2b3c4.
	nixpkgsCommit = regexp.MustCompile(`\.[0-9a-f]{7,}$`)
	longCommit    = regexp.MustCompile(`^([0-9a-f]{8})[0-9a-f]+`)
)

// shortRevision is enough of a commit's hash for git to find it.
func shortRevision(revision string) string { return longCommit.ReplaceAllString(revision, "$1") }

// generationTable has one line for each generation, the newest last. What doesn't fit gets shorter, the least useful first.
func generationTable(all []Generation, width int) string {
	if len(all) == 0 {
		return "no generations\n"
	}
	rows := [][]string{{"GEN", "DATE (UTC)", "VERSION", "KERNEL", "REVISION", "BY", ""}}
	for _, g := range all {
		by, marks := "", []string{}
		if g.Deployed != nil {
			by = person(g.Deployed.Deployer)
		} else if g.Foreign {
			by = "other tool"
		}
		if g.Runs {
			marks = append(marks, "runs")
		}
		if g.Boots {
			marks = append(marks, "boots")
		}
		if g.Current && !slices.ContainsFunc(all, func(g Generation) bool { return g.Boots || g.Runs && g.Current }) {
			marks = append(marks, "current")
		}
		row := []string{fmt.Sprint(g.Number), g.Time.UTC().Format("2006-01-02 15:04"), cmp.Or(g.Version, systemName(g.Path)), g.Kernel, shortRevision(g.Revision), by}
		for i, cell := range row {
			row[i] = cmp.Or(strings.Join(strings.Fields(Printable(cell)), " "), "-")
		}
		rows = append(rows, append(row, strings.Join(marks, " ")))
	}
	if !slices.ContainsFunc(all, func(g Generation) bool { return g.Kernel != "" }) {
		for _, row := range rows {
			row[kernelColumn] = ""
		}
	}
	cut := func(most int) func(string) string {
		return func(cell string) string { return ansi.Truncate(cell, most, "…") }
	}
	for _, step := range []struct {
		column  int
		shorten func(string) string
	}{
		{versionColumn, func(version string) string { return nixpkgsCommit.ReplaceAllString(version, "") }},
		{byColumn, cut(16)},
		{revisionColumn, func(revision string) string { return strings.Replace(revision, "-dirty", "+", 1) }},
		{byColumn, cut(9)},
		{dateColumn, func(date string) string { return date[:min(len(date), len(time.DateOnly))] }},
		{versionColumn, cut(14)}, {kernelColumn, cut(10)}, {revisionColumn, cut(9)},
	} {
		if text := Table(rows, unlimited); height(text, width) == len(rows) {
			break
		}
		for _, row := range rows[1:] {
			row[step.column] = step.shorten(row[step.column])
		}
	}
	text := Table(rows, unlimited)
	if slices.ContainsFunc(rows, func(row []string) bool { return strings.HasSuffix(row[revisionColumn], "+") }) {
		text += "+ with uncommitted changes\n"
	}
	return text
}
