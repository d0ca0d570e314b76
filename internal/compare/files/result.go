package files

import (
	"cmp"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// mostInFolder is how many changed files of one folder are named, and mostChanges how many in all. The rest are counted.
const (
	mostInFolder = 100
	mostChanges  = 5000
)

// result turns the compared pairs into changes.
func (c *comparison) result() *Changes {
	c.mergeOneSided()
	c.applyModes()
	users := c.users()
	out := &Changes{Changed: []Change{}, Rehashed: []string{}}
	notRebuilt, seen := map[string]bool{}, inheritance{}
	slices.SortStableFunc(c.pairs, func(a, b *pair) int { return a.scope.depth() - b.scope.depth() })
	for _, p := range c.pairs {
		switch {
		case p.same != nil:
			continue
		case p.scope.silent:
		case p.change != nil:
			p.change.UsedBy = users[p]
			isItem := p.kind == Program && p.state() != Changed
			if isItem {
				c.items = append(c.items, scopedItem{p.item(Command, p.name, p.state()), p.scope})
			}
			isFile := !isItem || (p.state() == Added && p.change.Unified != "")
			if isFile && seen.isNew(p.scope, p.descriptions()...) {
				out.Changed = append(out.Changed, *p.change)
			}
		case p.uncompared != "":
			out.Uncompared = append(out.Uncompared, Uncompared{
				Name: cmp.Or(p.name, c.nameOf(p.is.path)), Path: cmp.Or(p.new, p.old), Scope: p.scope.Scope, UsedBy: users[p], Reason: p.uncompared,
			})
		default:
			if p.rehashed && p.installed() && p.scope.parent == nil && (p.kind == Etc || p.kind == Unit || p.kind == Home) {
				out.Rehashed = append(out.Rehashed, p.name)
			}
			continue
		}
		notRebuilt[c.root(p.new)], notRebuilt[c.root(p.is.path)] = true, true
	}
	for _, root := range c.came {
		if !notRebuilt[root] {
			out.Rebuilt++
		}
	}
	slices.Sort(out.Rehashed)
	slices.SortStableFunc(out.Changed, func(a, b Change) int {
		return cmp.Or(cmp.Compare(a.Rank(), b.Rank()), cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Folder, b.Folder), cmp.Compare(a.Package, b.Package),
			cmp.Compare(a.sortName(), b.sortName()), slices.Compare(a.UsedBy, b.UsedBy))
	})
	out.Items = c.ownItems()
	out.Changed = bounded(withoutRepeats(out.Changed))
	out.Uncompared = boundedUncompared(out.Uncompared)
	out.Nested = c.nested(out.scopes())
	return out
}

