package flake

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// Remote evaluates the systems of some nodes on other machines. Several goroutines may use it, each with its own [Machine].
type Remote struct {
	// Screen, if not nil, may refuse to let the flake's source or an input leave this machine. The store has the source.
	Screen func(evaluation.Source) error

	session *Session
	// request is the session's, which changes its own while it evaluates.
	request Request
	names   []string
	scratch string

	packing sync.Mutex
	packed  *packed
	unfit   error

	// mu guards the session's answers, and the rest.
	mu sync.Mutex
	// kept are the answers of earlier runs and of this one, by [Remote.keyOf].
	kept map[string]keptNode
	// shown has the machines of which the operator has seen a message of Nix, by its text.
	shown map[string][]string
	// withheld is the first error of Screen, and recipients are the machines to which this run has sent the flake.
	withheld   error
	recipients []string
}

// packed is what a machine needs to evaluate the flake.
type packed struct {
	*evaluation.Snapshot
	// library has our expressions, and graph the snapshot's. As files they travel once, and not with each command.
	library, graph storeFile
}

// storeFile is a Nix file in the store, and the expression that imports it in a pure evaluation.
type storeFile struct{ path, load string }

// keptNode is what a machine has answered about all systems of a node.
type keptNode struct {
	Toplevel, DrvPath storepath.Path
	System            string
	Profiles          []nodemap.Profile
	NoSystem, NoNixOS bool
	// Warnings are what Nix printed meanwhile.
	Warnings string
}

// Remote takes some nodes away from [Session.Systems], so that other machines evaluate them. scratch is a private folder.
// The error says why another machine might get other systems than this one. The session must stay open.
func (s *Session) Remote(ctx context.Context, names []string, scratch string) (*Remote, error) {
	switch {
	case s.request.hive:
		return nil, errors.New("a hive.nix can depend on this machine's channels, files and environment; make it a flake's output")
	case s.answers == nil:
		return nil, fmt.Errorf("it isn't known what the flake consists of: %s", s.Map.Evaluation.Uncached)
	}
	s.dropEarly()
	r := &Remote{session: s, request: s.request, names: names, scratch: scratch, kept: map[string]keptNode{}, shown: map[string][]string{}}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	if err := s.answers.Portable(ctx, r.question()); err != nil {
		return nil, err
	}
	for i, n := range s.Map.Nodes {
		if r.Has(n.Name) {
			s.Map.Nodes[i].Selected = false
		}
	}
	parts, err := s.answers.SavedSystems(r.cacheKey())
	if err != nil {
		s.warn("a saved evaluation is not used: %v", err)
	}
	for _, part := range parts {
		for key, text := range part.Systems {
			var kept keptNode
			if json.Unmarshal(text, &kept) == nil {
				r.kept[key] = kept
			}
		}
	}
	return r, nil
}

// Has reports whether another machine evaluates a node. A nil Remote has none.
func (r *Remote) Has(node string) bool { return r != nil && slices.Contains(r.names, node) }

func (r *Remote) question() evaluation.Question {
	return evaluation.Question{Flags: r.request.flags(), Args: r.request.Args, Options: r.request.options()}
}

// cacheKey keeps the answers of other machines apart from this machine's own, which a local run trusts.
func (r *Remote) cacheKey() string {
	return "on other machines\n" + evaluation.SnapshotFunction + r.request.systemsExpression("", nil)
}

// keyOf names a machine's answer about a node. It counts for no other machine, and for no other node.
func (r *Remote) keyOf(m *Machine, n nodemap.Node) string {
	return strings.Join(append([]string{m.Name, m.ID, n.Name}, r.request.questions(n)...), "\n")
}

// Kept returns a node with the systems that a machine has evaluated from the same flake before, if it has.
func (r *Remote) Kept(m *Machine, n nodemap.Node) (nodemap.Node, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	kept, found := r.kept[r.keyOf(m, n)]
	if found {
		n.Toplevel, n.DrvPath, n.System = kept.Toplevel, kept.DrvPath, kept.System
		n.Profiles, n.NoSystem, n.NoNixOS = slices.Clone(kept.Profiles), kept.NoSystem, kept.NoNixOS
	}
	return n, found
}

// repeatWarnings shows what Nix printed when it evaluated a node whose answer is reused.
func (r *Remote) repeatWarnings(m *Machine, n nodemap.Node) {
	r.mu.Lock()
	warnings := r.kept[r.keyOf(m, n)].Warnings
	r.mu.Unlock()
	for line := range strings.Lines(warnings) {
		r.show(m, line)
	}
}

// mostRepeats is for how many machines we show the same message: enough to see that it isn't one machine's alone.
const mostRepeats = 3

// show passes on a message of Nix, unless this machine or several others have printed it before.
func (r *Remote) show(m *Machine, line string) {
	r.mu.Lock()
	again := len(r.shown[line]) == mostRepeats || slices.Contains(r.shown[line], m.Name)
	if !again {
		r.shown[line] = append(r.shown[line], m.Name)
	}
	r.mu.Unlock()
	if !again {
		m.Say(strings.TrimRight(line, "\r\n"))
	}
}

