package plan

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// contents shows what changes in a system or a profile. The labels of a profile begin with an indent. What matters most comes
// last, because that stays on the screen.
func (p *page) contents(indent string, pkgs *packages.Changes, changes *files.Changes, verbose bool) {
	if pkgs == nil {
		return
	}
	p.packages(indent, pkgs, verbose)
	if changes == nil {
		p.tally(indent+"config", pkgs.Configuration, "changed store path, not compared", "changed store paths, not compared")
		return
	}
	if verbose || len(changes.Changed) == 0 { // a changed file always has others that refer to it
		p.tally(indent+"rebuilt", changes.Rebuilt, "other store path, in which only references change", "other store paths, in which only references change")
	}
	if verbose {
		p.list(item, indent+"refs only", "", changes.Rehashed)
	}
	for _, n := range changes.Nested {
		words := n.Scope + " " + string(n.State)
		if n.State == files.Rebuilt && (n.Kind == files.Specialisation || n.Kind == files.Base) {
			words = n.Scope + " (no changes of its own)"
		}
		p.list(fact, indent+"nested", "", []string{words})
	}
	secrets := p.files(indent, changes.Changed)
	for _, u := range changes.Uncompared {
		p.line(indent+"unchecked", "%s", report.Printable(u.Name+bracketed(inScope(u.Scope), someUsers(u.UsedBy))+" was not compared: "+u.Reason))
	}
	p.list(fact, indent+"secrets", "", secrets)
	for _, kind := range []struct {
		kind          files.ItemKind
		label, remark string
	}{
		{files.Installed, "installed", ""}, {files.Command, "PATH", ""}, {files.Certificate, "CA certs", ""}, {files.User, "users", ""},
		{files.Group, "groups", ""}, {files.KernelParameter, "kernel", "boot parameters"},
	} {
		listed := fact
		items := slices.Clone(changes.Items)
		if kind.kind == files.Command {
			listed = program
			// Removed programs go first, so that those of a new package can't hide one that a script still needs.
			slices.SortStableFunc(items, func(a, b files.Item) int { return cmp.Compare(b.State, a.State) })
		}
		for _, i := range items {
			if i.Kind == kind.kind {
				p.list(listed, indent+kind.label, strings.TrimSpace(kind.remark+" "+inScope(i.Scope)), []string{itemWords(i)})
			}
		}
	}
}

// inScope is the remark for a change that is not the host's own.
func inScope(scope string) string {
	switch scope {
	case "":
		return ""
	case "base system":
		return "in the base system"
	}
	return "in " + scope
}

func (p *page) list(kind entryKind, label, remark string, texts []string) {
	for _, text := range texts {
		p.entries = append(p.entries, entry{label: label, text: text, kind: kind, remark: remark})
	}
}

// fewRebuilt is how many rebuilt packages are named. So few were most likely edited, and not rebuilt by an update.
const fewRebuilt = 6

func (p *page) packages(indent string, c *packages.Changes, verbose bool) {
	p.versions(indent+"changed", c.Changed)
	p.list(item, indent+"added", "", lists.Map(c.Added, packageWords))
	p.list(item, indent+"removed", "", lists.Map(c.Removed, packageWords))
	if len(c.RebuiltNames) > 0 && (verbose || c.Rebuilt <= fewRebuilt) {
		p.list(item, indent+"rebuilt", "same version, contents not compared", c.RebuiltNames)
	} else {
		p.tally(indent+"rebuilt", c.Rebuilt, "package with the same version", "packages with the same version")
	}
}

func itemWords(i files.Item) string {
	if i.Kind == files.Group && i.State == files.Changed {
		return i.Name + " " + strings.Join(i.Details, " and ")
	}
	return i.Name + " " + string(i.State) + bracketed(i.Details...)
}

// fewInFolder is how many changed files of a folder get a line each, and how many of more are named.
const fewInFolder = 3

