package files

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
	"github.com/deploy-ssh/deploy-ssh/internal/util/bytesize"
)

// comparison is the state of [Compare].
type comparison struct {
	old, new *side
	// updated has the names of the packages whose versions change.
	updated map[string]bool
	// names are those of both trees, sorted, without attributes.
	names   []string
	changes []*Change
	// listed has the changes by the real path of their new file.
	listed map[string]*Change
	// compared counts the bytes of the texts that were compared.
	compared int
}

// mostCompared bounds the work and the diffs. The limits of a [Store] don't, because any number of names can lead to one file.
const mostCompared = 2 * MostTexts

// Compare says how the files of two systems differ; nil if one of them has no /etc. It asks the store of the old system, which
// is a host's, at most twice. updated are the packages whose versions change.
func Compare(ctx context.Context, before, after System, updated []packages.Change) (*Changes, error) {
	dir := path.Dir(after.Toplevel) + "/"
	c := &comparison{old: newSide(before, dir), new: newSide(after, dir), updated: map[string]bool{}, listed: map[string]*Change{}}
	for _, p := range updated {
		c.updated[p.Name] = true
	}
	folders, err := c.new.explore(ctx)
	if err != nil || len(folders) == 0 {
		return nil, err
	}
	if found, err := c.old.follow(ctx, c.new, folders); !found {
		return nil, err
	}
	both := maps.Clone(c.old.tree)
	maps.Copy(both, c.new.tree)
	c.names = slices.Sorted(maps.Keys(both))
	if err := c.read(ctx); err != nil {
		return nil, err
	}
	c.names = slices.DeleteFunc(c.names, func(name string) bool { return c.old.isAttribute(name) || c.new.isAttribute(name) })
	for _, s := range []*side{c.old, c.new} {
		for _, name := range c.names {
			if s.restricted(name) {
				s.withhold(s.tree[name].path)
			}
		}
	}
	return c.result(ctx)
}

// read reads what may differ. The new files tell which others they refer to, and the old closure which of its paths have the
// same names. So the old store gets one question, however deep the references go.
func (c *comparison) read(ctx context.Context) error {
	wanted := func(s *side) (paths []string) {
		var first []string // if there are too many, these must be among them
		for _, name := range c.names {
			switch p := s.tree[name].path; {
			case s.isAttribute(name) || s.hasMode(name) || vitalRole(unitOf(name)) != "":
				first = append(first, p)
			case c.old.tree[name] != c.new.tree[name]:
				paths = append(paths, p)
			}
		}
		return append(first, paths...)
	}
	namesakes := map[string][]string{}
	for _, p := range c.old.Closure {
		namesakes[c.old.nameOf(p)] = append(namesakes[c.old.nameOf(p)], p)
	}
	old, next, seen := wanted(c.old), wanted(c.new), map[string]bool{}
	for depth := 0; depth <= mostDepth && len(next) > 0; depth++ {
		read, err := c.new.read(ctx, next)
		if err != nil {
			return err
		}
		next = nil
		for _, p := range read {
			for _, file := range c.new.referredBy(p) {
				root := c.new.root(file)
				others := namesakes[c.new.nameOf(root)]
				if seen[file] || c.old.closure[root] && len(others) == 1 {
					continue
				}
				next, seen[file] = append(next, file), true
				for _, other := range others[:min(len(others), max(mostRead-len(old), 0))] {
					old = append(old, other+file[len(root):])
				}
			}
		}
	}
	_, err := c.old.read(ctx, old)
	return err
}

// withhold marks a file as private, and all that it refers to.
func (s *side) withhold(file string) {
	if c := s.contents[file]; c.Real != "" && !s.private[c.Real] {
		s.private[c.Real] = true
		for _, next := range s.referredBy(file) {
			s.withhold(next)
		}
	}
}

