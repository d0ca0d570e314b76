package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// removals shows which generations an apply would remove.
func (p *page) removals(n report.Planned) {
	if len(n.RemovedGenerations) > 0 {
		p.line("cleanup", "would remove %s, without collecting garbage", report.Generations(n.RemovedGenerations))
	}
}

// origins shows where the systems came from that an apply would replace, unless a warning does. Only -v shows the user's own deploys.
func (p *page) origins(n report.Planned, verbose bool) {
	if n.Now == nil {
		return
	}
	for _, o := range n.Now.Origins {
		if isOwn(o, n.By) && !verbose {
			continue
		}
		if story := n.Now.Story(o); !strings.Contains(strings.Join(n.Warnings.Whole(), "\n"), story) {
			p.line("origin", "%s", story)
		}
	}
}

// isOwn reports whether nobody but this user has brought the system to the host.
func isOwn(o host.Origin, user host.Deployer) bool {
	byUser := func(s *host.Stamp) bool { return s == nil || s.Deployer.WithoutJob() == user.WithoutJob() }
	return o.Foreign == nil && byUser(o.Deployed) && byUser(o.RolledBack)
}

// page is what a plan says about one node. Entries that several nodes have are shown once.
type page struct {
	node report.Planned
	// what follows the node's name in its title.
	what    string
	entries []entry
	width   int
	// wholeDiffs is set if the lines around a change belong to it.
	wholeDiffs bool
}

// entry is a labelled text.
type entry struct {
	label, text string
	kind        entryKind
	// command is the end of the text, if that is a shell command.
	command string
	// key is the same for entries that say the same; empty means the label and the text.
	key string
	// count is the number in front of the text of a tally, and one its text for the number 1.
	count int
	one   string
	file  *files.Change
	// remark follows a list.
	remark string
	// isKey marks an item that gets as much room as a fact. Such items come first in their list.
	isKey bool
}

type entryKind int

const (
	// sentence is broken at blanks, and laidOut not at all.
	sentence entryKind = iota
	laidOut
	// detail is a sentence that differs from host to host anyway. The table has the gist of these.
	detail
	// item is one of a list of packages, fileLine a file, and tally a number that may differ between the nodes that share it.
	item
	fileLine
	tally
	// fact is one of a list that even the shortest form has: units, users, secrets and the like.
	fact
	// program is one in the PATH. A single package can bring hundreds, so only a few are named.
	program
)

// labelWidth is the width of the column of labels.
const labelWidth = 12

// indent begins the later lines of a labelled text.
var indent = strings.Repeat(" ", 2+labelWidth)

// line adds a labelled text.
func (p *page) line(label, format string, args ...any) {
	p.entries = append(p.entries, entry{label: label, text: fmt.Sprintf(format, args...)})
}

// items adds a labelled list.
func (p *page) items(label string, items []string) { p.labelled(label, commaList(items, p.width)) }

// commaList breaks lines only between items.
func commaList(items []string, width int) string {
	for i := range items {
		items[i] = report.Printable(items[i])
		if i < len(items)-1 {
			items[i] += ","
		}
	}
	return screen.Fill(items, width-len(indent), indent)
}

func (p *page) labelled(label, text string) {
	p.entries = append(p.entries, entry{label: label, text: text, kind: laidOut})
}

// offer adds a command to paste.
func (p *page) offer(c report.Command) {
	line := report.Printable(c.Line)
	p.entries = append(p.entries, entry{label: report.Printable(c.Label()), text: line, command: line, kind: laidOut})
}

// added calls add, and returns the entries that it has added.
func (p *page) added(add func()) []entry {
	from := len(p.entries)
	add()
	return p.entries[from:]
}

// details marks what add adds as a [detail].
func (p *page) details(add func()) {
	entries := p.added(add)
	for i := range entries {
		entries[i].kind = detail
	}
}

func (p *page) tally(label string, count int, one, text string) {
	if count > 0 {
		p.entries = append(p.entries, entry{label: label, text: text, kind: tally, count: count, one: one})
	}
}

