package flake

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/sourcegraph/conc"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/schema"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
)

// combined is the name of the map's combined system; no node has it.
const combined = ""

// system is what nix/contract.nix answers about one system.
type system struct {
	Toplevel, DrvPath storepath.Path
	System            string
	Problem           *finding
	SSHD              *nodemap.SSHD
	// Copied says that the evaluation itself has put Toplevel in the store, as it does with "${./site}".
	Copied bool
	// Refused is why we can't deploy the node. It may still have a system that we can build.
	Refused string
	// Profile is set if it is one. Toplevel is its package then, which is this Output of the derivation.
	Profile json.RawMessage
	Output  string
	Needs   []nodemap.Need
}

// stored are the paths that the store must have for the answer to be of use.
func (a system) stored() (paths []string) {
	if a.Copied {
		paths = append(paths, a.Toplevel.String())
	}
	for _, need := range append(slices.Clip(a.Needs), nodemap.Need{DrvPath: a.DrvPath}) {
		if path := cmp.Or(need.DrvPath, need.Path); !path.IsZero() {
			paths = append(paths, path.String())
		}
	}
	return paths
}

// systems is one call of [Session.Systems].
type systems struct {
	*Session
	queue queue
	// each is called with each finished node.
	each func(nodemap.Node)
	// places are the indices of the nodes by the names of their systems.
	places map[string]int
	total  int
	// open counts each node's systems without an answer.
	open map[int]int
	// refused are the places of the nodes that another tool's map gives something that we can't deploy.
	refused map[int]bool
	// problems are those of the map that only its systems show, by place.
	problems map[int][]settings.Problem
	// stuck are the systems that took too long, and answered says whether any other has not.
	stuck    []string
	answered bool
	// floating are the places of the systems whose paths only their builds show.
	floating []int
	// withoutSystem are the nodes that wait for [systems.askConfigurations].
	withoutSystem []finding
}

// Systems evaluates the systems of the selected nodes and adds them to the map; those that fail get
// an EvalError. It calls each with every node that has its system, one at a time; each may be nil. The
// error is a [*MapError] when the map is not usable after all; it wraps the context's error if that
// ended first.
func (s *Session) Systems(ctx context.Context, each func(nodemap.Node)) error {
	defer s.dropEarly()
	all := &systems{Session: s, each: each, places: map[string]int{}, open: map[int]int{}, refused: map[int]bool{}, problems: map[int][]settings.Problem{}}
	if err := all.evaluate(ctx); err != nil {
		return err
	}
	s.save(ctx)
	return nil
}

func (s *systems) evaluate(ctx context.Context) error {
	var wanted, apart []string
	for i, n := range s.Map.Nodes {
		for _, name := range s.request.questions(n) {
			s.places[name] = i
			s.open[i]++
			switch {
			case s.isInBoth(name):
				s.open[i]++
				wanted, apart = append(wanted, name), append(apart, name)
			case s.isApart(name):
				apart = append(apart, name)
			case slices.Contains(s.defaulted, name):
				s.withoutSystem = append(s.withoutSystem, finding{Configuration: name})
			default:
				wanted = append(wanted, name)
			}
		}
	}
	s.total = len(s.places)
	places := maps.Clone(s.places)
	if err := s.ask(ctx, wanted); err != nil {
		return err
	}
	for _, name := range apart {
		s.places[name] = places[name] // a profile in both maps is open again
	}
	if err := s.askIn(ctx, s.apartIn, apart); err != nil {
		return err
	}
	if err := s.askConfigurations(ctx); err != nil {
		return err
	}
	if len(s.problems) > 0 {
		bad := &MapError{Ref: s.request.Ref}
		for i := range s.Map.Nodes {
			slices.SortStableFunc(s.problems[i], func(a, b settings.Problem) int { return strings.Compare(a.Path, b.Path) })
			bad.Problems = append(bad.Problems, s.problems[i]...)
		}
		return bad
	}
	if err := s.locate(ctx); err != nil {
		return &MapError{Ref: s.request.Ref, Cause: err}
	}
	return nil
}

// isApart reports whether a system or profile is in the output [Session.apartIn].
func (s *Session) isApart(question string) bool {
	node := nodeOf(question)
	return slices.Contains(s.apart, node) || slices.Contains(s.apart, node+"/"+profileOf(question))
}

// isInBoth reports whether such a profile is in the map too.
func (s *Session) isInBoth(question string) bool {
	return slices.Contains(s.inBoth, nodeOf(question)+"/"+profileOf(question))
}

