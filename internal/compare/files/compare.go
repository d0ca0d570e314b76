package files

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// Comparison is the result of [Compare].
type Comparison struct {
	Changes *Changes
	// switching is nil for systems without units.
	switching *switching
}

// comparison is the state of [Compare].
type comparison struct {
	*reader
	// updated has the names of the packages whose versions change.
	updated map[string]bool
	// gone and came are the store paths that only the old and only the new system has, without packages, smallest first.
	gone, came []string
	// ownPath has these as a set.
	ownPath map[string]bool

	// pairs are all so far, queue those that are not yet compared, and later those to compare after all others.
	pairs, queue, later []*pair
	// scopes are the systems that were entered, the host's first, and pending those that were found since.
	scopes, pending []*scope
	// onlyRehashed has the files that differ only in store paths, so that each nested system needn't compare them again.
	onlyRehashed map[[2]node]bool
	// compared counts the bytes of the texts that were compared.
	compared int
	items    []scopedItem

	rounds     int
	prefetched bool
}

type scopedItem struct {
	Item
	scope *scope
}

const (
	// mostPairs and mostDepth bound the walk through folders. Links can give a few folders any number of names.
	mostPairs = 100_000
	mostDepth = 64
	// mostCompared bounds the work and the diffs. The limits of a [Store] don't, because any number of names can lead to one file.
	mostCompared = 2 * MostTexts
	// mostRounds bounds the exchanges with the stores.
	mostRounds = 24
	// tinyPackage is a size up to which something with a version in its name is more likely a script than a package.
	tinyPackage = 16 << 10
)

// Compare accounts for each store path that only one of two systems has. Packages are left to package packages, and updated are
// those whose versions change. Every other path ends up changed, rebuilt or uncompared.
//
// It walks both systems side by side from the top, through folders, links and the store paths that files mention. That gives
// each file its partner and the name that people know it by. What the walk doesn't reach is paired by name.
func Compare(ctx context.Context, before, after System, updated []packages.Change) (*Comparison, error) {
	c := &comparison{reader: newReader(before, after), onlyRehashed: map[[2]node]bool{}}
	c.updated = lists.Set(lists.Map(updated, func(p packages.Change) string { return p.Name }))
	c.findDiffering()
	for _, root := range slices.Concat(c.came, c.gone) {
		c.toList.ask(root)
	}
	if err := c.fetch(ctx); err != nil {
		return nil, err
	}
	switching := &switching{}
	for _, addPairs := range []func(){c.enterHost, c.pairSystems, c.pairByName} {
		addPairs()
		if err := c.walk(ctx, switching); err != nil {
			return nil, err
		}
	}
	out := &Comparison{Changes: c.result()}
	if switching.hasUnits {
		out.switching = switching
		switching.after.Changed, switching.after.Reloaded = c.changedSecrets(out.Changes)
		for _, file := range out.Changes.inEtc() {
			switching.after.Changed[file] = nil
		}
		out.Changes.Disrupted = switching.disrupted()
	}
	return out, nil
}

// findDiffering sets gone and came.
func (c *comparison) findDiffering() {
	onlyOld, onlyNew := lists.Filter(c.old.Closure, c.differs), lists.Filter(c.new.Closure, c.differs)
	oldNames, newNames := lists.Set(lists.Map(onlyOld, c.nameOf)), lists.Set(lists.Map(onlyNew, c.nameOf))
	all := slices.Concat(onlyOld, onlyNew)
	slices.SortFunc(all, func(a, b string) int { return cmp.Or(cmp.Compare(c.size(a), c.size(b)), cmp.Compare(a, b)) })
	c.ownPath = map[string]bool{}
	for _, root := range all {
		tiny := c.size(root) > 0 && c.size(root) <= tinyPackage && oldNames[c.nameOf(root)] && newNames[c.nameOf(root)]
		if packages.IsPackage(root) && !tiny && root != c.holder(root).Toplevel && root != c.holder(root).Base {
			continue
		}
		c.ownPath[root] = true
		if c.holder(root) == c.new {
			c.came = append(c.came, root)
		} else {
			c.gone = append(c.gone, root)
		}
	}
}

// inPackage reports whether a path is part of a package, whose content is not compared.
func (c *comparison) inPackage(file string) bool {
	root := c.root(file)
	return root != "" && !c.ownPath[root] && packages.IsPackage(root)
}