func (c *comparison) result(ctx context.Context) (*Changes, error) {
	out := &Changes{Changed: []Change{}, Rehashed: []string{}, Disrupted: c.disrupted()}
	for _, name := range c.names {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		switch change, differs := c.entry(name); {
		case change != nil:
			c.add(change, c.new.tree[name].path)
		case differs && name != activate:
			out.Rehashed = append(out.Rehashed, titled(name).Name)
		}
	}
	inTree := map[string]bool{}
	for _, n := range c.new.tree {
		inTree[n.path] = true
	}
	for _, name := range c.names {
		if ctx.Err() != nil {
			return nil, context.Cause(ctx)
		}
		if was, is := c.old.tree[name], c.new.tree[name]; was != is && is.path != "" {
			w := walk{comparison: c, user: cmp.Or(unitOf(name), titled(name).Name), inTree: inTree, seen: map[string]bool{}}
			w.referred(was.path, is.path)
		}
	}
	units := map[string]bool{}
	for _, change := range c.changes {
		if change.Kind == Unit && change.State != Changed {
			units[change.Name] = true
		}
	}
	for _, change := range c.changes {
		// The link by which a target wants a unit comes and goes with the unit.
		if folder := path.Ext(path.Dir(change.Name)); change.Kind != Unit || folder != ".wants" && folder != ".requires" || !units[path.Base(change.Name)] {
			out.Changed = append(out.Changed, *change)
		}
	}
	slices.SortStableFunc(out.Changed, func(a, b Change) int { return cmp.Compare(a.Package, b.Package) })
	return out, nil
}

func (c *comparison) add(change *Change, file string) {
	c.changes = append(c.changes, change)
	if real := c.new.contents[file].Real; real != "" {
		c.listed[real] = change
	}
}

// titled begins the change of a name in a tree.
func titled(name string) Change {
	if unit, ok := strings.CutPrefix(name, unitsFolder+"/"); ok {
		return Change{Name: unit, Path: name, Kind: Unit}
	} else if name == activate {
		return Change{Name: "activation script", Path: "/run/current-system/activate", Kind: Activation}
	}
	return Change{Name: name, Path: name, Kind: Etc}
}

// entry compares a name of the trees. Without a change, differs says that store paths in it do.
func (c *comparison) entry(name string) (_ *Change, differs bool) {
	was, had := c.old.tree[name]
	is, has := c.new.tree[name]
	change, owner := titled(name), c.new.root(is.path)
	var notes []string
	switch {
	case !had:
		change.State = Added
	case !has:
		change.State, owner = Removed, c.old.root(was.path)
	default:
		change.State = Changed
		for _, a := range attributes {
			if from, to := c.old.attribute(name, a.suffix), c.new.attribute(name, a.suffix); from != to && (a.word == "mode" || from != "" && to != "") {
				notes = append(notes, a.word+" "+cmp.Or(from, "none")+" → "+cmp.Or(to, "none"))
			}
		}
	}
	if owner != "" && owner != c.new.Toplevel && packages.IsPackage(owner) && owner != cmp.Or(is.path, was.path) {
		change.Package, _ = packages.Split(owner)
	}
	substantial := len(notes) > 0 || change.State != Changed
	if was != is {
		from, to := c.link(c.old, was), c.link(c.new, is)
		switch {
		case from == to:
		case from != "" && to != "":
			notes = append(notes, "link "+from+" → "+to)
		case to != "":
			notes = append(notes, "a link to "+to)
		default:
			notes = append(notes, "was a link to "+from)
		}
		if substantial = substantial || from != to; was.folder || is.folder {
			change.Withheld = ManyFiles
		}
		var rehashed bool
		if differs = was.link != is.link; from == "" && had || to == "" && has {
			differs, rehashed = c.contents(&change, was.path, is.path)
			substantial = substantial || differs && !rehashed
		}
	}
	if c.old.restricted(name) || c.new.restricted(name) {
		change.withhold(Private)
	}
	if change.Note = strings.Join(slices.DeleteFunc(append(notes, change.Note), func(n string) bool { return n == "" }), "; "); !substantial {
		return nil, differs
	}
	return &change, true
}