// changing shows a node that an apply would change.
func (p *page) changing(n report.Planned, verbose bool) {
	if p.what = actionWords(n.Actions); !onlyProfiles(n) && (n.Now == nil || !n.Now.NoSystem) {
		p.system(n, verbose)
	}
	p.profiles(n, verbose)
	p.secrets(n)
	p.steps(n)
	p.upgrades(n)
	p.wayBack(n)
	p.reboot(n)
	p.state(n)
}

// system shows how the NixOS system would change.
func (p *page) system(n report.Planned, verbose bool) {
	if verbose {
		p.details(func() { p.figures(n) })
	} else if n.Packages == nil { // nothing else says what would change
		p.details(func() { p.line("system", "%s", systems(n)) })
	}
	if n.Now != nil && n.Now.Label != "" && n.WantedLabel != "" && n.Now.Label != n.WantedLabel {
		p.line("version", "%s → %s", n.Now.Label, n.WantedLabel)
	}
	if n.BootEntryUnreadable && slices.Contains(n.Actions, verdict.ActBootEntry) {
		p.line("boot entry", "deploy-ssh can't read this boot loader's default entry, so every apply writes it again")
	}
	if n.BuildHost != "" {
		p.line("built on", "%s", n.BuildHost)
	}
	if n.WantedSpecialisation != "" {
		p.line("run", "the specialisation %q; a reboot starts the base system", n.WantedSpecialisation)
	}
	p.removals(n)
	if !n.Built && n.Packages == nil {
		p.line("changes", "unknown: the system is not built, so packages, files and units were not compared")
	}
	p.contents("", n.Packages, n.Files, verbose)
	p.units(n, verbose)
	p.details(func() {
		if n.Copy != nil && n.Copy.Patches != nil {
			p.line("patches", "%s", patchWords(*n.Copy.Patches))
		}
		if n.Space != nil && (verbose || isTight(*n.Space)) {
			p.line("space", "%s", spaceWords(*n.Space))
		}
		p.origins(n, verbose)
	})
}

// figures shows the names and sizes that the table sums up.
func (p *page) figures(n report.Planned) {
	p.line("system", "%s", systems(n))
	if generations := plannedGenerations(n); generations != "-" {
		p.line("generation", "%s", generations)
	}
	if n.Size != nil {
		p.line("size", "%s", sizeWords(*n.Size))
	}
	if n.Copy != nil {
		p.line("copy", "%s", copyWords(*n.Copy))
	}
}

// isTight reports whether a second deploy of this size would not fit. Negative space is unknown.
func isTight(s report.Space) bool {
	tight := func(free, needs int64) bool { return free >= 0 && 2*needs > free }
	return tight(s.StoreFree, s.StoreNeeds) || tight(s.BootFree, s.BootNeeds)
}

// remarks shows the problems of a node that is as wanted.
func (p *page) remarks(n report.Planned) {
	if n.Verdict == verdict.Unchanged && len(n.LeftOut) == 0 && len(n.NeedsReboot) == 0 && len(n.Warnings) == 0 && len(n.Steps) == 0 && (n.Now == nil || len(n.Now.FailedUnits) == 0) {
		return
	}
	what := "up to date"
	if len(n.LeftOut) > 0 {
		what = screen.SameSystem
	}
	if n.Verdict == verdict.Updated {
		what = beside(n) + "; the system is up to date"
	}
	p.what = what
	p.removals(n)
	p.secrets(n)
	p.steps(n)
	p.wayBack(n)
	p.reboot(n)
	p.state(n)
	for _, c := range n.Commands {
		if c.Purpose == "start" {
			p.offer(c)
		}
	}
}

func (p *page) wayBack(n report.Planned) {
	switch n.GoesBack {
	case "system":
		p.line("rollback", "to the old system if the activation or a unit fails")
	case "secrets":
		p.line("rollback", "to the old secrets if a unit fails with the new ones")
	default:
		p.noRollback(n)
	}
}

