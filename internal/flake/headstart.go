package flake

import (
	"context"
	"encoding/json"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// This file starts a system's evaluation while the map is still being read. After an edit, people mostly repeat their last
// command, so we guess that it will ask for the same system. The guess only saves time: a run uses its answer only if it
// would have started the same command itself.

// guess is which system a run asked for first, and where in the flake.
type guess struct {
	Attribute       string
	Name            string
	ByConfiguration bool
	ImpliedNodes    []string
}

// headStart is the evaluation of a guess.
type headStart struct {
	*nixRun
	// question is [Session.question] for the guess.
	question []string
	output   *heldOutput
}

// question has the arguments with which Nix is asked for some systems, without the mark that differs between processes.
func (s *Session) question(names []string) []string {
	return s.evalArgs("--json", "--apply", s.request.systemsExpression("", names))
}

// asking returns a session that asks what a guess says, with the flake and the flags that this session began with.
func (s *Session) asking(g guess) *Session {
	r := s.opening
	flake, _, _ := strings.Cut(r.Ref, "#")
	r.Ref, r.byConfiguration, r.impliedNodes = flake+"#"+g.Attribute, g.ByConfiguration, g.ImpliedNodes
	return &Session{Evaluator: s.Evaluator, request: r}
}

// selection tells apart the commands that may ask for different systems of one flake; empty for one that gets no head start.
func (s *Session) selection() string {
	r := s.opening
	if s.answers == nil || r.Untrusted || r.SettingsOnly || r.NamesOnly {
		return ""
	}
	text, _ := json.Marshal([]any{r.Ref, r.Include, r.Exclude, r.Given, r.Combined, r.ForChange})
	return string(text)
}

// startEarly evaluates the system that the last run with this selection asked for first, unless the cache has it.
func (s *Session) startEarly(ctx context.Context) {
	s.opening = s.request
	var g *guess
	if s.selection() == "" || json.Unmarshal(s.answers.Hint(s.selection()), &g) != nil || g == nil {
		return
	}
	early, names := s.asking(*g), []string{g.Name}
	if s.answers.HasSystem(g.Attribute, early.request.systemsExpression("", nil), g.Name) {
		return
	}
	output := &heldOutput{held: child.Tail{Limit: maxLine}}
	if early.request.Stderr != nil {
		early.request.Stderr = func() io.Writer { return output }
	}
	env := s.heapFor(machineLimits(freeMemory(ctx, child.Local{}, runtime.GOOS), s.Processes))
	// It outlives the limit for reading the map. Whoever takes it stops it, or else [Session.Close] does.
	s.early = &headStart{early.startNix(context.WithoutCancel(ctx), names, env), early.question(names), output}
}

// takeEarly returns the head start if it evaluates exactly these systems, and otherwise ends it.
func (s *Session) takeEarly(names []string) *nixRun {
	early := s.early
	if early == nil || !slices.Equal(early.question, s.question(names)) {
		s.dropEarly()
		return nil
	}
	s.early = nil
	early.output.release(s.request.stderr())
	return early.nixRun
}

// dropEarly ends a head start that nobody has taken.
func (s *Session) dropEarly() {
	if s.early != nil {
		s.early.stop(nil)
		s.early.running.Wait()
		s.early = nil
	}
}

// rememberFirst saves the first systems that this run asks for as the next run's guess. That must be a single system,
// because nobody watches the memory of a head start.
func (s *Session) rememberFirst(names []string) {
	if s.hasAsked || s.selection() == "" {
		return
	}
	s.hasAsked = true
	_, attribute, _ := strings.Cut(s.request.Ref, "#")
	g := guess{attribute, names[0], s.request.byConfiguration, s.request.impliedNodes}
	var hint []byte
	if slices.Equal(s.asking(g).question(names[:1]), s.question(names)) { // a hive's builders, for example, change the command
		hint, _ = json.Marshal(g)
	}
	s.answers.SetHint(s.selection(), hint)
}

// heldOutput keeps what a head start prints until a run takes it, so that a wrong guess shows nothing.
type heldOutput struct {
	mu   sync.Mutex
	held child.Tail
	to   io.Writer
}

func (o *heldOutput) Write(p []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.to == nil {
		return o.held.Write(p)
	}
	return o.to.Write(p)
}

func (o *heldOutput) release(to io.Writer) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.to = to
	_, _ = to.Write(o.held.Bytes())
}