func (c *Change) withhold(why Withheld) {
	c.Withheld, c.Unified, c.Rest, c.Added, c.Removed, c.Note = why, "", "", 0, 0, ""
}

// link is where a name leads if that is no file of the system; else empty.
func (c *comparison) link(s *side, n node) string {
	if content, read := s.contents[n.path]; read && content.Real == "" {
		return c.steady(s, n.path)
	}
	return c.steady(s, n.link)
}

// contents compares two files, of which one may be missing. rehashed says that they differ only in store paths.
func (c *comparison) contents(change *Change, from, to string) (differs, rehashed bool) {
	was, hasOld := c.old.contents[from]
	is, hasNew := c.new.contents[to]
	switch {
	case was.Real == is.Real && hasOld && hasNew:
		return false, false
	case from != "" && !hasOld || to != "" && !hasNew:
		change.Withheld = Unread
	case was.Real != "" && !was.Whole || is.Real != "" && !is.Whole:
		if was.Size == is.Size && was.digest() != "" && was.digest() == is.digest() {
			return false, false
		}
		change.Withheld, change.Note = Large, bytesize.Text(cmp.Or(is.Size, was.Size))
	case was.Text == is.Text && change.State == Changed:
		return false, false
	case c.compared+len(was.Text)+len(is.Text) > mostCompared:
		change.Withheld, change.Note = Large, bytesize.Text(cmp.Or(is.Size, was.Size))
	default:
		c.compared += len(was.Text) + len(is.Text)
		before, after := c.steady(c.old, was.Text), c.steady(c.new, is.Text)
		if before == after && change.State == Changed {
			return true, true
		}
		change.Compare(before, after)
	}
	if c.old.private[was.Real] || c.new.private[is.Real] {
		change.withhold(Private)
	}
	return true, false
}

func (c Content) digest() string {
	if c.Whole {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(c.Text)))
	}
	return c.Digest
}

// walk follows the references of one name in the trees.
type walk struct {
	*comparison
	user         string
	inTree, seen map[string]bool
}

// referred compares the files that two versions of a file refer to. Those with the same name are a pair, in their order.
func (w walk) referred(from, to string) {
	was, is := w.old.referredBy(from), w.new.referredBy(to)
	gone := slices.DeleteFunc(slices.Clone(was), func(file string) bool { return slices.Contains(is, file) })
	for _, file := range is {
		content := w.new.contents[file]
		if content.Real == "" || slices.Contains(was, file) || w.seen[file] {
			continue
		}
		w.seen[file] = true
		change, before := &Change{Name: path.Base(w.new.nameOf(file)), Path: file, Kind: Referred, State: Added}, ""
		if i := slices.IndexFunc(gone, func(old string) bool { return w.old.nameOf(old) == w.new.nameOf(file) }); i >= 0 {
			change.State, before = Changed, gone[i]
			gone = slices.Delete(gone, i, i+1)
		}
		if w.listed[content.Real] == nil && (!w.inTree[file] || before != "") {
			differs, rehashed := w.contents(change, before, file)
			// A trigger can be the text of any file, and a binary is a program that was built anew.
			if strings.HasPrefix(change.Name, "X-Re") && strings.Contains(change.Name, "-Triggers") {
				change.withhold(Private)
				differs = differs && before != ""
			}
			if differs && !rehashed && change.Withheld != Binary && (change.Withheld != Large || content.Whole || !strings.Contains(file, "/bin/")) {
				w.add(change, file)
			}
		}
		if listed := w.listed[content.Real]; listed != nil && listed.Name != w.user && !slices.Contains(listed.UsedBy, w.user) {
			listed.UsedBy = append(listed.UsedBy, w.user)
		}
		w.referred(before, file)
	}
}