// reboot shows why the host would reboot, or why it should.
func (p *page) reboot(n report.Planned) {
	switch {
	case n.Reboot != "":
		p.line("reboot", "yes: %s", n.Reboot)
	case len(n.NeedsReboot) > 0:
		p.line("reboot", "needed for the new %s", bootParts(n.NeedsReboot))
	}
	if n.TrialBoot != nil {
		p.line("trial", "%s", trialText(n.TrialBoot))
	}
	for _, s := range n.DuringReboot {
		p.line("meanwhile", "%s: %s", s.Title(), s.Command)
	}
}

// refused shows a node on which an apply would fail.
func (p *page) refused(n report.Planned) {
	p.what = string(n.Verdict)
	isExplainedLater := isRefusedForDangers(n)
	if !isExplainedLater {
		p.line("reason", "%s", cmp.Or(n.Reason.Whole(), n.Meaning))
	}
	if n.Now != nil && !n.Now.NoSystem {
		p.line("system", "%s", systems(n))
	}
	if len(n.Dangers) > 0 { // the edit that has caused them is among these
		p.contents("", n.Packages, n.Files, p.wholeDiffs)
	}
	p.steps(n)
	p.state(n)
	if isExplainedLater {
		return
	}
	if n.Next != "" {
		p.line("next", "%s", n.Next)
	}
	for _, c := range n.Commands {
		p.offer(c)
	}
}

// steps shows what would be done about each step of the node map. Nodes share all of these lines or none, because their order matters.
func (p *page) steps(n report.Planned) {
	var all strings.Builder
	lines := p.added(func() {
		for _, s := range n.Steps {
			if s.Refuses {
				continue // it is the reason
			}
			e := entry{label: string(s.Part), text: s.Title() + ": " + s.Outlook().Whole()}
			if s.State == steps.Runs && s.Command != "" {
				e.text += ": " + s.Command
				e.command = s.Command
			}
			p.entries = append(p.entries, e)
			all.WriteString(e.label + " " + e.text + "\n")
		}
	})
	for i := range lines {
		lines[i].key = all.String()
	}
	for i := range n.Puts {
		p.file("file", fileWords(n.Puts[i]), &n.Puts[i])
	}
}

// secrets shows what would become of the host's secrets.
func (p *page) secrets(n report.Planned) {
	for _, kind := range []struct {
		words string
		state host.SecretState
	}{
		{"add", host.SecretMissing}, {"update", host.SecretChanged}, {"set the owner and mode of", host.SecretLate},
		{"rewrite the unconfirmed", host.SecretUnproven}, {"remove", host.SecretExtra},
	} {
		var names []string
		for _, s := range n.Secrets {
			if s.State == kind.state {
				names = append(names, s.Name)
			}
		}
		if len(names) > 0 {
			p.items("secrets", append([]string{"would " + kind.words + " " + names[0]}, names[1:]...))
		}
	}
	if units := unitsOfSecrets(n); len(units) > 0 {
		p.items("secrets", append([]string{"would restart, if active: " + units[0]}, units[1:]...))
	}
}

// unitsOfSecrets are those that deploy-ssh restarts for changed secrets, if they run.
func unitsOfSecrets(n report.Planned) (units []string) {
	for _, s := range n.Secrets {
		units = append(units, s.Restart...)
	}
	return lists.Union(units)
}

// state shows the present problems of the host.
func (p *page) state(n report.Planned) {
	if n.Now != nil {
		if len(n.Now.FailedUnits) > 0 {
			p.line("failing now", "%s", strings.Join(n.Now.FailedUnits, ", "))
		}
		if len(n.Now.Restarting) > 0 && !slices.Contains(n.Warnings.Whole(), n.Now.Restarts()) {
			p.line("warning", "%s", n.Now.Restarts())
		}
		if n.Now.LockHolder != "" {
			p.line("lock", "held by %s", n.Now.LockHolder)
		}
	}
	if len(n.LeftOut) > 0 {
		p.line("left out", "%s", strings.Join(n.LeftOut, ", "))
	}
	for _, w := range n.Warnings.Whole() {
		if w != n.Renaming || !hasDanger(n, "host-name") {
			p.line("warning", "%s", w)
		}
	}
}
