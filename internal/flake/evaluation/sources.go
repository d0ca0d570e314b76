package evaluation

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/nix-community/go-nix/pkg/nixbase32"
	"github.com/nix-community/go-nix/pkg/nixhash"
)

// graph describes a flake and its inputs to snapshot.nix.
type graph struct {
	Root       string                `json:"root"`
	Nodes      map[string]*graphNode `json:"nodes"`
	Sources    []Source              `json:"sources"`
	NixVersion string                `json:"nixVersion"`
	// VersionReader is a file of the flake that reads Nix's version, if there is one.
	VersionReader string `json:"versionReader,omitzero"`
}

// graphNode is the flake or one of its inputs.
type graphNode struct {
	// Inputs lead to other nodes, with all `follows` resolved.
	Inputs map[string]string `json:"inputs"`
	Flake  bool              `json:"flake"`
	// Source is an index in [graph.Sources], and Dir the folder of flake.nix in it.
	Source int    `json:"source"`
	Dir    string `json:"dir"`
	// Relative says that it is a folder in the source of another node (Nix 2.26 and later).
	Relative bool `json:"relative"`
	// Info is its sourceInfo, without outPath.
	Info attributes `json:"info"`
	// Suffix and InfoSuffix follow the source's path in outPath and sourceInfo.outPath of such a node.
	Suffix     *string `json:"suffix,omitzero"`
	InfoSuffix string  `json:"infoSuffix,omitzero"`

	// way is the names of the inputs that lead here from the flake.
	way []string
}

// Source is the content of the flake or of an input.
type Source struct {
	// Input names the first input that has it; empty for the flake itself.
	Input   string `json:"-"`
	Path    string `json:"path"`
	Name    string `json:"name"`
	NarHash string `json:"narHash"`
	// Public is how anybody can download it; nil if that takes the deployer's files or credentials.
	Public attributes `json:"public,omitzero"`

	// fetch is how the deployer gets it.
	fetch attributes
}

// attributes are those of a locked flake reference, or of a sourceInfo.
type attributes map[string]any

func (a attributes) text(name string) string {
	text, _ := a[name].(string)
	return text
}

func (a attributes) without(names ...string) attributes {
	rest := maps.Clone(a)
	for _, name := range names {
		delete(rest, name)
	}
	return rest
}

// lockFile is what `nix flake metadata --json` says about a flake and its inputs.
type lockFile struct {
	Locked, Resolved attributes
	Locks            struct {
		Root  string
		Nodes map[string]struct {
			// Inputs are the keys of nodes, or for `follows` lists of names that start at the flake.
			Inputs map[string]json.RawMessage
			Locked attributes
			Flake  *bool
			Parent *[]string
		}
	}
}

// readGraph reads the answer of `nix flake metadata --json`. The flake's own source is the first.
func readGraph(metadata []byte, store string) (*graph, error) {
	var lock lockFile
	if err := json.Unmarshal(metadata, &lock); err != nil {
		return nil, fmt.Errorf("the answer of nix flake metadata: %w", err)
	}
	g := &graph{Root: lock.Locks.Root, Nodes: map[string]*graphNode{}}
	if err := g.add(&lock, store, g.Root, nil); err != nil {
		return nil, err
	}
	// Without a chosen commit Nix reads the working tree, whose files can differ from the commit's, as with git-crypt.
	if lock.Locked.isLocal() && lock.Resolved.text("ref") == "" && lock.Resolved.text("rev") == "" {
		g.Sources[0].fetch = g.Sources[0].fetch.without("ref", "rev")
	}
	return g, nil
}

