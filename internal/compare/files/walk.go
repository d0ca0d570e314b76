package files

import (
	"cmp"
	"fmt"
	"path"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// pair is the old and the new version of a file or a folder. One of them may be missing.
type pair struct {
	name     string
	kind     Kind
	role     role
	old, new string
	scope    *scope
	// parent is the folder that it is an entry of.
	parent *pair
	// folder is the outermost folder around it that is shown as a whole, or itself.
	folder *pair
	// owner says whose PATH a program is in; empty for everybody's.
	owner string
	// unreached is set if the walk found nothing that refers to it, so it may belong to a private file.
	unreached bool
	// hasMode is set for a name in /etc that the activation copies instead of linking it, in either system.
	hasMode bool

	// was and is are what old and new lead to.
	was, is node
	// whole is set once all of it is accounted for.
	whole bool
	// same is an earlier pair of the same two nodes, which stands in for this one.
	same *pair
	// next are the entries of a folder, or the pairs that a file refers to.
	next []*pair

	// The outcome is one of these, or none for equal content and for folders.
	change     *Change
	rehashed   bool
	uncompared string

	// For a folder that is shown as a whole, diffs counts those of its files, and bulky is set if it has many files.
	diffs int
	bulky bool
}

// role says how the entries of a folder are named and compared.
type role int

const (
	plainRole role = iota
	// topRole is the top of a system or a profile.
	topRole
	// specialisationsRole is the folder with a system's specialisations.
	specialisationsRole
	// environmentRole is a set of installed packages, and binRole its programs.
	environmentRole
	binRole
)

const (
	unitsFolder = "/etc/systemd/system"
	// mostNamed is how many files a folder linked from /etc or a home may have before it is shown as a whole.
	mostNamed = 300
	// mostDiffs is how many files of such a folder get a diff.
	mostDiffs = 20
)

// installed reports whether the pair has a place on the host, such as in /etc. Each such name is reported, even if several lead
// to one file.
func (p *pair) installed() bool { return p.kind != Referred && p.folder == nil }

// opensPackages reports whether a file is compared even if it is part of a package.
func (p *pair) opensPackages() bool {
	return p.role != plainRole || (p.installed() && p.kind != Top && p.kind != Program)
}

func (p *pair) state() State {
	switch {
	case p.was.kind == missing:
		return Added
	case p.is.kind == missing:
		return Removed
	}
	return Changed
}

func (c *comparison) add(parent, p *pair) {
	c.queue = append(c.queue, p)
	c.register(parent, p)
}

// addLater is for a pair that shall not take the name of a file that has a better one.
func (c *comparison) addLater(parent, p *pair) {
	c.later = append(c.later, p)
	c.register(parent, p)
}

func (c *comparison) register(parent, p *pair) {
	c.pairs = append(c.pairs, p)
	if parent != nil {
		parent.next = append(parent.next, p)
		p.unreached, p.scope = parent.unreached, parent.scope
	}
}

// step compares a pair, and queues what it leads to. It reports false if it must wait for a store.
func (c *comparison) step(p *pair) bool {
	p.was, p.is = c.locate(c.old, p.old), c.locate(c.new, p.new)
	if p.was == p.is || (p.scope.silent && !c.differs(c.root(p.was.path)) && !c.differs(c.root(p.is.path))) {
		return true
	}
	if p.role == plainRole && c.leadsToSystems(p) {
		p.whole = true
		return true
	}
	if !p.opensPackages() && c.isLink(p.was) && c.isLink(p.is) {
		c.compareLinks(p)
		p.whole = true
		return true
	}
	was, oldReady := c.identify(p.was)
	is, newReady := c.identify(p.is)
	if !oldReady || !newReady {
		return false
	}
	p.was, p.is = was, is
	if first := p.scope.standIn(p); first != nil {
		p.same, p.whole = first, true
		return true
	}
	if !c.compareNodes(p) {
		return false
	}
	p.whole = true
	c.addRoots(p)
	return true
}

// leadsToSystems reports whether a pair is another system as a whole, and notes that system.
func (c *comparison) leadsToSystems(p *pair) bool {
	var systems [2][]string
	for i, n := range []node{p.was, p.is} {
		if c.isForeign(p, n.path) && n.kind != unfollowed {
			systems[i] = []string{n.path}
		} else if n.kind != missing {
			return false
		}
	}
	c.foundSystems(p, systems[0], systems[1])
	if p.installed() {
		c.compareLinks(p)
	}
	return true
}

// ancestry counts the folders around a pair, and reports whether one of them is the pair itself, reached again through a link.
func (p *pair) ancestry() (depth int, isCycle bool) {
	for around := p.parent; around != nil; around = around.parent {
		depth++
		isCycle = isCycle || (around.was == p.was && around.is == p.is)
	}
	return depth, isCycle
}

// isLink reports whether there is nothing to compare of a node but where it is.
func (c *comparison) isLink(n node) bool {
	return n.kind == missing || n.kind == unfollowed || c.inPackage(n.path)
}

func (c *comparison) compareNodes(p *pair) bool {
	either := func(kind nodeKind) bool { return p.was.kind == kind || p.is.kind == kind }
	depth, isCycle := p.ancestry()
	switch {
	case p.was == p.is:
	case either(unlisted):
		p.uncompared = "too many files changed"
	case either(directory) && (either(regular) || either(unfollowed)):
		c.newChange(p).addNote(c.describe(c.old, p.was) + " → " + c.describe(c.new, p.is))
	case either(regular):
		return c.compareFiles(p)
	case p.role == plainRole && c.isLink(p.was) && c.isLink(p.is), either(unfollowed), isCycle:
		c.compareLinks(p)
	case p.kind == Referred && p.folder == nil && !p.unreached && p.state() == Removed:
		c.newChange(p).addNote("a folder")
	case depth >= mostDepth:
		p.uncompared = "too deeply nested"
	default:
		return c.compareFolders(p)
	}
	return true
}

func (c *comparison) describe(s *side, n node) string {
	switch n.kind {
	case regular:
		return "a file"
	case directory:
		return "a folder"
	}
	return "a link to " + c.steady(s, n.path)
}

// addRoots queues the store paths around two files, because their other files may have changed as well.
func (c *comparison) addRoots(p *pair) {
	was, is := c.root(p.was.path), c.root(p.is.path)
	if !c.ownPath[was] || !c.ownPath[is] || (was == p.was.path && is == p.is.path) {
		return
	}
	if was != c.root(p.old) || is != c.root(p.new) || (p.kind == Referred && p.folder == nil) {
		c.addLater(p, &pair{kind: Referred, name: c.nameOf(is), old: was, new: is})
	}
}

func (c *comparison) newChange(p *pair) *Change {
	file := cmp.Or(p.new, p.old)
	p.change = &Change{Name: p.name, Path: file, Scope: p.scope.Scope, Kind: p.kind, State: p.state()}
	switch {
	case p.scope.parent != nil: // it has no other place on the host than in the store
	case p.kind == Etc || p.kind == Home:
		p.change.Path = p.name
	case p.kind == Unit:
		p.change.Path = unitsFolder + "/" + p.name
	case p.kind == Activation:
		p.change.Path = "/run/current-system/activate"
	}
	if p.folder != nil {
		p.change.Folder = p.folder.name
	}
	if real := cmp.Or(p.is.path, p.was.path); c.inPackage(real) && real != c.root(real) && p.kind != Program {
		p.change.Package, _ = packages.Split(c.root(real))
	}
	return p.change
}

// compareLinks compares where two names lead.
func (c *comparison) compareLinks(p *pair) {
	from, to := c.steady(c.old, p.was.path), c.steady(c.new, p.is.path)
	switch {
	case from == to:
		c.onlyReferencesDiffer(p, p.was.path, p.is.path)
	case p.kind == Referred && p.folder == nil && p.state() != Changed:
	case from == "":
		c.newChange(p).addNote("a link to " + to)
	case to == "":
		c.newChange(p).addNote("was a link to " + from)
	default:
		c.newChange(p).addNote("link " + from + " → " + to)
	}
}

// compareFolders queues the entries of two folders.
func (c *comparison) compareFolders(p *pair) bool {
	var names [2][]string
	for i, n := range []node{p.is, p.was} {
		if n.kind == missing {
			continue
		}
		var ready bool
		if names[i], ready = c.names(n.path); !ready {
			return false
		}
		if names[i] == nil {
			p.uncompared = fmt.Sprintf("more than %d files", MostEntries)
			if p.role == environmentRole {
				c.addPrograms(p)
			}
			return true
		}
	}
	switch {
	case len(c.pairs)+len(names[0])+len(names[1]) > mostPairs:
		p.uncompared = "too many files changed"
		return true
	case p.role == environmentRole:
		c.compareEnvironments(p)
		return true
	case p.role == specialisationsRole:
		c.foundSpecialisations(p, lists.Union(names[0], names[1]))
		return true
	}
	if p.folder == nil && p.role == plainRole {
		c.decideGrouping(p)
	}
	for _, name := range lists.Union(names[0], names[1]) {
		entry := c.entryOf(p, name)
		if c.isAttribute(entry.old) || c.isAttribute(entry.new) || (p.role == topRole && name == "specialisation") {
			continue
		}
		c.askForMode(entry)
		c.add(p, entry)
	}
	return true
}

// decideGrouping makes a folder one that is shown as a whole, unless its files have names of their own on the host.
func (c *comparison) decideGrouping(p *pair) {
	linked := p.was.path != p.old || p.is.path != p.new
	if p.kind != Referred && (!linked || p.kind == Unit || p.name == "/etc" || p.name == "~" || p.name == "/etc/systemd/user") {
		return
	}
	files := 0
	count := func(Entry) { files++ }
	c.below(p.was.path, count)
	c.below(p.is.path, count)
	p.bulky = files > 2*mostNamed
	if p.kind == Referred || p.kind == Top || p.bulky {
		p.folder = p
	}
}

// entryOf names an entry of a folder.
func (c *comparison) entryOf(p *pair, name string) *pair {
	e := &pair{name: path.Join(p.name, name), kind: p.kind, parent: p, folder: p.folder, owner: p.owner}
	if p.was.kind == directory {
		e.old = p.was.path + "/" + name
	}
	if p.is.kind == directory {
		e.new = p.is.path + "/" + name
	}
	switch {
	case p.role == binRole:
		e.name, e.kind = name, Program
	case p.role == topRole && name == "etc":
		e.name, e.kind = "/etc", Etc
	case p.role == topRole && name == "home-files":
		e.name, e.kind = "~", Home
	case p.role == topRole && name == "activate":
		e.name, e.kind = "activation script", Activation
	case p.role == topRole && (name == "sw" || name == "home-path"):
		e.role = environmentRole
	case p.name == "/etc/profiles/per-user":
		e.role, e.owner = environmentRole, name
	case e.name == unitsFolder:
		e.name, e.kind = "", Unit
	}
	return e
}

// compareFiles compares two files, of which one may be missing or a link.
func (c *comparison) compareFiles(p *pair) bool {
	was, listedOld := c.entries[p.was.path]
	is, listedNew := c.entries[p.is.path]
	bothListed := listedOld && listedNew
	modeChanged := bothListed && was.Executable != is.Executable
	if bothListed && was.Size == is.Size && p.folder != nil && p.folder.bulky && !modeChanged {
		// Most files of a large folder stay the same, so their texts need not travel.
		before, oldReady := c.digest(was.Path)
		after, newReady := c.digest(is.Path)
		if !oldReady || !newReady {
			return false
		}
		if before == after && before != "" {
			return true
		}
	}
	if size := max(was.Size, is.Size); size > MostText && (p.state() != Changed || (bothListed && was.Size != is.Size)) {
		c.newChange(p).Withheld = Large
		p.change.addNote(bytesize.Text(cmp.Or(is.Size, was.Size)))
		return !p.isLargeBundle() || c.compareBundles(p)
	}
	if p.folder != nil && p.folder.bulky && p.state() != Changed {
		c.newChange(p).Withheld = ManyFiles
		return true
	}
	var contents [2]Content
	ready := true
	for i, n := range []node{p.was, p.is} {
		if n.kind == regular {
			var known bool
			contents[i], known = c.content(n.path)
			ready = ready && known
		}
	}
	if !ready {
		return false
	}
	c.compareContents(p, contents[0], contents[1])
	if p.isLargeBundle() && !c.compareBundles(p) {
		return false
	}
	c.addReferences(p, contents[0].Text, contents[1].Text)
	note := func(text string) {
		if p.change == nil {
			c.newChange(p)
		}
		p.change.addNote(text)
	}
	switch {
	case p.was.kind == unfollowed:
		note("was " + c.describe(c.old, p.was))
	case p.is.kind == unfollowed:
		note("now " + c.describe(c.new, p.is))
	case modeChanged && is.Executable:
		note("now executable")
	case modeChanged:
		note("no longer executable")
	}
	return true
}

func (c *comparison) compareContents(p *pair, was, is Content) {
	size := bytesize.Text(cmp.Or(is.Size, was.Size))
	bothFiles := p.was.kind == regular && p.is.kind == regular
	switch {
	case (p.was.kind == regular && was.Real == "") || (p.is.kind == regular && is.Real == ""):
		p.uncompared = "it could not be read"
	case p.scope.silent, bothFiles && was.Whole && is.Whole && was.Text == is.Text:
	case c.onlyRehashed[[2]node{p.was, p.is}]:
		p.rehashed = true
	case (was.Real != "" && !was.Whole) || (is.Real != "" && !is.Whole):
		switch {
		case bothFiles && was.Size == is.Size && (was.digest() == "" || is.digest() == ""):
			p.uncompared = "too large, " + size
		case !bothFiles || was.Size != is.Size || was.digest() != is.digest():
			c.newChange(p).Withheld = Large
			p.change.addNote(size)
		}
	case c.compared+len(was.Text)+len(is.Text) > mostCompared:
		c.newChange(p).Withheld = Large
		p.change.addNote(size)
	default:
		c.compared += len(was.Text) + len(is.Text)
		if p.isBootSpec() {
			was.Text, is.Text = ownBootSpec(was.Text), ownBootSpec(is.Text)
		}
		before, after := c.steady(c.old, was.Text), c.steady(c.new, is.Text)
		if bothFiles && before == after {
			c.onlyReferencesDiffer(p, was.Text, is.Text)
			c.onlyRehashed[[2]node{p.was, p.is}] = p.rehashed
			return
		}
		c.describeTexts(p, c.newChange(p), before, after)
	}
}

// onlyReferencesDiffer judges two texts that are equal without their hashes. A switch between two store paths that both systems
// have is a change of this file, because no new store path shows it.
func (c *comparison) onlyReferencesDiffer(p *pair, before, after string) {
	was, is := mentions(before, c.dir), mentions(after, c.dir)
	shared := func(root string) bool {
		// Between two variants of one system, both closures have everything. What the file refers to is compared all the same.
		variants := c.new.closure[p.scope.old] && !c.inPackage(root)
		return c.old.closure[root] && c.new.closure[root] && !variants
	}
	var names []string
	for i := range min(len(was), len(is)) {
		from, to := before[was[i].start:was[i].end], after[is[i].start:is[i].end]
		if from != to && shared(from) && shared(to) {
			names = append(names, c.nameOf(to))
		}
	}
	if len(names) == 0 {
		p.rehashed = true
		return
	}
	c.newChange(p).addNote("now refers to another " + strings.Join(lists.Union(names), ", "))
}

// isSource reports whether a file is a Nix file or part of a flake's source. Those contain the texts of private files.
func (c *comparison) isSource(n node) bool {
	name := c.nameOf(c.root(n.path))
	return n.kind == regular && (path.Ext(n.path) == ".nix" || name == "source" || strings.HasSuffix(name, "-source"))
}

// describeTexts says how two texts differ, in the most useful form that may be shown.
func (c *comparison) describeTexts(p *pair, change *Change, before, after string) {
	file := c.nameOf(cmp.Or(p.is.path, p.was.path))
	switch {
	case file == "users-groups.json" || file == "userborn.json":
		change.Withheld = Secret                                     // it can contain passwords in plain text
		if p.folder == nil && (!p.unreached || len(c.scopes) == 1) { // otherwise it is unknown whose users these are
			c.summarize(p, accountChanges(before, after))
		}
		return
	case p.kind == Top && p.name == "kernel-params":
		c.summarize(p, parameterChanges(before, after))
	case p.isBootSpec():
		change.Summarized = onlyParametersDiffer(before, after)
	case strings.HasPrefix(file, "X-Restart-Triggers") || strings.HasPrefix(file, "X-Reload-Triggers"):
		change.Withheld = Trigger // it can be the text of any file
		return
	case encrypted(before) || encrypted(after):
	case c.isSource(p.was) || c.isSource(p.is):
		change.Withheld = Source
		return
	case p.kind == Referred && p.folder == nil && p.state() == Removed:
		return // the diff of what referred to it says more
	case p.unreached:
		change.Withheld = Unread
		return
	case p.folder != nil:
		p.folder.diffs++
		if p.folder.diffs > mostDiffs {
			change.Withheld = ManyFiles
			return
		}
	}
	change.Compare(withoutUnitSecrets(before, after))
}

// summarize describes the change of a pair as items.
func (c *comparison) summarize(p *pair, items []Item) {
	p.change.Summarized = len(items) > 0
	for _, item := range items {
		c.items = append(c.items, scopedItem{item, p.scope})
	}
}

func (p *pair) isBootSpec() bool { return p.kind == Top && p.name == "boot.json" }

func (p *pair) isLargeBundle() bool {
	return p.change != nil && p.change.Withheld == Large && p.was.kind == regular && p.is.kind == regular && isBundle(p.name) && !p.hasMode
}

// addReferences queues the files and folders that two texts name.
func (c *comparison) addReferences(p *pair, before, after string) {
	if p.isBootSpec() {
		before, after = ownBootSpec(before), ownBootSpec(after)
	}
	own := func(s *side, text string) (files, systems []string) {
		for _, file := range c.references(s, text) {
			switch root := c.root(file); {
			case c.isForeign(p, root):
				systems = append(systems, root)
			case !c.inPackage(file):
				files = append(files, file)
			}
		}
		return files, systems
	}
	oldFiles, oldSystems := own(c.old, before)
	newFiles, newSystems := own(c.new, after)
	c.foundSystems(p, oldSystems, newSystems)
	for _, both := range c.match(oldFiles, newFiles) {
		file := cmp.Or(both[1], both[0])
		if (both[0] == "" || both[1] == "") && !c.differs(c.root(file)) {
			continue // the diff shows that it is mentioned, and it stays as it is
		}
		c.add(p, &pair{kind: Referred, name: path.Base(c.nameOf(file)), old: both[0], new: both[1]})
	}
}
