package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/deploy-ssh/deploy-ssh/internal/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/packages"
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
			failed = append(failed, Result{Node: n.Node, Verdict: n.Verdict, Meaning: n.Meaning, Reason: n.Reason, Notes: n.Warnings, Next: n.Next})
		default:
			p.refused(n)
		}
	}
	rows := [][]string{{"NODE", "PLAN", "GENERATION", "PACKAGES", "SIZE", "SEND"}}
	for _, n := range all {
		word := planWord(n)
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
	end := fmt.Sprintf("%d of %d %s would change, %d as wanted, in %s", change, len(all), nodes, good, duration(s.Seconds))
	end += clause("skipped:", someNodes(s.Skipped)) + clause("apply would fail on", strings.Join(s.Failed, ", "))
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
	}
	if s := n.Space; s != nil {
		p.line("space", "%s", spaceWords(*s))
	}
	p.units(n)
	p.secrets(n)
	p.steps(n)
	p.reboot(n)
	p.state(n)
	p.b.WriteByte('\n')
}

// remarks shows the problems of a node that is as wanted.
func (p *page) remarks(n Planned) {
	if n.Verdict == verdict.Unchanged && len(n.NeedsReboot) == 0 && len(n.Warnings) == 0 && len(n.Steps) == 0 && (n.Now == nil || len(n.Now.FailedUnits) == 0) {
		return
	}
	what := "as wanted"
	if n.Verdict == verdict.Updated {
		what = beside(n) + "; the system is as wanted"
	}
	p.title(n, what)
	p.removals(n)
	p.secrets(n)
	p.steps(n)
	p.reboot(n)
	p.state(n)
	p.b.WriteByte('\n')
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
		{"place", host.SecretMissing}, {"change", host.SecretChanged}, {"set the owner and mode of", host.SecretLate}, {"remove", host.SecretExtra},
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
		if n.Now.LockHolder != "" {
			p.line("lock", "held by %s", n.Now.LockHolder)
		}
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

// planWord sums a node's plan up in one or two words.
func planWord(n Planned) string {
	switch {
	case n.Verdict == verdict.Updated:
		return "update"
	case n.Verdict != "":
		return string(n.Verdict)
	case len(n.Actions) == 0:
		return "change"
	case has(n.Actions, verdict.ActReboot):
		return "reboot"
	case n.Actions[len(n.Actions)-1] == verdict.ActActivate:
		return "activate"
	case has(n.Actions, verdict.ActSteps) && !has(n.Actions, verdict.ActActivate):
		return "steps"
	case !has(n.Actions, verdict.ActActivate):
		return "boot entry"
	}
	return "switch"
}

// acts reports whether a step would do something, maybe on a node whose system is as wanted.
func acts(n Planned) bool {
	return slices.ContainsFunc(n.Steps, func(s steps.Planned) bool { return s.State == steps.Runs })
}

// beside says what an apply would do beside a system that is as wanted.
func beside(n Planned) string {
	switch {
	case !acts(n) && len(n.Secrets) == 0 && len(n.RemovedGenerations) > 0:
		return "remove old generations"
	case !acts(n):
		return "place secrets"
	case !has(n.Actions, verdict.ActSecrets):
		return "take steps"
	}
	return "place secrets, take steps"
}

func has(actions []verdict.Action, a verdict.Action) bool {
	for _, one := range actions {
		if one == a {
			return true
		}
	}
	return false
}

func actionWords(actions []verdict.Action) string {
	words := map[verdict.Action]string{verdict.ActCopy: "copy", verdict.ActSecrets: "place secrets", verdict.ActActivate: "activate", verdict.ActSteps: "finish the steps of an earlier deploy", verdict.ActBootEntry: "make the boot entry", verdict.ActReboot: "reboot"}
	var all []string
	for _, a := range actions {
		all = append(all, words[a])
	}
	return strings.Join(all, ", ")
}

func systems(n Planned) string {
	now := "no NixOS system"
	if n.Now != nil && n.Now.Running != "" {
		now = named(n.Now.Running, n.Now.Label)
	}
	switch {
	case n.Now != nil && n.Wanted != "" && (n.Now.Base == n.Wanted || n.Now.Running == n.Wanted && n.WantedSpecialisation != ""):
		return named(n.Wanted, n.WantedLabel) + ", the same base"
	case n.Now != nil && n.Now.Running == n.Wanted:
		return now + ", as wanted"
	case n.Wanted == "":
		return now
	}
	wanted := named(n.Wanted, n.WantedLabel)
	if now != wanted {
		return now + " → " + wanted
	}
	was, is := hashes(n.Now.Running, n.Wanted)
	return fmt.Sprintf("%s, %s → %s", now, was, is)
}

// hashes shows the difference between two systems of the same name: the first characters of
// their hashes or, if these are equal, the whole hashes.
func hashes(a, b string) (string, string) {
	if shortHash(a) != shortHash(b) {
		return shortHash(a), shortHash(b)
	}
	return systemHash(a), systemHash(b)
}

// named is a system's name, followed by its label unless the name ends with it.
func named(toplevel, label string) string {
	name := systemName(toplevel)
	if label == "" || strings.HasSuffix(name, label) {
		return name
	}
	return name + " (" + label + ")"
}

func plannedGenerations(n Planned) string {
	if n.Now == nil {
		return "-"
	}
	now := or(number(n.Now.Generation), "?")
	switch {
	case n.NextGeneration == 0 && n.Verdict == "" && n.Now.Profile != n.Wanted:
		return now + " → ?"
	case n.NextGeneration == 0 || n.NextGeneration == n.Now.Generation:
		return now
	}
	return fmt.Sprintf("%s → %d", now, n.NextGeneration)
}

func packageWords(c packages.Change) string {
	was, is := strings.Join(c.Before, ", "), strings.Join(c.After, ", ")
	if was == "" || is == "" {
		return c.Name + " " + was + is
	}
	return fmt.Sprintf("%s %s → %s", c.Name, was, is)
}

func packageCounts(c *packages.Changes) string {
	if c == nil {
		return "-"
	}
	var words []string
	for _, k := range []struct {
		sign string
		n    int
	}{{"~", len(c.Changed)}, {"+", len(c.Added)}, {"-", len(c.Removed)}} {
		if k.n > 0 {
			words = append(words, fmt.Sprint(k.sign, k.n))
		}
	}
	return or(strings.Join(words, " "), "same")
}

func sizeChange(s *SizeChange) string {
	switch {
	case s == nil:
		return "-"
	case s.After == s.Before:
		return "same"
	case s.After < s.Before:
		return "-" + bytesize.Text(s.Before-s.After)
	}
	return "+" + bytesize.Text(s.After-s.Before)
}

func sizeWords(s SizeChange) string {
	if s.Before == s.After {
		return bytesize.Text(s.After) + ", the same"
	}
	return fmt.Sprintf("%s → %s (%s)", bytesize.Text(s.Before), bytesize.Text(s.After), sizeChange(&s))
}

func toSend(c *ToCopy) string {
	switch {
	case c == nil:
		return "-"
	case c.Missing == 0:
		return "nothing"
	}
	return bytesize.Text(c.NarBytes - c.InCachesBytes)
}

func copyWords(c ToCopy) string {
	if c.Missing == 0 {
		return fmt.Sprintf("nothing: the host has all %d paths", c.Paths)
	}
	text := fmt.Sprintf("%d of %d paths, %s unpacked", c.Missing, c.Paths, bytesize.Text(c.NarBytes))
	switch {
	case !c.CachesAsked:
		return text
	case c.InCaches == c.Missing:
		return text + "; the host's caches have all of it"
	case c.InCaches == 0:
		return text + "; the host's caches have nothing of it"
	}
	return text + fmt.Sprintf("; the host's caches have %d of these, %s", c.InCaches, bytesize.Text(c.InCachesBytes))
}

func spaceWords(s Space) string {
	var words []string
	if s.StoreFree >= 0 {
		words = append(words, fmt.Sprintf("the store has %s free and needs %s", bytesize.Text(s.StoreFree), bytesize.Text(s.StoreNeeds)))
	}
	if s.BootFree >= 0 {
		words = append(words, fmt.Sprintf("/boot has %s free and needs %s", bytesize.Text(s.BootFree), bytesize.Text(s.BootNeeds)))
	}
	return or(strings.Join(words, "; "), "the host does not report its free space")
}

// fill joins words to lines. A word that is longer than a line stays whole, because a broken
// path is useless.
func fill(words []string, width int, indent string) string {
	var b strings.Builder
	used := 0
	for _, word := range words {
		n := utf8.RuneCountInString(word)
		switch {
		case used == 0:
		case used+1+n > width:
			b.WriteString("\n" + indent)
			used = 0
		default:
			b.WriteByte(' ')
			used++
		}
		b.WriteString(word)
		used += n
	}
	return b.String()
}