// ownItems returns each item once, for the outermost system that has it.
func (c *comparison) ownItems() (items []Item) {
	slices.SortStableFunc(c.items, func(a, b scopedItem) int { return a.scope.depth() - b.scope.depth() })
	seen := inheritance{}
	for _, i := range c.items {
		what := fmt.Sprint(i.Item)
		repeated := seen[inherited{i.scope, what}]
		if seen.isNew(i.scope, what) && !repeated {
			i.Scope = i.scope.Scope
			items = append(items, i.Item)
		}
	}
	slices.SortStableFunc(items, func(a, b Item) int {
		return cmp.Or(cmp.Compare(a.Scope, b.Scope), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return items
}

// scopes returns those in which something is known or suspected to change.
func (c *Changes) scopes() map[string]bool {
	all := map[string]bool{}
	for _, change := range c.Changed {
		all[change.Scope] = all[change.Scope] || !change.Summarized
	}
	for _, item := range c.Items {
		all[item.Scope] = true
	}
	for _, u := range c.Uncompared {
		all[u.Scope] = true
	}
	return all
}

// inEtc returns the paths of the files that change in the host's /etc, and the names of those in which only references change.
func (c *Changes) inEtc() (paths []string) {
	for _, change := range c.Changed {
		if change.Kind == Etc && change.Scope == "" {
			paths = append(paths, change.Path)
		}
	}
	return append(paths, c.Rehashed...)
}

// Minor reports whether a change is most likely only a consequence of another.
func (c Change) Minor() bool { return c.Rank() > 1 }

// Rank puts first what somebody has most likely edited.
func (c Change) Rank() int {
	switch {
	case c.Folder != "":
		return 1
	case c.Package != "":
		return 3
	case c.Kind == Top, c.Withheld == Trigger, c.Kind == Referred && c.State == Removed:
		return 2
	}
	return 0
}

func (c Change) sortName() string {
	if c.Kind == Unit {
		return unitsFolder + "/" + c.Name
	}
	return c.Name
}

// mergeOneSided drops a file that seems new or gone because one text begins or ceases to mention it, if another pair has it, too.
func (c *comparison) mergeOneSided() {
	type inScope struct {
		node
		*scope
	}
	best := map[inScope]*pair{}
	oneSided := func(p *pair) bool { return !p.installed() && p.state() != Changed }
	for _, p := range c.pairs {
		if p.same == nil && !oneSided(p) {
			for _, n := range []node{p.was, p.is} {
				if n.kind == regular && best[inScope{n, p.scope}] == nil {
					best[inScope{n, p.scope}] = p
				}
			}
		}
	}
	for _, p := range c.pairs {
		// A file that a folder gains or loses is a change of that folder, wherever else it is.
		linked := p.folder != nil && cmp.Or(p.is.path, p.was.path) != cmp.Or(p.new, p.old)
		if oneSided(p) && p.same == nil && !linked {
			p.same = cmp.Or(best[inScope{p.was, p.scope}], best[inScope{p.is, p.scope}])
		}
	}
}

// applyModes adds changes of modes and owners, and withholds what is private.
func (c *comparison) applyModes() {
	private := c.findPrivate()
	for _, p := range c.pairs {
		note := ""
		if p.hasMode && p.state() == Changed {
			note = c.attributeChanges(p)
		}
		if note != "" && p.change == nil {
			p.same = nil
			c.newChange(p)
		}
		if p.change == nil {
			continue
		}
		if private.covers(p) && p.change.Withheld != Encrypted {
			p.change.Withhold(Private)
		}
		p.change.addNote(note)
	}
}

// users returns the units and installed files that refer to each pair, directly or through other files.
func (c *comparison) users() map[*pair][]string {
	// A pair that leads to very many others passes on only its first users, which keeps the work linear.
	const wide, mostUsers = 50, 10
	all, visits := map[*pair][]string{}, map[*pair]int{}
	for _, user := range c.pairs {
		if !user.installed() || user.role != plainRole || user.is.kind == directory || user.was.kind == directory || user.name == "dry-activate" {
			continue
		}
		name := user.name
		if user.kind == Unit {
			name = strings.TrimSuffix(strings.Split(name, "/")[0], ".d")
		}
		seen := map[*pair]bool{user: true}
		var visit func(*pair)
		visit = func(p *pair) {
			for p.same != nil {
				p = p.same
			}
			// Many files mention /etc or the system as a whole, which says nothing about the files in there.
			if seen[p] || (p.kind != Referred && p.is.kind == directory && p.folder == nil) || p.role != plainRole || p.scope != user.scope {
				return
			}
			seen[p] = true
			if (p.change != nil || p.uncompared != "") && name != p.name {
				all[p] = append(all[p], name)
			}
			visits[p]++
			if (len(p.next) > wide || p.folder == p) && visits[p] > mostUsers {
				return
			}
			for _, next := range p.next {
				visit(next)
			}
		}
		for _, next := range user.next {
			visit(next)
		}
	}
	for p, names := range all {
		all[p] = lists.Union(names)
	}
	return all
}

// withoutRepeats drops the links that come and go with their unit, and marks the files that NixOS derives from other changed ones.
func withoutRepeats(changes []Change) []Change {
	type file struct{ scope, name string }
	addedOrRemoved, changed := map[file]bool{}, map[file]bool{}
	for _, c := range changes {
		if c.Kind == Unit && c.State != Changed {
			addedOrRemoved[file{c.Scope, c.Name}] = true
		}
		if c.Kind == Top || c.Kind == Activation {
			changed[file{c.Scope, c.Name}] = true
		}
	}
	for i, c := range changes {
		switch {
		case c.Kind == Top && c.Name == "dry-activate":
			changes[i].Summarized = changed[file{c.Scope, "activation script"}]
		case c.Kind == Top && c.Name == "boot.json":
			changes[i].Summarized = c.Summarized && changed[file{c.Scope, "kernel-params"}]
		}
	}
	return slices.DeleteFunc(changes, func(c Change) bool {
		return c.Kind == Unit && IsDependencyLink(c.Name) && addedOrRemoved[file{c.Scope, path.Base(c.Name)}]
	})
}

// IsDependencyLink reports whether a name in a folder of units is a link by which a unit pulls in another.
func IsDependencyLink(name string) bool {
	return slices.Contains([]string{".wants", ".requires", ".upholds"}, path.Ext(path.Dir(name)))
}

// bounded replaces the changes beyond the limits with a count.
func bounded(changes []Change) []Change {
	named := []Change{}
	var beyond int
	for len(changes) > 0 {
		first, n := changes[0], 1
		for n < len(changes) && first.Folder != "" && changes[n].Folder == first.Folder && changes[n].Scope == first.Scope {
			n++
		}
		if len(named) >= mostChanges {
			beyond += n
		} else {
			named = append(named, changes[:min(n, mostInFolder)]...)
			if n > mostInFolder {
				named = append(named, Change{
					Name: first.Folder, Folder: first.Folder, Scope: first.Scope, Kind: first.Kind, State: Changed, UsedBy: first.UsedBy, Withheld: ManyFiles, More: n - mostInFolder,
				})
			}
		}
		changes = changes[n:]
	}
	if beyond > 0 {
		named = append(named, Change{Name: fmt.Sprintf("%d more files", beyond), Kind: Referred, State: Changed, Withheld: ManyFiles, More: beyond})
	}
	return named
}

func boundedUncompared(all []Uncompared) []Uncompared {
	if len(all) <= mostInFolder {
		return all
	}
	return append(all[:mostInFolder], Uncompared{Name: fmt.Sprintf("%d more files", len(all)-mostInFolder), Reason: "too many to list"})
}