// walk compares the pairs in the queue and all that they lead to.
func (c *comparison) walk(ctx context.Context, s *switching) error {
	for {
		var blocked []*pair
		for len(c.queue) > 0 {
			if ctx.Err() != nil {
				return context.Cause(ctx)
			}
			p := c.queue[0]
			c.queue = c.queue[1:]
			if !c.step(p) {
				blocked = append(blocked, p)
			}
		}
		c.queue = blocked
		s.collect(c)
		switch {
		case c.waiting() && c.rounds < mostRounds:
			c.rounds++
			c.prefetch()
			if err := c.fetch(ctx); err != nil {
				return err
			}
		case len(blocked)+len(c.later)+len(c.pending) == 0:
			return nil
		default:
			for _, p := range blocked {
				p.uncompared = "too deeply nested"
			}
			c.queue, c.later = c.later, nil
			c.enterPending()
		}
	}
}

// Store paths up to these limits are read whole, before it is known what refers to them.
const (
	prefetchedFiles = 500
	prefetchedBytes = 256 << 10
)

// prefetch adds the small differing files to the first question for files, so that following references needs no more exchanges.
func (c *comparison) prefetch() {
	if c.prefetched || len(c.toList.open) > 0 {
		return
	}
	c.prefetched = true
	for _, root := range slices.Concat(c.came, c.gone) {
		var files []string
		var size int64
		c.below(root, func(e Entry) {
			if e.Link == "" && e.Size <= MostText {
				files = append(files, e.Path)
				size += e.Size
			}
		})
		if len(files) <= prefetchedFiles && size <= prefetchedBytes {
			for _, file := range files {
				c.content(file)
			}
		}
	}
}

// uncovered returns the differing store paths that no pair covers as a whole.
func (c *comparison) uncovered() (gone, came []string) {
	covered := map[string]bool{}
	for _, p := range c.pairs {
		if p.whole {
			covered[p.old], covered[p.new], covered[p.was.path], covered[p.is.path] = true, true, true, true
		}
		if p.whole && p.scope.parent != nil { // what lies around the files of a nested system is not the host's either
			covered[c.root(p.was.path)], covered[c.root(p.is.path)] = true, true
		}
	}
	isCovered := func(root string) bool { return covered[root] }
	return slices.DeleteFunc(slices.Clone(c.gone), isCovered), slices.DeleteFunc(slices.Clone(c.came), isCovered)
}

// pairSystems notes the nested systems that the walk has not reached.
func (c *comparison) pairSystems() {
	gone, came := c.uncovered()
	other := func(root string) bool { return !c.isSystem(root) }
	c.foundSystems(&pair{scope: c.scopes[0]}, slices.DeleteFunc(gone, other), slices.DeleteFunc(came, other))
}

// pairByName queues the other store paths that it has not reached.
func (c *comparison) pairByName() {
	gone, came := c.uncovered()
	// Among several with one name, those that differ only in store paths belong together.
	var pairs [][2]string
	alike := map[[sha256.Size]byte][]string{}
	for _, root := range gone {
		key := c.fingerprint(c.old, root)
		alike[key] = append(alike[key], root)
	}
	var paired []string
	for _, root := range came {
		if key := c.fingerprint(c.new, root); len(alike[key]) > 0 {
			pairs = append(pairs, [2]string{alike[key][0], root})
			paired = append(paired, alike[key][0], root)
			alike[key] = alike[key][1:]
		}
	}
	for _, both := range append(pairs, c.match(lists.Without(gone, paired), lists.Without(came, paired))...) {
		c.add(nil, &pair{kind: Referred, old: both[0], new: both[1], name: c.nameOf(cmp.Or(both[1], both[0])), scope: c.scopes[0], unreached: true})
	}
}

// fingerprint sums up what is known of a store path, without the hashes in it.
func (c *comparison) fingerprint(s *side, root string) [sha256.Size]byte {
	text := []byte(c.steady(s, root))
	c.below(root, func(e Entry) {
		text = fmt.Appendf(text, "%s %d %s", e.Path[len(root):], e.Size, c.steady(s, e.Link+c.contents[e.Path].Text))
	})
	return sha256.Sum256(text)
}

// match pairs the paths that have the same name, in their order. One without a partner is paired with the empty string.
func (c *comparison) match(old, new []string) (pairs [][2]string) {
	groups := map[string]*[2][]string{}
	var order []string
	add := func(s *side, index int, paths []string) {
		for _, p := range paths {
			name := c.steady(s, p)
			if groups[name] == nil {
				groups[name] = &[2][]string{}
				order = append(order, name)
			}
			groups[name][index] = append(groups[name][index], p)
		}
	}
	add(c.new, 1, new)
	add(c.old, 0, old)
	for _, name := range order {
		was, is := groups[name][0], groups[name][1]
		if len(was) != len(is) {
			was, is = lists.Without(was, is), lists.Without(is, was)
		}
		for i := range max(len(was), len(is)) {
			var both [2]string
			if i < len(was) {
				both[0] = was[i]
			}
			if i < len(is) {
				both[1] = is[i]
			}
			if both[0] != both[1] {
				pairs = append(pairs, both)
			}
		}
	}
	return pairs
}
