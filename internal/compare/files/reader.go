package files

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// side is one of the two systems.
type side struct {
	System
	closure map[string]bool
}

// reader keeps what the stores have said, and collects questions so that many travel in one exchange. A method that lacks an
// answer notes the question and reports that it is not ready; the caller tries again after [reader.fetch].
//
// Whatever is in both closures is read from the new store, which is usually the local one.
type reader struct {
	old, new *side
	// dir is the store's folder, with a slash at its end.
	dir string

	entries map[string]Entry
	// children has the sorted names in each folder that was listed.
	children map[string][]string
	// contents and digests have the answers of Read with and without texts, by the path that was asked for and by the real one.
	contents, digests map[string]Content
	// bundles has the answers with a higher limit.
	bundles map[string]Content
	// textBytes is the size of all texts so far.
	textBytes int

	toList, toRead, toDigest, toBundle questions
}

// questions are the paths to ask about in the next exchange.
type questions struct {
	open []string
	// answered is false for the open ones.
	answered map[string]bool
}

// ask reports whether the answer is there.
func (q *questions) ask(file string) bool {
	answered, asked := q.answered[file]
	if !asked {
		if q.answered == nil {
			q.answered = map[string]bool{}
		}
		q.open, q.answered[file] = append(q.open, file), false
	}
	return answered
}

// take returns the open questions, which count as answered from now on.
func (q *questions) take() []string {
	open := q.open
	q.open = nil
	for _, file := range open {
		q.answered[file] = true
	}
	return open
}

func newReader(before, after System) *reader {
	return &reader{
		old: &side{before, lists.Set(before.Closure)}, new: &side{after, lists.Set(after.Closure)}, dir: path.Dir(after.base()) + "/",
		entries: map[string]Entry{}, children: map[string][]string{}, contents: map[string]Content{}, digests: map[string]Content{},
		bundles: map[string]Content{},
	}
}

// holder is the system whose store is asked about a file.
func (r *reader) holder(file string) *side {
	if r.new.closure[r.root(file)] {
		return r.new
	}
	return r.old
}

// differs reports whether a store path is in only one of the closures.
func (r *reader) differs(root string) bool { return r.old.closure[root] != r.new.closure[root] }

// size is 0 if unknown.
func (r *reader) size(root string) int64 { return r.holder(root).Sizes[root] }

func (r *reader) waiting() bool {
	return len(r.toList.open)+len(r.toRead.open)+len(r.toDigest.open)+len(r.toBundle.open) > 0
}

// fetch asks for the listings or, if none are wanted, for the files. Listings come first because they lead to more files.
func (r *reader) fetch(ctx context.Context) error {
	if len(r.toList.open) > 0 {
		return r.list(ctx, r.toList.take())
	}
	if err := r.read(ctx, r.toDigest.take(), r.digests, NoText); err != nil {
		return err
	}
	if err := r.read(ctx, r.toRead.take(), r.contents, MostText); err != nil {
		return err
	}
	return r.read(ctx, r.toBundle.take(), r.bundles, MostBundle)
}

const (
	// smallPath is a size at which a store path has fewer than a thousand entries.
	smallPath = 128 << 10
	// entryBytes is less than any entry takes in a Nix archive.
	entryBytes = 100
	// mostLargeFolders bounds the processes of one exchange, and mostRead its files.
	mostLargeFolders = 100
	mostRead         = 20_000
)

func (r *reader) list(ctx context.Context, paths []string) error {
	tooLarge := map[string]bool{}
	for _, s := range []*side{r.new, r.old} {
		var folders []Folder
		large := 0
		for _, p := range paths {
			size := r.size(p)
			small := size > 0 && size <= smallPath
			switch {
			case r.holder(p) != s:
			case tooLarge[r.nameOf(p)] && size > MostEntries*entryBytes, !small && large == mostLargeFolders:
				delete(r.toList.answered, p) // it is asked for again if it turns out to be needed
			default:
				folder := Folder{Path: p, Small: small}
				if !small {
					folder.Closed = r.documentation(p)
					large++
				}
				folders = append(folders, folder)
			}
		}
		if len(folders) == 0 {
			continue
		}
		listings, err := s.Store.List(ctx, folders)
		if err != nil {
			return err
		}
		for i, listing := range listings {
			if len(listing) == 0 {
				tooLarge[r.nameOf(folders[i].Path)] = true
			}
			r.remember(folders[i], listing)
		}
	}
	return nil
}

func (r *reader) remember(top Folder, listing Listing) {
	children := map[string][]string{}
	for _, e := range listing {
		r.entries[e.Path] = e
		if e.Folder && children[e.Path] == nil {
			children[e.Path] = []string{}
		}
		if e.Path != top.Path {
			dir, name := path.Split(e.Path)
			dir = strings.TrimSuffix(dir, "/")
			children[dir] = append(children[dir], name)
		}
	}
	for _, closed := range top.Closed {
		delete(children, closed)
	}
	for _, names := range children {
		slices.Sort(names)
	}
	maps.Copy(r.children, children)
}

