package flake

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/flake/evaluation"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/layer"
	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/diagnosis"
)

// Evaluator evaluates node maps.
type Evaluator struct {
	Runner child.Runner
	// Dir is the working directory of Runner.
	Dir string
	// Exact, if not empty, is what Nix gets in place of the flake that a reference names.
	Exact string
	// Resolved has the flakes that the command has looked up so far. With nil, Nix gets each reference as it is.
	Resolved Resolutions
	// Hive says that the reference is the path of a hive, whatever its name.
	Hive bool
	// Limit bounds the evaluation of the map, and that of each system; 0 means [EvaluationLimit].
	Limit time.Duration
	// Cache saves the answers of Nix, and knows whether the flake changes meanwhile; nil for neither.
	Cache *evaluation.Cache
	// Processes is how many runs of Nix may evaluate systems at once; 0 means as many as this machine
	// has processors and free memory for.
	Processes int
	// OwnHeap says that the operator has set [HeapVariable].
	OwnHeap bool
	// MapBuilders lets the evaluation use the remote builders that a hive names. It is off for an untrusted flake.
	MapBuilders bool
}

// ForNix is a reference as Nix gets it.
func (e Evaluator) ForNix(ref string) string {
	flake, _, _ := strings.Cut(ref, "#")
	return cmp.Or(e.Exact, flake) + ref[len(flake):]
}

// Session is a node map that is evaluated without its systems, which [Session.Systems] adds.
type Session struct {
	Evaluator
	// Map has the settings of all nodes, and says which ones are selected.
	Map nodemap.Map
	// Revision is that of the flake; zero without [Evaluator.Cache].
	Revision evaluation.Revision
	// GitRef is [evaluation.Resolution.GitRef] of a remote flake.
	GitRef string
	// Config has those settings of the flake's nixConfig that the operator has accepted.
	Config [][2]string
	// Progress is called each second while Nix evaluates systems, with those that it is at; nil means that nobody asks.
	Progress func(done, total int, current []string)
	// Builder builds the systems whose paths only their builds show; nil means that nothing may be built.
	Builder *Builder

	request Request
	// firstRequest is the request before the map was read.
	firstRequest Request
	// early is the evaluation that began before the map was complete; nil if none did, or once it has been taken.
	early *headStart
	// mayStartEarly says that one may still begin.
	mayStartEarly bool
	// hasAsked is set once Nix has been asked for a system.
	hasAsked bool
	// answers is nil if it isn't known what they depend on.
	answers *evaluation.Answers
	// apart are the nodes and NODE/PROFILEs that are in the flake's output apartIn, and not in the map's: Macs beside NixOS
	// configurations, or those that `nodes` adds to another tool's.
	apart   []string
	apartIn string
	// inBoth is [layer.Fleet.InBoth].
	inBoth []string
	// defaulted are the nodes whose systems are the flake's NixOS configurations of the same name.
	defaulted []string
	// layer is the output `nodes` if it applies to another tool's map, and namesTheirs says that the command has named that map.
	layer       *document
	namesTheirs bool
	// choice has only a name unless the reference means the flake's fleet.
	choice layer.Choice
	// known has what [Session.remember] was given.
	known map[string]json.RawMessage
	// evaluations counts the runs of nix eval.
	evaluations int
	// short is set once the memory has run out.
	short bool
}

// Evaluate returns the node map with the systems of the selected nodes.
// Nothing is built, and systems of other nodes are not evaluated.
// The errors are those of [Evaluator.Open] and [Session.Systems].
func (e Evaluator) Evaluate(ctx context.Context, r Request) (nodemap.Map, error) {
	s, err := e.Open(ctx, r)
	if err != nil {
		return nodemap.Map{}, err
	}
	defer s.Close()
	if err := s.Systems(ctx, nil); err != nil {
		return nodemap.Map{}, err
	}
	return s.Map, nil
}

