package files

import (
	"path"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/packages"
)

// This file finds store paths in texts.

const hashLength = 32

// mention is a store path in a text, from start to end. The path of a file in it may follow.
type mention struct{ start, end, endOfFile int }

func mentions(text, dir string) (all []mention) {
	// span is where a run of letters, digits and these other characters ends.
	span := func(from int, others string) int {
		for ; from < len(text); from++ {
			if c := text[from]; (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && strings.IndexByte(others, c) < 0 {
				break
			}
		}
		return from
	}
	for at := 0; ; {
		i := strings.Index(text[at:], dir)
		if i < 0 {
			return all
		}
		m := mention{start: at + i}
		at = m.start + len(dir)
		if dash := span(at, ""); dash-at != hashLength || !strings.HasPrefix(text[dash:], "-") {
			continue
		}
		m.end = span(at, "+-._?=")
		if m.endOfFile, at = m.end, m.end; strings.HasPrefix(text[m.end:], "/") {
			m.endOfFile = span(m.end, "+-._@/")
		}
		all = append(all, m)
	}
}

// root is the store path that has a file; empty for a file elsewhere.
func (r *reader) root(file string) string {
	rest, ok := strings.CutPrefix(file, r.dir)
	if !ok {
		return ""
	}
	if i := strings.IndexByte(rest, '/'); i >= 0 {
		return file[:len(r.dir)+i]
	}
	return file
}

// nameOf is a path in the store without the store's folder and the hash.
func (r *reader) nameOf(file string) string { return file[min(len(file), len(r.dir)+hashLength+1):] }

// references are the files and folders of a system that a text names, each once.
func (r *reader) references(s *side, text string) (all []string) {
	for _, m := range mentions(text, r.dir) {
		root, file := text[m.start:m.end], path.Clean(text[m.start:m.endOfFile])
		if s.closure[root] && r.root(file) == root {
			all = append(all, file)
		}
	}
	return lists.Distinct(all)
}

// shortestLabel keeps a version such as "1" from being taken out of every text.
const shortestLabel = 8

// steady is a text without what changes with every update, and what a plan says elsewhere: hashes, the versions of the
// packages that change, and the version of the system.
func (c *comparison) steady(s *side, text string) string {
	var b strings.Builder
	at := 0
	for _, m := range mentions(text, c.dir) {
		root := text[m.start:m.end]
		name := c.nameOf(root)
		if pkg, version := packages.Split(root); version != "" && c.updated[pkg] && strings.HasPrefix(name, pkg+"-"+version) {
			name = pkg + "-…" + name[len(pkg)+1+len(version):]
		}
		if root == s.Toplevel || root == s.Base || c.isSystem(root) {
			name = "nixos-system"
		}
		b.WriteString(text[at:m.start])
		b.WriteString(c.dir + "…-" + name)
		at = m.end
	}
	b.WriteString(text[at:])
	if c.old.Label == c.new.Label || min(len(c.old.Label), len(c.new.Label)) < shortestLabel {
		return b.String()
	}
	return strings.ReplaceAll(b.String(), s.Label, "…")
}
