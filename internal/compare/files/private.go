package files

import (
	"cmp"
	"path"
	"strconv"
	"strings"
)

// attributes are the files beside one in /etc that has a mode, by which the activation makes a copy instead of a link
// (nixos/modules/system/etc/etc.nix).
var attributes = []struct{ suffix, word string }{{".mode", "mode"}, {".uid", "owner"}, {".gid", "group"}}

func (c *comparison) hasMode(file string) bool {
	_, hasMode := c.entries[file+".mode"]
	_, hasOwner := c.entries[file+".uid"]
	return hasMode && hasOwner
}

// isAttribute reports whether a file is one of the [attributes] of another.
func (c *comparison) isAttribute(file string) bool {
	suffix := path.Ext(file)
	return (suffix == ".mode" || suffix == ".uid" || suffix == ".gid") && c.hasMode(strings.TrimSuffix(file, suffix))
}

// askForMode asks for the attributes of a pair, and for its texts even if they are equal, because they may refer to other files.
func (c *comparison) askForMode(p *pair) {
	for s, file := range map[*side]string{c.old: p.old, c.new: p.new} {
		if !c.hasMode(file) {
			continue
		}
		p.hasMode = true
		c.text(s, file)
		for _, a := range attributes {
			c.text(s, file+a.suffix)
		}
	}
}

func (c *comparison) attribute(s *side, file, suffix string) string {
	if !c.hasMode(file) {
		return ""
	}
	_, content, _ := c.text(s, file+suffix)
	return strings.TrimSpace(content.Text)
}

// attributeChanges describes how the mode and the owner of a pair change.
func (c *comparison) attributeChanges(p *pair) string {
	var notes []string
	for _, a := range attributes {
		from, to := c.attribute(c.old, p.old, a.suffix), c.attribute(c.new, p.new, a.suffix)
		if from != to && (a.word == "mode" || (from != "" && to != "")) {
			notes = append(notes, a.word+" "+cmp.Or(from, "none")+" → "+cmp.Or(to, "none"))
		}
	}
	return strings.Join(notes, "; ")
}

// restricted reports whether a mode keeps somebody on the host from a file, or may do so.
func (c *comparison) restricted(s *side, file string) bool {
	mode := c.attribute(s, file, ".mode")
	if !c.hasMode(file) || mode == "direct-symlink" {
		return false
	}
	bits, err := strconv.ParseUint(mode, 8, 12)
	return err != nil || bits&0o004 == 0
}

// privacy knows the files whose content is never shown: restricted ones, all that these refer to, and copies of them.
type privacy struct {
	*comparison
	paths, texts map[string]bool
}

func (c *comparison) findPrivate() privacy {
	v := privacy{c, map[string]bool{}, map[string]bool{}}
	for _, p := range c.pairs {
		if p.hasMode && (c.restricted(c.old, p.old) || c.restricted(c.new, p.new)) {
			v.mark(c.old, p.old)
			v.mark(c.new, p.new)
		}
	}
	return v
}

func (v privacy) mark(s *side, file string) {
	n, content, _ := v.text(s, file)
	if n.kind == missing || n.kind == unfollowed || v.paths[n.path] {
		return
	}
	v.paths[n.path] = true
	if content.Text != "" {
		v.texts[content.Text] = true
	}
	for _, name := range v.children[n.path] {
		v.mark(s, n.path+"/"+name)
	}
	for _, next := range v.references(s, content.Text) {
		if !v.inPackage(next) {
			v.mark(s, next)
		}
	}
}

func (v privacy) covers(p *pair) bool {
	isPrivate := func(n node) bool { return v.paths[n.path] || v.texts[v.contents[n.path].Text] }
	return isPrivate(p.was) || isPrivate(p.is)
}