// Open evaluates the node map without its systems, which is fast and finds all mistakes in the map
// and the selection. The error is a [*MapError] when there is no usable map; it wraps the context's
// error if that ended first. The caller must close the session.
func (e Evaluator) Open(ctx context.Context, r Request) (*Session, error) {
	if r.Ref == "" || strings.HasPrefix(r.Ref, "-") {
		return nil, &MapError{Ref: r.Ref, Cause: fmt.Errorf("%q is not a flake reference; expected one such as .#nodes", r.Ref)}
	}
	s := &Session{Evaluator: e, request: r, known: map[string]json.RawMessage{}}
	s.request.hive = e.Hive || nodemap.IsHive(r.Ref)
	if !s.request.hive {
		s.request.Ref = nodemap.WithAttribute(r.Ref)
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	if err := s.resolve(ctx, r.Ref); err != nil {
		return nil, err
	}
	s.openCache(ctx)
	s.firstRequest, s.mayStartEarly = s.request, r.allowsHeadStart()
	s.startGuess(ctx)
	doc, err := s.findMap(ctx, r.Ref)
	s.mayStartEarly = false
	r = s.request // with the attribute that was taken
	if err != nil {
		s.Close()
		s.explainPaths(ctx, err)
		s.explainSelection(ctx, err)
		s.explainNoMap(ctx, err)
		s.explainOwner(ctx, err)
		return nil, s.explain(ctx, err)
	}
	s.Map.Ref, s.Map.Ordered, s.Map.Defaults, s.Map.Elevate = r.Ref, doc.Ordered, doc.Defaults.SSH, doc.Defaults.Elevate
	s.Map.Steps, s.Map.Nodes, s.Map.Combined = doc.Defaults.Steps, doc.Nodes, r.Combined
	s.Map.Recipients, s.Map.Deploy, s.Map.Rollout = doc.Recipients, doc.Defaults.Deploy, doc.Rollout
	s.defaulted, s.inBoth = doc.defaulted, doc.inBoth
	if doc.Theirs.Tool != "" {
		s.Map.ToolRef = r.Ref
	}
	if s.layer != nil {
		s.Map.Additions, s.apart, s.apartIn = s.layer.ref, doc.apart, nodemap.Attribute
		if len(s.layer.Outline.Entries) > 0 && !s.namesTheirs {
			s.Map.Ref = s.layer.ref
		}
	}
	if doc.grows && s.Map.Rollout.Selection == "" {
		s.Map.Rollout.Selection, s.Map.Grows = "explicit", true
	}
	s.useMachinesFile(doc.Theirs.Shared.MachinesFile)
	s.compareWithClan(ctx, doc)
	for i := range s.Map.Nodes {
		s.Map.Nodes[i].MapName = s.choice.Name
	}
	err = doc.Theirs.Translate(&s.Map, r.Operator)
	if err == nil {
		err = s.readConfig(ctx)
	}
	if err != nil {
		s.Close()
		return nil, &MapError{Ref: r.Ref, Cause: err}
	}
	if s.early != nil {
		s.early.expiry.Reset(headStartLimit)
	}
	return s, nil
}

// limit is how long one question to Nix may take.
func (e Evaluator) limit() time.Duration { return cmp.Or(e.Limit, EvaluationLimit) }

func (e Evaluator) limited(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, e.limit(), fmt.Errorf("evaluation took longer than %v", e.limit()))
}

// openCache opens the cache, if there is one to use.
func (s *Session) openCache(ctx context.Context) {
	if s.Cache == nil {
		return
	}
	r := s.request
	if r.hive {
		s.Map.Evaluation.Uncached = "the evaluation of a hive.nix isn't pure"
		return
	}
	if r.inFile() {
		s.Map.Evaluation.Uncached = "the reference is not a flake's"
		return
	}
	q := evaluation.Question{Ref: s.ForNix(r.Ref), Flags: r.flags(), Args: r.Args, Options: r.options(), Stderr: r.stderr(), Revision: &s.Revision}
	var err error
	if s.answers, err = s.Cache.Open(ctx, s.Runner, q); err != nil {
		s.Map.Evaluation.Uncached = firstLine(err)
		s.warn("the evaluation won't be cached, and edits made while it runs won't be detected: %s", firstLine(err))
	} else if err := s.answers.Off(); err != nil {
		s.uncached(err)
	}
}

// uncached notes why nothing is reused or saved. It warns unless the operator's own choice or edit is the reason.
func (s *Session) uncached(err error) {
	s.Map.Evaluation.Uncached = firstLine(err)
	if !errors.As(err, new(evaluation.ChoiceError)) && !errors.Is(err, evaluation.ErrChanged) {
		s.warn("the evaluation cache is not used: %s", firstLine(err))
	}
}

// Close ends an evaluation that has begun early, and closes the cache.
func (s *Session) Close() {
	s.dropEarly()
	if s.answers != nil {
		_ = s.answers.Close()
		s.answers = nil
	}
}

func (s *Session) warn(format string, args ...any) {
	how := &s.Map.Evaluation
	how.Warnings = append(how.Warnings, fmt.Sprintf(format, args...))
}

// save saves this session's answers for later runs.
func (s *Session) save(ctx context.Context) {
	s.Map.Evaluation.Cached = s.evaluations == 0
	if s.answers == nil {
		return
	}
	ctx, cancel := s.limited(ctx)
	defer cancel()
	if err := s.answers.Save(ctx); err != nil {
		s.uncached(err)
	}
}

