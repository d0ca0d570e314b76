package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// defaultWidth is the width of text that does not go to a terminal.
const defaultWidth = 80

// mostNamed is how many packages of each kind the text names.
const mostNamed = 40

// plannedText shows what would change on each node, then a table of all. Only single words and
// lines to paste may be longer than width.
func plannedText(all []Planned, s Summary, on screen) string {
	width := cmp.Or(on.width, defaultWidth)
	on.width = width
	var failed []Result
	p := &page{width: width}
	change, good := 0, 0
	for _, n := range all {
		switch {
		case n.Verdict == "":
			change++
			p.changing(n)
		case n.Verdict == verdict.Updated:
			change++
			p.remarks(n)
		case n.Verdict == verdict.Unchanged:
			good++
			p.remarks(n)
		case n.Now == nil && len(n.Steps) == 0:
			failed = append(failed, Result{Node: n.Node, Verdict: n.Verdict, Meaning: n.Meaning, Reason: n.Reason, Notes: n.Warnings, Next: n.Next, Commands: n.Commands})
		default:
			p.refused(n)
		}
	}
	rows := [][]string{{"NODE", "PLAN", "GENERATION", "PACKAGES", "SIZE", "SEND"}}
	for _, n := range all {
		word := planWord(n)
		if n.Verdict == verdict.Unchanged && len(n.LeftOut) > 0 {
			word = sameSystem
		}
		if n.Verdict != "" {
			word = on.colours.Of(n.Verdict, word)
		}
		rows = append(rows, []string{n.Node, word, plannedGenerations(n), packageCounts(n.Packages), sizeChange(n.Size), toSend(n.Copy)})
	}
	p.b.WriteString(Table(rows, unlimited))
	nodes := "nodes"
	if len(all) == 1 {
		nodes = "node"
	}
	end := fmt.Sprintf("%d of %d %s would change, %d %s, in %s", change, len(all), nodes, good, matching(all[0].LeftOut), duration(s.Seconds))
	fails := "apply would fail on"
	if len(all[0].LeftOut) > 0 { // the cause may be a rule of --untrusted, which apply doesn't have
		fails = "no plan for"
	}
	end += clause("skipped:", someNodes(s.Skipped)) + clause(fails, strings.Join(s.Failed, ", "))
	if s.Interrupted {
		end = "interrupted: " + end
	}
	p.b.WriteString("\n" + on.failures(failed) + flow("", end, "", width))
	return p.b.String()
}

// page is a text under construction, with lines up to width.
type page struct {
	b     strings.Builder
	width int
}

// labelWidth is the width of the column of labels.
const labelWidth = 12

// indent begins the later lines of a labelled text.
var indent = strings.Repeat(" ", 2+labelWidth)

// line writes a labelled text.
func (p *page) line(label, format string, args ...any) {
	p.b.WriteString(flow("  "+padded(label, labelWidth), fmt.Sprintf(format, args...), indent, p.width))
}

// items writes a labelled list. It breaks lines only between items.
func (p *page) items(label string, items []string) {
	for i := range items {
		items[i] = Printable(items[i])
		if i < len(items)-1 {
			items[i] += ","
		}
	}
	p.labelled(label, fill(items, p.width-len(indent), indent))
}

func (p *page) labelled(label, text string) {
	fmt.Fprintf(&p.b, "  %-*s%s\n", labelWidth, label, text)
}

func (p *page) title(n Planned, what string) {
	p.b.WriteString(flow("", fmt.Sprintf("%s (%s): %s", n.Node, login(n.User, n.Host)+by(n.Elevate), what), "  ", p.width))
}

// changing shows a node that an apply would change.
func (p *page) changing(n Planned) {
	p.title(n, actionWords(n.Actions))
	p.line("system", "%s", systems(n))
	p.origins(n)
	if generations := plannedGenerations(n); generations != "-" {
		p.line("generation", "%s", generations)
	}
	if n.BuildHost != "" {
		p.line("built on", "%s", n.BuildHost)
	}
	if n.WantedSpecialisation != "" {
		p.line("run", "the specialisation %q; a reboot starts the base system", n.WantedSpecialisation)
	}
	p.removals(n)
	if !n.Built {
		p.line("packages", "unknown: the system is not built")
	}
	if c := n.Packages; c != nil {
		p.line("packages", "%d changed, %d added, %d removed, %d rebuilt", len(c.Changed), len(c.Added), len(c.Removed), c.Rebuilt)
		p.packages("changed", c.Changed)
		p.packages("added", c.Added)
		p.packages("removed", c.Removed)
		if c.Configuration > 0 {
			p.line("config", "%d changed paths: units, scripts, /etc", c.Configuration)
		}
	}
	if s := n.Size; s != nil {
		p.line("size", "%s", sizeWords(*s))
	}
	if c := n.Copy; c != nil {
		p.line("copy", "%s", copyWords(*c))
		if c.Patches != nil {
			p.line("patches", "%s", patchWords(*c.Patches))
		}
	}
	if s := n.Space; s != nil {
		p.line("space", "%s", spaceWords(*s))
	}
	p.units(n)
	p.secrets(n)
	p.steps(n)
	p.wayBack(n)
	p.reboot(n)
	p.state(n)
	p.b.WriteByte('\n')
}