var fileLabels = map[files.Kind]string{files.Unit: "unit", files.Program: "program", files.Top: "system file"}

// files adds the changed files, and returns the words for the encrypted ones.
func (p *page) files(indent string, changes []files.Change) (secrets []string) {
	var plain []files.Change
	for _, c := range changes {
		switch {
		case c.Withheld == files.Encrypted:
			secrets = append(secrets, nameAndExtent(c.Name, c)+bracketed(inScope(c.Scope), c.Note))
		case c.Withheld == files.Trigger && !p.wholeDiffs && isExplained(c, changes):
		case !c.Summarized:
			plain = append(plain, c)
		}
	}
	for len(plain) > 0 {
		c, n := &plain[0], 1
		for n < len(plain) && c.Folder != "" && plain[n].Folder == c.Folder && plain[n].Scope == c.Scope {
			n++
		}
		if n > fewInFolder && !p.wholeDiffs {
			p.folder(indent, plain[:n])
		} else {
			for i := range plain[:n] {
				p.changedFile(indent, &plain[i])
			}
		}
		plain = plain[n:]
	}
	return secrets
}

// isExplained reports whether another line shows a change of the unit that has this trigger, or of one of its files.
func isExplained(trigger files.Change, all []files.Change) bool {
	return slices.ContainsFunc(all, func(c files.Change) bool {
		isShown := c.Withheld != files.Trigger && !c.Summarized && c.Scope == trigger.Scope
		return isShown && len(lists.Intersect(append([]string{c.Name}, c.UsedBy...), trigger.UsedBy)) > 0
	})
}

// triggerWords names the option of NixOS that a trigger's file comes from. The file's own name means nothing to anybody.
func triggerWords(c files.Change) string {
	option := "restartTriggers"
	if strings.HasPrefix(c.Name, "X-Reload") {
		option = "reloadTriggers"
	}
	_, service, _ := strings.Cut(c.Name, "-Triggers-")
	return fmt.Sprintf("the %s of %s were %s", option, cmp.Or(someUsers(c.UsedBy), service, "a unit"), c.State) + bracketed(inScope(c.Scope))
}

func (p *page) changedFile(indent string, c *files.Change) {
	label := "file"
	if special := fileLabels[c.Kind]; special != "" && len(indent+special) < labelWidth {
		label = special
	}
	if c.State == files.Removed && !p.wholeDiffs { // its lines would only crowd out those that change
		c = new(*c)
		c.Unified = ""
	}
	switch {
	case c.More > 0 && c.Folder != "":
		p.file(indent+"folder", fmt.Sprintf("%s: %d more files differ", c.Folder+bracketed(inScope(c.Scope)), c.More), c)
	case c.Withheld == files.Trigger:
		p.file(indent+"unit", triggerWords(*c), c)
	default:
		p.file(indent+label, fileWords(*c), c)
	}
}

// folder adds one line for all changed files of a folder.
func (p *page) folder(indent string, changes []files.Change) {
	var words, users []string
	var all strings.Builder
	count := 0
	for i, c := range changes {
		if i < fewInFolder {
			words = append(words, nameAndExtent(strings.TrimPrefix(c.Name, c.Folder+"/"), c))
		}
		count += max(c.More, 1)
		users = append(users, c.UsedBy...)
		all.WriteString(fileWords(c) + c.Unified)
	}
	name := changes[0].Folder
	text := fmt.Sprintf("%s%s: %s, and %d more", name, bracketed(inScope(changes[0].Scope), someUsers(lists.Union(users))), strings.Join(words, ", "), count-len(words))
	p.file(indent+"folder", text, &files.Change{Name: name, Folder: name, Kind: changes[0].Kind, Rest: all.String()})
}

// expectedUnits is what the activation would do to units: the host's own answer if it gave one, else the prediction.
func expectedUnits(n report.Planned) *units.Prediction {
	u := n.Units
	if u == nil {
		return n.Predicted
	}
	p := *cmp.Or(n.Predicted, &units.Prediction{})
	p.Stop, p.Start, p.Restart, p.Reload, p.Kept, p.Systemd = u.Stop, u.Start, u.Restart, u.Reload, u.Kept, u.Systemd
	return &p
}