// ask gets the answers about some systems, from the cache or from Nix.
func (s *systems) ask(ctx context.Context, names []string) error {
	if s.queue.waiting = s.saved(ctx, names); len(s.queue.waiting) > 0 {
		if err := s.run(ctx); err != nil {
			return &MapError{Ref: s.request.Ref, Cause: err}
		}
	}
	return nil
}

// askIn is [systems.ask] in another output of the flake.
func (s *systems) askIn(ctx context.Context, output string, names []string) error {
	if len(names) == 0 {
		return nil
	}
	flake, attribute, _ := strings.Cut(s.request.Ref, "#")
	s.about(flake, output)
	defer s.about(flake, attribute)
	return s.ask(ctx, names)
}

// event is news from a process: the answer about one system, or its end.
type event struct {
	name   string
	answer json.RawMessage
	end    *end
}

// run evaluates the systems that are waiting, in several processes.
func (s *systems) run(ctx context.Context) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	limits := s.limits(ctx)
	if s.early != nil { // later processes take the place of its own
		limits = s.early.limits
	}
	s.queue.most = limits.processes
	var guesses []string
	if len(s.queue.waiting) <= limits.processes {
		guesses = slices.Clone(s.queue.waiting)
	}
	events := make(chan event)
	var processes conc.WaitGroup
	defer processes.Wait()
	var broken error
	var shares [][]string // of the running processes
	watch := func(share share, nix *nixRun) {
		s.evaluations++
		shares = append(shares, share.names)
		share.largeHeap = nix.largeHeap
		processes.Go(func() { s.follow(ctx, nix, share, events) })
	}
	for _, early := range s.takeEarly(s.queue.waiting) {
		share := s.queue.adopt(early.systems...)
		share.withOthers = len(early.nodes) > len(early.systems)
		watch(share, early.nixRun)
	}
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		for broken == nil {
			share := s.queue.next()
			if len(share.names) == 0 {
				break
			}
			watch(share, s.startNix(ctx, limits, len(share.names), func(mark string) string { return s.request.systemsExpression(mark, share.names) }))
		}
		if s.queue.running == 0 {
			s.rememberGuess(guesses)
			return broken
		}
		var e event
		select {
		case e = <-events:
		case <-tick.C:
			s.showProgress(shares)
			continue
		}
		if e.end != nil {
			shares = slices.DeleteFunc(shares, func(names []string) bool { return slices.Equal(names, e.end.share.names) })
		}
		var err error
		if e.end == nil {
			s.answered = true
			err = s.answer(e.name, e.answer)
		} else if err = s.ended(*e.end); err == nil && broken == nil {
			// Only at its end has a process read the flake: newer Nix reads each file in the tree when it needs it.
			err = s.sameFlake(ctx)
		}
		if err != nil && broken == nil {
			broken = err
			cancel()
		}
	}
}