// add adds a node of the lock file, and then its inputs.
func (g *graph) add(lock *lockFile, store, key string, way []string) error {
	if g.Nodes[key] != nil {
		return nil
	}
	entry := lock.Locks.Nodes[key]
	if key == g.Root {
		entry.Locked = lock.Locked
	}
	node := &graphNode{Inputs: map[string]string{}, Flake: entry.Flake == nil || *entry.Flake, Dir: entry.Locked.text("dir"), way: way}
	g.Nodes[key] = node
	if entry.Parent != nil && entry.Locked.text("narHash") == "" {
		parent := g.Nodes[lock.follow(*entry.Parent, 0)]
		if parent == nil {
			return fmt.Errorf("the lock file has no parent for the input %s", strings.Join(way, "/"))
		}
		node.Relative, node.Source = true, parent.Source
	} else {
		source, err := sourceOf(entry.Locked, store)
		if source.Input = strings.Join(way, "/"); err != nil {
			return fmt.Errorf("%s: %w", source, err)
		}
		node.Info = sourceInfo(entry.Locked)
		node.Source = slices.IndexFunc(g.Sources, func(known Source) bool { return known.Path == source.Path })
		if node.Source < 0 {
			node.Source = len(g.Sources)
			g.Sources = append(g.Sources, source)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(entry.Inputs)) {
		further := append(slices.Clip(way), name)
		node.Inputs[name] = lock.follow(further, 0)
		if node.Inputs[name] == "" {
			return fmt.Errorf("the input %s follows one that doesn't exist", strings.Join(further, "/"))
		}
		if entry.Inputs[name][0] != '"' { // it follows another one
			continue
		}
		if err := g.add(lock, store, node.Inputs[name], further); err != nil {
			return err
		}
	}
	return nil
}

// mostFollows ends a cycle of `follows`.
const mostFollows = 100

// follow returns the key of the node to which names of inputs lead from the flake; empty if there is none.
func (l *lockFile) follow(way []string, depth int) string {
	key := l.Locks.Root
	for _, name := range way {
		input := l.Locks.Nodes[key].Inputs[name]
		var other []string
		switch {
		case json.Unmarshal(input, &key) == nil:
		case json.Unmarshal(input, &other) == nil && depth < mostFollows:
			key = l.follow(other, depth+1)
		default:
			return ""
		}
	}
	return key
}

// String names the source in a message.
func (s Source) String() string {
	if s.Input == "" {
		return "the flake"
	}
	return "the input " + s.Input
}

// sourceOf describes the content of a locked reference.
func sourceOf(locked attributes, store string) (Source, error) {
	s := Source{Name: cmp.Or(locked.text("name"), "source"), NarHash: locked.text("narHash")}
	encoded, isSHA256 := strings.CutPrefix(s.NarHash, "sha256-")
	digest, err := base64.RawStdEncoding.DecodeString(strings.TrimRight(encoded, "="))
	if !isSHA256 || err != nil {
		return s, errors.New("your Nix gives no hash of its content; with Determinate Nix, pass --option lazy-trees false")
	}
	// See "Store Path Specification" in Nix's manual.
	fingerprint := sha256.Sum256(fmt.Appendf(nil, "source:sha256:%x:%s:%s", digest, store, s.Name))
	s.Path = store + "/" + nixbase32.EncodeToString(nixhash.CompressHash(fingerprint[:], 20)) + "-" + s.Name

	s.fetch = locked.without("dir", "__final", "lastModified", "revCount", "dirtyRev", "dirtyShortRev")
	if locked.isLocal() {
		s.fetch = s.fetch.without("narHash") // or old Nix would take its earlier copy unseen
	} else if _, set := locked["shallow"]; !set && locked.text("type") == "git" {
		s.fetch["shallow"] = false // as for a flake's input; fetchTree has the other default
	}
	if locked.isPublic() {
		s.Public = s.fetch
	}
	return s, nil
}

func (a attributes) isLocal() bool {
	return a.text("type") == "path" || strings.HasPrefix(a.text("url"), "file:")
}

// isPublic reports whether a locked reference names a place on the web, and contains nothing that could be a credential.
func (a attributes) isPublic() bool {
	switch a.text("type") {
	case "github", "gitlab", "sourcehut":
		return true
	case "git", "tarball":
		u, err := url.Parse(a.text("url"))
		return err == nil && (u.Scheme == "https" || u.Scheme == "http") && u.User == nil && u.RawQuery == ""
	}
	return false
}

// The attributes of a sourceInfo: those that the locked reference has too, and those that Nix computes.
var (
	copiedInfo  = []string{"narHash", "rev", "revCount", "dirtyRev", "dirtyShortRev", "lastModified"}
	derivedInfo = []string{"outPath", "submodules", "shortRev", "lastModifiedDate"}
)

// sourceInfo is what Nix tells a flake about a locked source; see emitTreeAttrs in its fetchTree.cc.
func sourceInfo(locked attributes) attributes {
	info := attributes{}
	for _, name := range copiedInfo {
		if value, has := locked[name]; has {
			info[name] = value
		}
	}
	if locked.text("type") == "git" {
		info["submodules"] = locked["submodules"] == true
	}
	if rev := locked.text("rev"); len(rev) >= 7 {
		info["shortRev"] = rev[:7]
	}
	if seconds, has := locked["lastModified"].(float64); has {
		info["lastModifiedDate"] = time.Unix(int64(seconds), 0).UTC().Format("20060102150405")
	}
	return info
}