// unitEffects sorts a prediction by what an operator will notice. To stop a unit and start it again is a restart.
type unitEffects struct{ restart, reload, start, stop, onDemand, moved, kept []string }

func effectsOf(p units.Prediction) (e unitEffects) {
	e.restart, e.reload = slices.Clone(p.Restart), p.Reload
	for _, unit := range p.Stop {
		switch {
		case slices.Contains(p.Start, unit):
			e.restart = append(e.restart, unit)
		case slices.Contains(p.OnDemand, unit):
			e.onDemand = append(e.onDemand, unit)
		default:
			e.stop = append(e.stop, unit)
		}
	}
	e.start = lists.Without(lists.Distinct(p.Start, p.Wanted), p.Stop)
	e.restart = files.NotableFirst(lists.Union(e.restart))
	e.reload = files.NotableFirst(e.reload)
	e.kept = slices.Concat(p.Kept, p.Ignored)
	for _, socket := range p.Moved {
		e.kept = slices.DeleteFunc(e.kept, func(unit string) bool { return unit == socket.Unit })
		switch {
		case socket.Blocked:
		case socket.Service == "" || slices.Contains(e.restart, socket.Service):
			e.moved = append(e.moved, socket.Unit)
		default:
			e.moved = append(e.moved, socket.Unit, socket.Service)
		}
	}
	for action, list := range map[units.Action]*[]string{
		units.Restart: &e.restart, units.Reload: &e.reload, units.Start: &e.start, units.Stop: &e.stop, units.Keep: &e.kept,
	} {
		*list = slices.Concat(*list, screen.UserUnits(p.UserUnits, action))
	}
	return e
}

// units shows what would stop, start, restart and reload.
func (p *page) units(n report.Planned, verbose bool) {
	if n.NoUnits != nil {
		p.line("dry run", "not possible: %s", n.NoUnits.Whole())
	}
	u := expectedUnits(n)
	if u == nil {
		return
	}
	e := effectsOf(*u)
	// The units that were edited come first, for a short list after an update.
	if n.Files != nil {
		edited := map[string]int{}
		for _, c := range n.Files.Changed {
			for _, unit := range append([]string{c.Name}, c.UsedBy...) {
				if !c.Minor() && c.Scope == "" {
					edited[unit] = -1
				}
			}
		}
		slices.SortStableFunc(e.restart, func(a, b string) int { return edited[a] - edited[b] })
	}
	if u.Systemd {
		e.restart = append(e.restart, "systemd itself")
	}
	lines := p.added(func() {
		p.list(fact, "restart", "", e.restart)
		p.list(fact, "restart", "stopped, then started by its socket", e.onDemand)
		p.list(fact, "restart", "because of a unit that it requires", lists.Without(u.Dependents, slices.Concat(e.restart, u.StayDown)))
		p.list(fact, "restart", "after the switch, for the socket's new addresses", e.moved)
		p.list(fact, "reload", "", screen.NotableReloads(e.reload, verbose))
		p.list(fact, "start", "", e.start)
		p.list(fact, "stop", "", e.stop)
		p.list(fact, "stop", "because of a unit that it requires", u.StayDown)
		p.leftRunning(*u, e.kept, verbose)
		for _, socket := range u.Moved {
			if socket.Blocked {
				p.line("no restart", "%s stays closed until you restart it and %s, which a switch must not restart", socket.Unit, socket.Service)
			}
		}
	})
	for _, text := range u.Unknown {
		p.line("units", "can't be predicted: %s", text)
	}
	if len(lines) == 0 && len(u.Unknown) == 0 && len(unitsOfSecrets(n)) == 0 {
		p.line("units", "none would stop, start or restart")
	}
}