// keep notes a machine's answer, for [Remote.Kept] and [Remote.Save].
func (r *Remote) keep(key string, n nodemap.Node, warnings string) {
	kept := keptNode{n.Toplevel, n.DrvPath, n.System, n.Profiles, n.NoSystem, n.NoNixOS, evaluation.WithoutProgress([]byte(warnings))}
	text, err := json.Marshal(kept)
	if err != nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.kept[key] = kept
	r.session.answers.AddSystems(r.cacheKey(), map[string]json.RawMessage{key: text}, nil)
}

// Save saves the answers so far for later runs, unless the flake has changed. It returns what the operator should
// know if that fails.
func (r *Remote) Save(ctx context.Context) (warnings []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	how := &r.session.Map.Evaluation
	known := slices.Clone(how.Warnings)
	r.session.save(ctx)
	return slices.DeleteFunc(slices.Clone(how.Warnings), func(warning string) bool { return slices.Contains(known, warning) })
}

// screen calls [Remote.Screen], and remembers its refusal.
func (r *Remote) screen(source evaluation.Source) error {
	if r.Screen == nil {
		return nil
	}
	err := r.Screen(source)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.withheld = cmp.Or(r.withheld, err)
	return err
}

// Withheld returns the error with which [Remote.Screen] has kept a source on this machine; nil if it never has.
func (r *Remote) Withheld() error {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.withheld
}

// Recipients names the machines to which this run has sent the flake. A nil Remote has none.
func (r *Remote) Recipients() []string {
	if r == nil {
		return nil
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Compact(slices.Sorted(slices.Values(r.recipients)))
}

// Check says why the flake can't be sent to other machines; nil if it can. It contacts none.
func (r *Remote) Check(ctx context.Context) error {
	_, err := r.pack(ctx)
	return err
}

// pack puts the flake and our expressions into this machine's store, when the first system has to be evaluated.
func (r *Remote) pack(ctx context.Context) (*packed, error) {
	r.packing.Lock()
	defer r.packing.Unlock()
	if r.packed == nil && r.unfit == nil {
		limited, cancel := r.session.limited(ctx)
		defer cancel()
		packed, err := r.packNow(limited)
		if ctx.Err() != nil { // only this caller has given up
			return nil, context.Cause(ctx)
		}
		r.packed, r.unfit = packed, err
	}
	return r.packed, r.unfit
}

func (r *Remote) packNow(ctx context.Context) (*packed, error) {
	snapshot, err := r.session.answers.Snapshot(ctx, r.question(), r.session.Config, r.scratch)
	if errors.Is(err, evaluation.ErrChanged) {
		return nil, fmt.Errorf("%w; run the command again", err)
	}
	if err != nil {
		return nil, fmt.Errorf("the flake can't be evaluated on another machine, so pass --remote-eval=false: %w", err)
	}
	if err := r.screen(snapshot.Sources[0]); err != nil {
		return nil, err
	}
	p := &packed{Snapshot: snapshot}
	library := fmt.Sprintf("{ front = %s;\nflake = (%s); }", front(), evaluation.SnapshotFunction)
	if p.library, err = r.addFile(ctx, "deploy-ssh-reader.nix", library); err != nil {
		return nil, err
	}
	if p.graph, err = r.addFile(ctx, "deploy-ssh-flake.nix", "builtins.fromJSON "+nixString(snapshot.Graph)); err != nil {
		return nil, err
	}
	return p, nil
}

// addFile puts a Nix expression into this machine's store.
func (r *Remote) addFile(ctx context.Context, name, text string) (storeFile, error) {
	file := filepath.Join(r.scratch, name)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		return storeFile{}, err
	}
	result, err := r.session.Runner.Run(ctx, child.Command{Name: "nix-store", Args: []string{"--add-fixed", "sha256", file}, Subject: "nix-store --add-fixed"})
	if err != nil {
		return storeFile{}, err
	}
	path := strings.TrimSpace(string(result.Stdout))
	load := fmt.Sprintf(`import (builtins.path { path = %s; name = "%s"; recursive = false; sha256 = "%x"; })`, nixString(path), name, sha256.Sum256([]byte(text)))
	return storeFile{path, load}, nil
}

// expression traces one system of the flake behind the mark. present are the indices of the sources that the machine has.
func (p *packed) expression(r Request, mark, name string, present []int, download bool) string {
	_, attribute, _ := strings.Cut(r.Ref, "#")
	attributes := strings.Join(lists.Map(attributePaths(attribute, p.Platform), nixList), "")
	return fmt.Sprintf("let packed = %s; in (%s) (packed.flake (%s) { present = %v; download = %t; mark = %s; attributes = [ %s ]; })",
		p.library.load, strings.Replace(r.systemsExpression(mark, []string{name}), front(), "packed.front", 1),
		p.graph.load, present, download, nixString(mark), attributes)
}

// attributePaths are the places where `nix eval FLAKE#ATTRIBUTE` looks on a platform, in its order.
func attributePaths(attribute, platform string) [][]string {
	attribute, exact := strings.CutPrefix(attribute, ".")
	path := []string{""}
	for i, part := range strings.Split(attribute, `"`) {
		names := []string{part}
		if i%2 == 0 { // outside of quotes
			names = strings.Split(part, ".")
		}
		path[len(path)-1] += names[0]
		path = append(path, names[1:]...)
	}
	if exact {
		return [][]string{path}
	}
	return [][]string{append([]string{"packages", platform}, path...), append([]string{"legacyPackages", platform}, path...), path}
}