func (r *reader) read(ctx context.Context, paths []string, into map[string]Content, mostText int64) error {
	if r.textBytes >= 2*MostTexts {
		mostText = NoText
	}
	for _, s := range []*side{r.new, r.old} {
		own := slices.DeleteFunc(slices.Clone(paths), func(p string) bool { return r.holder(p) != s })
		if len(own) == 0 {
			continue
		}
		own = own[:min(len(own), mostRead)]
		contents, err := s.Store.Read(ctx, own, mostText)
		if err != nil {
			return err
		}
		for i, c := range contents {
			if !s.closure[r.root(c.Real)] {
				into[own[i]] = Content{}
				continue
			}
			if _, known := into[c.Real]; !known {
				r.textBytes += len(c.Text)
				into[c.Real] = c
			}
			into[own[i]] = into[c.Real]
		}
	}
	return nil
}

// content returns a file. Its Real is empty if it could not be read.
func (r *reader) content(file string) (_ Content, ready bool) {
	if c, known := r.contents[file]; known {
		return c, true
	}
	return Content{}, r.toRead.ask(file)
}

// bundle returns a file that may be too large for [reader.content].
func (r *reader) bundle(file string) (_ Content, ready bool) {
	ready = r.toBundle.ask(file)
	return r.bundles[file], ready
}

// digest returns the SHA-256 of a file without fetching its text; empty if it could not be read.
func (r *reader) digest(file string) (_ string, ready bool) {
	if c, known := r.contents[file]; known {
		return c.digest(), true
	}
	return r.digests[file].Digest, r.toDigest.ask(file)
}

func (c Content) digest() string {
	if c.Whole {
		return fmt.Sprintf("%x", sha256.Sum256([]byte(c.Text)))
	}
	return c.Digest
}

// names returns those in a folder; nil if it has too many entries.
func (r *reader) names(folder string) (_ []string, ready bool) {
	if names, known := r.children[folder]; known {
		return names, true
	}
	return nil, r.toList.ask(folder)
}

// below calls visit for all files and links in a folder that was listed.
func (r *reader) below(folder string, visit func(Entry)) {
	if e, known := r.entries[folder]; known && !e.Folder {
		visit(e)
	}
	for _, name := range r.children[folder] {
		r.below(folder+"/"+name, visit)
	}
}

// node is what a path leads to.
type node struct {
	kind nodeKind
	// path has no link in it that we know of. For an unfollowed link it is the link's text.
	path string
}

type nodeKind int

const (
	missing nodeKind = iota
	regular
	directory
	// unfollowed is a relative link, or one that leaves the closure.
	unfollowed
	// unlisted is something in a store path that was not listed, such as a package.
	unlisted
)

const mostLinks = 16

// locate follows a path as far as the listings tell.
func (r *reader) locate(s *side, file string) node {
	if file == "" {
		return node{}
	}
	for range mostLinks {
		if !s.closure[r.root(file)] {
			break
		}
		n, next := r.descend(file)
		if next == "" {
			return n
		}
		file = next
	}
	return node{unfollowed, file}
}

// descend walks down a path. At a link to an absolute path it returns the path to go on with.
func (r *reader) descend(file string) (_ node, next string) {
	inListed := false
	for end := len(r.root(file)); ; {
		e, known := r.entries[file[:end]]
		last := end == len(file)
		switch {
		case !known && inListed:
			return node{}, ""
		case path.IsAbs(e.Link):
			return node{}, path.Clean(e.Link + file[end:])
		case e.Link != "" && last:
			return node{unfollowed, e.Link}, ""
		case last && !known:
			return node{unlisted, file}, ""
		case last && e.Folder:
			return node{directory, file}, ""
		case last:
			return node{regular, file}, ""
		}
		inListed = r.children[file[:end]] != nil
		name, _, _ := strings.Cut(file[end+1:], "/")
		end += 1 + len(name)
	}
}

// identify asks the store about an unlisted node. One that exceeds a limit stays unlisted.
func (r *reader) identify(n node) (_ node, ready bool) {
	if n.kind != unlisted {
		return n, true
	}
	if _, ready := r.content(n.path); !ready {
		return n, false
	}
	switch c, answered := r.contents[n.path]; {
	case !answered:
		return n, true
	case c.Real == "":
		return node{unfollowed, n.path}, true
	case c.Folder:
		return node{directory, c.Real}, true
	default:
		return node{regular, c.Real}, true
	}
}

// text returns what a path leads to, and its content if it is a file.
func (r *reader) text(s *side, file string) (_ node, _ Content, ready bool) {
	n, ready := r.identify(r.locate(s, file))
	if !ready || n.kind != regular {
		return n, Content{}, ready
	}
	c, ready := r.content(n.path)
	return n, c, ready
}