// remarks shows the problems of a node that is as wanted.
func (p *page) remarks(n Planned) {
	if n.Verdict == verdict.Unchanged && len(n.LeftOut) == 0 && len(n.NeedsReboot) == 0 && len(n.Warnings) == 0 && len(n.Steps) == 0 && (n.Now == nil || len(n.Now.FailedUnits) == 0) {
		return
	}
	what := "as wanted"
	if len(n.LeftOut) > 0 {
		what = sameSystem
	}
	if n.Verdict == verdict.Updated {
		what = beside(n) + "; the system is as wanted"
	}
	p.title(n, what)
	p.removals(n)
	p.secrets(n)
	p.steps(n)
	p.wayBack(n)
	p.reboot(n)
	p.state(n)
	p.b.WriteByte('\n')
}

func (p *page) wayBack(n Planned) {
	switch n.GoesBack {
	case "system":
		p.line("goes back", "to its old system if the activation or a unit fails")
	case "secrets":
		p.line("goes back", "to its old secrets if a unit fails with the new ones")
	}
}

// reboot shows why the host would reboot, or why it should.
func (p *page) reboot(n Planned) {
	switch {
	case n.Reboot != "":
		p.line("reboot", "yes: %s", n.Reboot)
	case len(n.NeedsReboot) > 0:
		p.line("reboot", "advised for the new %s", strings.Join(n.NeedsReboot, ", "))
	}
	for _, s := range n.DuringReboot {
		p.line("meanwhile", "%s: %s", s.Title(), s.Command)
	}
}

// refused shows a node on which an apply would fail.
func (p *page) refused(n Planned) {
	p.title(n, string(n.Verdict))
	p.line("meaning", "%s", n.Meaning)
	if n.Reason != "" {
		p.line("reason", "%s", n.Reason)
	}
	if n.Now != nil {
		p.line("system", "%s", systems(n))
	}
	p.steps(n)
	p.state(n)
	if n.Next != "" {
		p.line("next", "%s", n.Next)
	}
	for _, c := range n.Commands {
		p.labelled(Printable(c.Purpose), Printable(c.Line))
	}
	p.b.WriteByte('\n')
}

// steps shows what would be done about each step of the node map.
func (p *page) steps(n Planned) {
	for _, s := range n.Steps {
		if s.Refuses {
			continue // it is the reason
		}
		text := s.Title() + ": " + s.String()
		if s.State == steps.Runs && s.Command != "" {
			text += ": " + s.Command
		}
		p.line(string(s.Part), "%s", text)
	}
}

// secrets shows what would become of the host's secrets.
func (p *page) secrets(n Planned) {
	var units []string
	for _, kind := range []struct {
		words string
		state host.SecretState
	}{
		{"place", host.SecretMissing}, {"change", host.SecretChanged}, {"set the owner and mode of", host.SecretLate},
		{"replace the unproven", host.SecretUnproven}, {"remove", host.SecretExtra},
	} {
		var names []string
		for _, s := range n.Secrets {
			if s.State == kind.state {
				names = append(names, s.Name)
				units = append(units, s.Restart...)
			}
		}
		if len(names) > 0 {
			p.items("secrets", append([]string{"would " + kind.words + " " + names[0]}, names[1:]...))
		}
	}
	slices.Sort(units)
	if units = slices.Compact(units); len(units) > 0 {
		p.items("secrets", append([]string{"would restart, if active: " + units[0]}, units[1:]...))
	}
}

// state shows the present problems of the host.
func (p *page) state(n Planned) {
	if n.Now != nil {
		if len(n.Now.FailedUnits) > 0 {
			p.line("failed now", "%s", strings.Join(n.Now.FailedUnits, ", "))
		}
		if len(n.Now.Restarting) > 0 && !slices.Contains(n.Warnings, n.Now.Restarts()) {
			p.line("warning", "%s", n.Now.Restarts())
		}
		if n.Now.LockHolder != "" {
			p.line("lock", "held by %s", n.Now.LockHolder)
		}
	}
	if len(n.LeftOut) > 0 {
		p.line("left out", "%s", strings.Join(n.LeftOut, ", "))
	}
	for _, w := range n.Warnings {
		p.line("warning", "%s", w)
	}
}

func (p *page) packages(label string, list []packages.Change) {
	if len(list) == 0 {
		return
	}
	var words []string
	for i, c := range list {
		if i == mostNamed {
			words = append(words, fmt.Sprintf("and %d more (--json has all)", len(list)-mostNamed))
			break
		}
		words = append(words, packageWords(c))
	}
	p.items(label, words)
}

func (p *page) units(n Planned) {
	if n.NoUnits != "" {
		p.line("units", "unknown: %s", n.NoUnits)
	}
	u := n.Units
	if u == nil {
		return
	}
	none := true
	for _, kind := range []struct {
		word  string
		names []string
	}{{"stop", u.Stop}, {"restart", u.Restart}, {"reload", u.Reload}, {"start", u.Start}, {"change but keep running:", u.Kept}} {
		if len(kind.names) > 0 {
			p.items("units", append([]string{"would " + kind.word + " " + kind.names[0]}, kind.names[1:]...))
			none = false
		}
	}
	switch {
	case u.Systemd:
		p.line("units", "would restart systemd")
	case none:
		p.line("units", "would stop, restart, reload and start none")
	}
}
