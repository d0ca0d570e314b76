package evaluation

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// source is what Nix says of a flake's source: `nix flake metadata --json`.
type source struct {
	// document is the whole answer. With our hash of local files it identifies the content of the flake
	// and of all its inputs. It has the other things that an evaluation can see of them, such as revisions.
	document []byte
	// trees are the local files and folders that the flake and its inputs are read
	// from, outside the store, where they can change.
	trees []string
	// repositories are the trees whose files Git tracks.
	repositories []string
	// unhashed are the other trees for which Nix names no hash, as Determinate Nix doesn't.
	unhashed []string
	// committed are the local repositories of inputs that have a revision. Newer versions of
	// Nix (seen with 2.34) still read such an input from its tree if it was not locked before.
	committed []string
	// flakes are where the flake.nix that Nix reads may be: in the copy of the source in the store,
	// and in a local source that is read as it is.
	flakes []string
	// store is the directory of the store.
	store string
	// canMove says that the reference is not locked, so another command can update Nix's cache of it.
	canMove bool
}

// lockedRef is a flake reference that Nix has locked.
type lockedRef struct {
	Type, URL, Path, Dir, Ref, Rev, NarHash string
}

// readSource reads Nix's answer. The error names a source of which nothing would show that it has
// changed.
func readSource(answer []byte, store string) (source, error) {
	var doc struct {
		// Path is the copy of the source in the store. Newer Nix doesn't make it, and may not name it.
		Path             string
		Locked, Resolved lockedRef
		Locks            struct {
			Root  string
			Nodes map[string]struct {
				Locked lockedRef
				// Parent is given for a path within another input's source (Nix 2.26 and later).
				Parent json.RawMessage
			}
		}
	}
	var given refs
	if err := errors.Join(json.Unmarshal(answer, &doc), json.Unmarshal(answer, &given)); err != nil {
		return source{}, fmt.Errorf("the answer of nix flake metadata: %w", err)
	}
	if !doc.Locked.recognisable() {
		return source{}, errors.New("no content hash of the flake in the answer of Nix")
	}
	if _, ok := doc.Locks.Nodes[doc.Locks.Root]; !ok {
		return source{}, errors.New("no locked inputs of the flake in the answer of Nix")
	}
	s := source{document: answer, store: store, canMove: given.canMove()}
	if filepath.IsAbs(doc.Path) {
		s.flakes = append(s.flakes, filepath.Join(doc.Path, doc.Locked.Dir, "flake.nix"))
	}
	place, local := doc.Locked.local()
	switch {
	case !local:
	case doc.Locked.Type != "git" && doc.Locked.Type != "path":
		return source{}, fmt.Errorf("the flake is a local source of the type %s", doc.Locked.Type)
	default:
		s.add(place, doc.Locked)
		// Newer Nix reads a clean tree, too, unless the reference chooses a commit.
		if doc.Resolved.Ref == "" && doc.Resolved.Rev == "" {
			s.flakes = append(s.flakes, filepath.Join(place, doc.Locked.Dir, "flake.nix"))
		}
	}
	for _, name := range slices.Sorted(maps.Keys(doc.Locks.Nodes)) {
		input := doc.Locks.Nodes[name]
		if name == doc.Locks.Root || input.Locked.isRelative() && input.Parent != nil {
			continue
		}
		if !input.Locked.recognisable() {
			return source{}, fmt.Errorf("no content hash of the input %s in the answer of Nix", name)
		}
		switch place, local := input.Locked.local(); {
		case !local:
		case input.Locked.Rev != "" && input.Locked.Type != "path":
			s.committed = append(s.committed, place)
		default:
			s.add(place, input.Locked)
		}
	}
	return s, nil
}

// addCommitted adds the trees of inputs that have a revision, if they exist: the input may have
// been fetched on another machine, or be a repository without a tree.
func (s *source) addCommitted() {
	for _, place := range s.committed {
		if _, err := os.Stat(filepath.Join(place, ".git")); err == nil {
			s.add(place, lockedRef{Type: "git"})
		}
	}
}

// recognisable reports whether a change of the source shows: in Nix's hash, in its revision, or in the files here.
func (r lockedRef) recognisable() bool {
	_, local := r.local()
	return r.NarHash != "" || r.Rev != "" || local && (r.Type == "git" || r.Type == "path")
}

func (r lockedRef) isRelative() bool { return r.Type == "path" && !filepath.IsAbs(r.Path) }

// local returns the place of a source on this machine.
func (r lockedRef) local() (string, bool) {
	place := r.Path
	if r.Type != "path" {
		u, err := url.Parse(r.URL)
		if err != nil || u.Scheme != "file" {
			return "", false
		}
		place = u.Path
	}
	return place, filepath.IsAbs(place)
}

// add adds a local source, unless it lies in the store, where nothing changes.
func (s *source) add(place string, r lockedRef) {
	if strings.HasPrefix(place, s.store+"/") || slices.Contains(s.trees, place) {
		return
	}
	s.trees = append(s.trees, place)
	if r.Type == "git" {
		s.repositories = append(s.repositories, place)
	} else if r.NarHash == "" {
		s.unhashed = append(s.unhashed, place)
	}
}
