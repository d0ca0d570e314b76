package files

import (
	"context"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/closure/packages"
)

// System is one of the two that are compared.
type System struct {
	Store    Store
	Toplevel string
	// Label is its nixos-version.
	Label string
	// Closure has its store paths. Nothing else counts as a file of it: a builder can make a link to anything.
	Closure []string
}

// Folders that /etc links to can be whole source trees. One with more entries than mostEntries counts as one file.
const (
	mostEntries    = 300
	mostOwnEntries = 50_000 // of /etc itself, and of the units
	mostFolders    = 200
	mostDepth      = 4
)

const (
	unitsFolder = "/etc/systemd/system"
	// activate is the name of the activation script among those of /etc.
	activate = "activate"
)

// node is a name in a system. It has a path to read, or else the text of a link that is not followed.
type node struct {
	path, link string
	folder     bool
}

// side is what is known of a system.
type side struct {
	System
	// dir is the store's, with a slash at its end.
	dir     string
	closure map[string]bool
	tree    map[string]node
	// contents has the files that were read, by the path that was asked for.
	contents map[string]Content
	// private has the real paths of files that are not shown.
	private map[string]bool
	// referred has the answers of referredBy.
	referred map[string][]string
}

func newSide(s System, dir string) *side {
	in := &side{System: s, dir: dir, closure: map[string]bool{}, contents: map[string]Content{}, private: map[string]bool{}, referred: map[string][]string{}}
	in.tree = map[string]node{activate: {path: s.Toplevel + "/activate"}}
	for _, p := range s.Closure {
		in.closure[p] = true
	}
	return in
}

// root is the store path that has a file; empty for a file elsewhere.
func (s *side) root(file string) string {
	rest, ok := strings.CutPrefix(file, s.dir)
	if !ok {
		return ""
	}
	name, _, _ := strings.Cut(rest, "/")
	return s.dir + name
}

// opened is a folder whose entries are in a tree.
type opened struct {
	name string
	Listing
}

func most(folder string) int {
	if folder == "/etc" || folder == unitsFolder || folder == "/etc/systemd/user" {
		return mostOwnEntries
	}
	return mostEntries
}

// open puts the entries of a folder in its place, if it has them all.
func (s *side) open(name string, l Listing) bool {
	if !s.closure[s.root(l.Real)] || len(l.Entries) > most(name) {
		return false
	}
	delete(s.tree, name)
	for _, e := range l.Entries {
		switch at := name + "/" + e.Name; {
		case e.Link == "":
			s.tree[at] = node{path: l.Real + "/" + e.Name}
		case e.Folder || s.root(e.Link) == "":
			s.tree[at] = node{link: e.Link, folder: e.Folder}
		default:
			s.tree[at] = node{path: e.Link}
		}
	}
	return true
}

// explore lists /etc and the folders that it links to, except those of packages. Outer folders come first.
func (s *side) explore(ctx context.Context) (all []opened, err error) {
	names, asked := []string{"/etc"}, []Folder{{Path: s.Toplevel + "/etc", Most: most("/etc")}}
	for depth := 0; depth < mostDepth && len(asked) > 0; depth++ {
		listings, err := s.Store.List(ctx, asked)
		if err != nil {
			return nil, err
		}
		level := names
		names, asked = nil, nil
		for i, l := range listings {
			if !s.open(level[i], l) {
				continue
			}
			all = append(all, opened{level[i], l})
			for _, e := range l.Entries {
				name := level[i] + "/" + e.Name
				if e.Folder && (most(name) > mostEntries || len(all)+len(asked) < mostFolders && !packages.IsPackage(s.root(e.Link))) {
					names, asked = append(names, name), append(asked, Folder{Path: e.Link, Most: most(name)})
				}
			}
		}
	}
	return all, nil
}

// follow lists the folders that another system has opened, in one exchange. It reports whether this system has an /etc.
func (s *side) follow(ctx context.Context, other *side, folders []opened) (bool, error) {
	var asked []Folder
	for _, f := range folders {
		asked = append(asked, Folder{Path: s.Toplevel + f.name, Unless: f.Real, Most: most(f.name)})
	}
	listings, err := s.Store.List(ctx, asked)
	if err != nil {
		return false, err
	}
	for i, l := range listings {
		name := folders[i].name
		if l.Real == folders[i].Real {
			l = folders[i].Listing
		}
		switch n := s.tree[name]; {
		case i == 0:
			if !s.open(name, l) {
				return false, nil
			}
		case n.folder && !s.open(name, l): // too large on this side, so it is one file on both
			maps.DeleteFunc(other.tree, func(at string, _ node) bool { return strings.HasPrefix(at, name+"/") })
			other.tree[name] = node{link: folders[i].Real, folder: true}
		}
	}
	return true, nil
}

// mostRead bounds the files of one question.
const mostRead = 10_000

// read reads the files that it lacks, and returns their paths.
func (s *side) read(ctx context.Context, paths []string) ([]string, error) {
	asked := map[string]bool{}
	paths = slices.DeleteFunc(paths, func(p string) bool {
		_, known := s.contents[p]
		known, asked[p] = known || asked[p], true
		return known || p == ""
	})
	if paths = paths[:min(len(paths), mostRead)]; len(paths) == 0 {
		return nil, nil
	}
	contents, err := s.Store.Read(ctx, paths)
	for i, c := range contents {
		if !s.closure[s.root(c.Real)] {
			c = Content{}
		}
		s.contents[paths[i]] = c
	}
	return paths, err
}

// attributes are the files beside one in /etc that has a mode, by which the activation makes a copy instead of a link
// (nixos/modules/system/etc/etc.nix).
var attributes = []struct{ suffix, word string }{{".mode", "mode"}, {".uid", "owner"}, {".gid", "group"}}

// isAttribute reports whether a name is one of the [attributes] of another.
func (s *side) isAttribute(name string) bool {
	suffix := path.Ext(name)
	if suffix != ".mode" && suffix != ".uid" && suffix != ".gid" {
		return false
	}
	return s.hasMode(strings.TrimSuffix(name, suffix))
}

func (s *side) hasMode(name string) bool {
	return s.tree[name+".mode"].path != "" && s.tree[name+".uid"].path != ""
}

func (s *side) attribute(name, suffix string) string {
	if !s.hasMode(name) {
		return ""
	}
	return strings.TrimSpace(s.contents[s.tree[name+suffix].path].Text)
}

// restricted reports whether a mode keeps somebody on the host from a file, or may do so.
func (s *side) restricted(name string) bool {
	for ; len(name) > len("/etc"); name = path.Dir(name) {
		if mode := s.attribute(name, ".mode"); s.hasMode(name) && mode != "direct-symlink" {
			if bits, err := strconv.ParseUint(mode, 8, 12); err != nil || bits&0o004 == 0 {
				return true
			}
		}
	}
	return false
}