// sameFlake makes sure that all processes read the same flake. We don't go on with another one, which
// may be half of an edit.
func (s *Session) sameFlake(ctx context.Context) error {
	if s.answers == nil {
		return nil
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	err := s.answers.Unchanged(ctx)
	if errors.Is(err, evaluation.ErrChanged) {
		return fmt.Errorf("%w, so its systems could come from different versions; run the command again", err)
	}
	if err != nil {
		return fmt.Errorf("finding out whether the flake changed while it was evaluated: %w", err)
	}
	return nil
}

// answer takes Nix's answer about a system. It is null if the system throws.
func (s *systems) answer(name string, text json.RawMessage) error {
	var answer *system
	if err := json.Unmarshal(text, &answer); err != nil {
		return fmt.Errorf("the answer of nix eval about the system of %s: %w", name, err)
	}
	if answer == nil {
		s.queue.alone = append(s.queue.alone, name)
		return nil
	}
	i := s.places[name]
	node := &s.Map.Nodes[i]
	if answer.Refused != "" {
		node.Unhonoured = append(node.Unhonoured, nodemap.Unhonoured{Reason: answer.Refused, OnlyDeploy: profileOf(name) == "" || !s.request.SettingsOnly})
	}
	switch {
	case answer.Problem != nil && answer.Problem.Configuration != "" && node.Theirs == nil && !s.request.byConfiguration:
		s.withoutSystem = append(s.withoutSystem, *answer.Problem)
		return nil
	case answer.Problem != nil:
		s.wrong(i, answer.Problem.of(s.request.Ref))
	case answer.Refused != "" && answer.DrvPath.IsZero():
		s.refused[i] = true
	case answer.Profile != nil:
		problems, err := s.addProfile(node, profileOf(name), *answer)
		if err != nil {
			return fmt.Errorf("the answer of nix eval about the profile %s: %w", name, err)
		}
		s.wrong(i, problems...)
	case !answer.Toplevel.IsZero() || !answer.DrvPath.IsZero():
		node.Toplevel, node.DrvPath, node.System = answer.Toplevel, answer.DrvPath, answer.System
		node.SSHD = answer.SSHD
	case name == combined:
		s.wrong(i, noCombined(s.request.Ref))
	case len(node.Profiles) > 0: // its toplevel is null
		*node = node.WithoutNixOS()
	default:
		s.wrong(i, problem{schema.Location([]string{"nodes", name, "toplevel"}), "it is null, so there is nothing to deploy for this selection"}.of(s.request.Ref))
	}
	s.progress(name)
	return nil
}

// wrong notes problems of the node at a place.
func (s *systems) wrong(i int, problems ...settings.Problem) {
	if len(problems) > 0 {
		s.problems[i] = append(s.problems[i], problems...)
	}
}

// finish takes a node that has all of its answers.
func (s *systems) finish(i int) {
	switch node := &s.Map.Nodes[i]; {
	case node.EvalError != "" || s.refused[i] || s.problems[i] != nil:
	case node.Clash() != "":
		s.wrong(i, problem{schema.Location([]string{"nodes", node.Name, "profiles"}), node.Clash()}.of(s.request.Ref))
	case len(unlocated(node)) > 0:
		s.floating = append(s.floating, i)
	case s.each != nil:
		s.each(*node)
	}
}

// progress counts a system that has its answer.
func (s *systems) progress(name string) {
	i := s.places[name]
	delete(s.places, name)
	if s.open[i]--; s.open[i] == 0 {
		s.finish(i)
	}
}

// showProgress names the system that each process is at: the first of its share that has no answer.
func (s *systems) showProgress(shares [][]string) {
	isOpen := func(name string) bool {
		_, open := s.places[name]
		return open && !slices.Contains(s.queue.alone, name)
	}
	var current []string
	for _, names := range shares {
		if i := slices.IndexFunc(names, isOpen); i >= 0 {
			current = append(current, cmp.Or(names[i], "the combined system"))
		}
	}
	if s.Progress != nil && len(current) > 0 {
		s.Progress(s.total-len(s.places), s.total, current)
	}
}

// ended takes the end of a process. The error says nothing about its systems.
func (s *systems) ended(e end) error {
	if s.answers != nil {
		s.answers.AddSystems(s.request.systemsExpression("", nil), e.good, e.stderr)
	}
	if e.broken != nil {
		s.queue.running--
		return e.broken
	}
	if e.how == killed {
		s.ranOutOfMemory()
	}
	if s.queue.ended(e.how, e.share, e.left) {
		name := e.left[0]
		if profile := profileOf(name); profile != "" {
			e.words += "\nin the profile " + profile
		}
		node := &s.Map.Nodes[s.places[name]]
		node.EvalError = cmp.Or(node.EvalError, e.words)
		s.progress(name)
	}
	if e.how == stuck {
		s.stuck = append(s.stuck, e.left[0])
		if !s.answered && len(s.stuck) >= maxStuck && len(s.queue.waiting) > 0 {
			return fmt.Errorf("no system has finished evaluating, and those of %s took longer than %v each (--eval-timeout)", strings.Join(s.stuck, ", "), s.limit())
		}
	}
	return nil
}

// maxStuck is after how many systems that took too long, and none that didn't, we take the cause for one that all share.
const maxStuck = 3

// saved takes the saved answers about systems, and returns the names of the others.
func (s *systems) saved(ctx context.Context, wanted []string) []string {
	if s.answers == nil || len(wanted) == 0 {
		return wanted
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	parts, err := s.answers.SavedSystems(s.request.systemsExpression("", nil))
	if err != nil {
		s.warn("a saved evaluation is not used: %v", err)
	}
	found := map[string]system{}
	var derivations []string
	for _, part := range parts {
		for name, text := range part.Systems {
			var answer system
			if _, ok := s.places[name]; !ok || json.Unmarshal(text, &answer) != nil {
				continue
			}
			found[name] = answer
			derivations = append(derivations, answer.stored()...)
		}
	}
	missing, err := s.answers.Missing(ctx, derivations)
	if err != nil {
		return wanted
	}
	for _, part := range parts {
		used := false
		for name, text := range part.Systems {
			if answer, ok := found[name]; ok && !slices.ContainsFunc(answer.stored(), func(path string) bool { return slices.Contains(missing, path) }) {
				used = s.answer(name, text) == nil || used
			}
		}
		if used {
			_, _ = io.WriteString(s.request.stderr(), part.Stderr)
		}
	}
	return slices.DeleteFunc(wanted, func(name string) bool {
		_, left := s.places[name]
		return !left || slices.ContainsFunc(s.withoutSystem, func(f finding) bool { return f.Configuration == name })
	})
}