// readAnswer returns the map that a request's expression yields, from the cache or from Nix. No node is selected yet.
func (s *Session) readAnswer(ctx context.Context, r Request) (document, error) {
	_, attribute, _ := strings.Cut(r.Ref, "#")
	answers := s.answers.Of(attribute)
	// An answer with the settings of all nodes serves every selection.
	question, whole := r.mapExpression(), Request{Ref: r.Ref, impliedNodes: r.impliedNodes}.mapExpression()
	if answers != nil {
		answer, err := answers.Saved(whole)
		if err == nil && answer == nil && question != whole {
			answer, err = answers.Saved(question)
		}
		if err == nil && answer != nil {
			var doc document
			if doc, err = decode(r.Ref, answer.Stdout); err == nil && s.has(ctx, doc) {
				_, _ = io.WriteString(r.stderr(), answer.Stderr)
				return doc, nil
			}
		}
		if err != nil {
			s.warn("a saved evaluation is not used: %v", err)
		}
	}
	absent, missing := "is "+attribute+" absent?", &child.Error{}
	if s.recall(absent, &missing.Stderr) {
		return document{}, &MapError{Ref: r.Ref, Cause: missing}
	}
	s.evaluations++
	reader := Session{Evaluator: s.Evaluator, request: r}
	reader.request.atOnce = s.early == nil && !s.mayStartEarly
	result, err := reader.eval(ctx, child.Command{}, "--json", "--apply", reader.request.mapExpression())
	if lacks(err, attribute) && errors.As(err, &missing) {
		s.remember(absent, missing.Stderr)
	}
	if err == nil && !r.NamesOnly {
		result, err = s.withUnread(ctx, result)
	}
	if err != nil {
		return document{}, &MapError{Ref: r.Ref, Cause: err}
	}
	doc, err := decode(r.Ref, result.Stdout)
	if err != nil {
		return document{}, err
	}
	if err := locateNeeds(doc.needs()...); err != nil {
		return document{}, &MapError{Ref: r.Ref, Cause: fmt.Errorf("what steps refer to: %w", err)}
	}
	if answers != nil && len(unread(result.Stdout)) == 0 {
		if doc.Theirs.Tool == "" {
			question = whole
		}
		answers.Add(question, result)
	}
	return doc, nil
}

// eval runs nix eval once on the map. The command says what else is special about this run. It may be
// called several times at once.
func (s *Session) eval(ctx context.Context, c child.Command, args ...string) (child.Result, error) {
	r := s.request
	c.Name, c.Subject, c.Stderr = "nix", "nix eval", r.stderr()
	c.Args = s.evalArgs(args...)
	result, err := s.Runner.Run(ctx, c)
	if failed, ok := errors.AsType[*child.Error](err); ok {
		if !r.ShowTrace {
			failed.Stderr = withoutOwnFrames(failed.Stderr)
		}
		if failed.Cause == nil && r.Stderr != nil {
			// The operator has seen what Nix printed before its error.
			failed.Stderr = diagnosis.WithDownBuilders(fromError(failed.Stderr), failed.Stderr)
		}
		failed.Stderr = s.withHidden(ctx, failed.Stderr)
	}
	return result, err
}

// evalArgs completes the arguments of a nix eval on the map.
func (s *Session) evalArgs(args ...string) []string {
	r := s.request
	if r.hive {
		args = append(args, "--file")
	}
	// Nix's own cache doesn't help here, and makes processes wait for one another.
	return slices.Concat([]string{"eval", "--no-eval-cache"}, evaluation.Features, r.flags(), args, []string{s.ForNix(r.Ref)}, r.Args)
}

func (r Request) flags() []string {
	var args []string
	if r.Impure {
		args = append(args, "--impure")
	}
	if r.ShowTrace {
		args = append(args, "--show-trace")
	}
	return append(args, r.options()...)
}

func (r Request) options() []string {
	var args []string
	for _, o := range r.Options {
		args = append(args, "--option", o[0], o[1])
	}
	return args
}

// firstLine is the first line of an error, for a note.
func firstLine(err error) string {
	text := err.Error()
	if failed, ok := errors.AsType[*child.Error](err); ok && failed.Cause == nil && failed.Stderr != "" {
		text = failed.Subject + ": " + fromError(failed.Stderr)
	}
	first, _, _ := strings.Cut(text, "\n")
	return first
}

// explain adds to "no node map here" which attribute Nix took: for .#nodes it
// looks at packages.SYSTEM.nodes and legacyPackages.SYSTEM.nodes first.
func (s *Session) explain(ctx context.Context, err error) error {
	var bad *MapError
	if !errors.As(err, &bad) || len(bad.Problems) == 0 || bad.Problems[0].Path != "" {
		return err
	}
	_, attribute, _ := strings.Cut(s.request.Ref, "#")
	if attribute == "" || strings.HasPrefix(attribute, "packages.") {
		return err
	}
	result, failed := s.Runner.Run(ctx, child.Command{
		Name: "nix", Subject: "nix eval",
		Args: append(append([]string{"eval", "--raw", "--impure"}, evaluation.Features...), "--expr", "builtins.currentSystem"),
	})
	if failed != nil {
		return err
	}
	for _, prefix := range []string{"packages.", "legacyPackages."} {
		taken := prefix + strings.TrimSpace(string(result.Stdout)) + "." + attribute
		if _, failed := s.apply(ctx, taken, "_: true"); failed == nil {
			bad.Problems[0].Text = fmt.Sprintf("Nix resolved this to %s: %s", taken, bad.Problems[0].Text)
			return bad
		}
	}
	return err
}
