package files

import (
	"cmp"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file finds the systems inside a system. Each is compared on its own, because its /etc, its users and its units are not the host's.

// Nested is a system inside the host's whose store path differs.
type Nested struct {
	// Scope is its kind and name, such as "container box". Its files and items have the same scope.
	Scope string `json:"scope"`
	// Kind is "specialisation", "container", "base" for the base system of the specialisation that would run, or "system" for any
	// other, such as that of a virtual machine.
	Kind NestedKind `json:"kind"`
	// State is "added", "removed", "changed", or "rebuilt" if it changes only in its packages and in what it inherits.
	State State `json:"state"`
}

// NestedKind is what a [Nested] system is to the one around it.
type NestedKind string

const (
	Specialisation NestedKind = "specialisation"
	Container      NestedKind = "container"
	Base           NestedKind = "base"
	OtherSystem    NestedKind = "system"
)

// mostNested bounds the nested systems that are compared.
const mostNested = 200

// scope is one system in its old and its new version: the host's, or a nested one.
type scope struct {
	Nested
	// parent is nil for the host's.
	parent *scope
	// old and new are the toplevels.
	old, new string
	// silent is set if its files are not reported. They are walked all the same, so that they aren't taken for the host's.
	silent bool
	// first has the first pair that led to two nodes.
	first map[[2]node]*pair
}

// inherits reports whether the system is a variant of its parent. A change that both have is reported only for the parent.
func (s *scope) inherits() bool { return s.Kind == Specialisation || s.Kind == Base }

func (s *scope) depth() int {
	if s.parent == nil {
		return 0
	}
	return s.parent.depth() + 1
}

// standIn returns an earlier pair of the same two nodes that says all there is to say about this one; nil if there is none.
func (s *scope) standIn(p *pair) *pair {
	key := [2]node{p.was, p.is}
	if s.inherits() {
		if first := s.parent.first[key]; first != nil && (!p.installed() || first.name == p.name) {
			return first
		}
	}
	first := s.first[key]
	if first == nil {
		s.first[key] = p
	}
	if first == p || p.installed() {
		return nil
	}
	return first
}

// isSystem reports whether a path is the toplevel of a NixOS system.
func (r *reader) isSystem(file string) bool {
	return file != "" && r.root(file) == file && strings.HasPrefix(r.nameOf(file), "nixos-system-")
}

// isForeign reports whether a path is the toplevel of another system than that of a pair.
func (c *comparison) isForeign(p *pair, file string) bool {
	return c.isSystem(file) && file != p.scope.old && file != p.scope.new
}

// systemName is the host name in the name of a toplevel, with the label if that is not the host's.
func (c *comparison) systemName(s *side, toplevel string) string {
	return strings.TrimSuffix(strings.TrimPrefix(c.nameOf(toplevel), "nixos-system-"), "-"+s.Label)
}

// enter starts the walk of a system, which has its specialisations in two other toplevels if it is itself one.
func (c *comparison) enter(s *scope, oldBase, newBase string) {
	s.first = map[[2]node]*pair{}
	c.scopes = append(c.scopes, s)
	c.add(nil, &pair{kind: Top, role: topRole, old: s.old, new: s.new, scope: s})
	if s.inherits() {
		return
	}
	list := &pair{name: "specialisation", kind: Top, role: specialisationsRole, scope: s}
	if oldBase != "" {
		list.old = oldBase + "/specialisation"
	}
	if newBase != "" {
		list.new = newBase + "/specialisation"
	}
	c.add(nil, list)
}

// enterHost starts the walk of the two systems that are compared.
func (c *comparison) enterHost() {
	host := &scope{old: c.old.Toplevel, new: c.locate(c.new, c.new.Toplevel).path}
	c.enter(host, c.old.base(), c.new.base())
	if host.old != c.old.base() || host.new != c.new.base() {
		base := c.found(host, Base, "system", c.old.base(), c.new.base())
		base.silent = host.new == c.new.base() // then the host's own changes say what becomes of it
	}
}

// found notes a nested system. It is entered once the system around it is done.
func (c *comparison) found(parent *scope, kind NestedKind, name, old, new string) *scope {
	s := &scope{Nested: Nested{Scope: string(kind) + " " + name, Kind: kind, State: Changed}, parent: parent, old: old, new: new}
	if parent.Scope != "" {
		s.Scope += " in " + parent.Scope
	}
	switch {
	case old == "" && kind == Specialisation:
		s.State, s.old = Added, parent.old // its files are shown as far as they differ from the host's
	case old == "":
		s.State = Added
	case new == "":
		s.State = Removed
	}
	s.silent = parent.silent || s.old == "" || s.new == ""
	c.pending = append(c.pending, s)
	return s
}

// foundSpecialisations notes the entries of the folder that has them.
func (c *comparison) foundSpecialisations(p *pair, names []string) {
	for _, name := range names {
		entry := c.entryOf(p, name)
		c.found(p.scope, Specialisation, name, c.locate(c.old, entry.old).path, c.locate(c.new, entry.new).path)
	}
}

// foundSystems notes the systems that a file refers to.
func (c *comparison) foundSystems(p *pair, old, new []string) {
	kind := OtherSystem
	if dir := path.Dir(p.name); p.kind == Etc && (dir == "/etc/nixos-containers" || dir == "/etc/containers") {
		kind = Container
	}
	note := func(was, is string) {
		name := c.systemName(c.old, was)
		if kind == Container {
			name = strings.TrimSuffix(path.Base(p.name), ".conf")
		} else if is != "" {
			name = c.systemName(c.new, is)
		}
		c.found(p.scope, kind, name, was, is)
	}
	old, new = lists.Without(lists.Union(old, nil), new), lists.Without(lists.Union(new), old)
	if len(old) == 1 && len(new) == 1 { // its host name may change
		note(old[0], new[0])
		return
	}
	for _, is := range new {
		was := ""
		if i := slices.IndexFunc(old, func(root string) bool { return c.systemName(c.old, root) == c.systemName(c.new, is) }); i >= 0 {
			was = old[i]
			old = slices.Delete(old, i, i+1)
		}
		note(was, is)
	}
	for _, was := range old {
		note(was, "")
	}
}

// enterPending enters the nested systems that were found. Many files can refer to one, and a container is known as such only by
// one of them, so those with a name of their own come first.
func (c *comparison) enterPending() {
	pending := c.pending
	c.pending = nil
	for _, named := range []bool{true, false} {
		for _, s := range pending {
			switch {
			case named != (s.Kind != OtherSystem) || s.old == s.new:
			case slices.ContainsFunc(c.scopes, s.repeats):
			case len(c.scopes) > mostNested:
				c.register(nil, &pair{name: s.Scope, kind: Referred, old: s.old, new: s.new, scope: c.scopes[0], whole: true, uncompared: "too many nested systems"})
			default:
				c.enter(s, s.old, s.new)
			}
		}
	}
}

// repeats reports whether an earlier scope already covers this one.
func (s *scope) repeats(earlier *scope) bool {
	same := s.old == earlier.old && s.new == earlier.new
	switch {
	case s.Kind == OtherSystem:
		return (s.old != "" && s.old == earlier.old) || (s.new != "" && s.new == earlier.new)
	case s.inherits():
		return same && earlier == s.parent
	}
	return same && s.parent.inherits()
}

// nested lists the nested systems, given the scopes that have changes of their own.
func (c *comparison) nested(changed map[string]bool) (all []Nested) {
	for _, s := range c.scopes[1:] {
		if s.parent.silent || (s.silent && s.State == Changed) {
			continue
		}
		n := s.Nested
		if n.State == Changed && !changed[n.Scope] {
			n.State = Rebuilt
		}
		all = append(all, n)
	}
	slices.SortStableFunc(all, func(a, b Nested) int { return cmp.Compare(a.Scope, b.Scope) })
	return all
}

// inheritance recognizes the changes that a specialisation shares with its base.
type inheritance map[inherited]bool

type inherited struct {
	scope *scope
	what  string
}

// isNew notes a change, and reports whether it is the scope's own. Parents must come before their nested systems. The change is
// inherited if any of its descriptions is.
func (seen inheritance) isNew(s *scope, descriptions ...string) bool {
	isNew := !s.silent
	for _, what := range descriptions {
		seen[inherited{s, what}] = true
		if s.inherits() && seen[inherited{s.parent, what}] {
			isNew = false
		}
	}
	return isNew
}

// descriptions identify the change of a pair: by its two files, and by its changed lines.
func (p *pair) descriptions() []string {
	head := strings.Join([]string{string(p.kind), p.name, string(p.change.State), p.change.Note}, "\x00")
	all := []string{head + "\x00" + p.was.path + "\x00" + p.is.path}
	if p.change.Unified == "" && !p.change.Summarized && p.change.Withheld != Trigger {
		return all
	}
	var lines strings.Builder
	for line := range strings.Lines(p.change.Unified) {
		if line[0] == '+' || line[0] == '-' {
			lines.WriteString(line)
		}
	}
	return append(all, head+p.change.Rest+lines.String())
}
