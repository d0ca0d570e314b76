package flake

import (
	"context"
	"encoding/json"
	"io"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
)

// This file starts a system's evaluation while the map is still being read. After an edit, people mostly repeat their last
// command, so we guess that it will ask for the same system. The guess only saves time: a run uses its answer only if it
// would have started the same command itself.

// headStartLimit is how long a head start waits to be taken, as while a prompt is open. Until then, nothing else limits its
// time or protects its derivation from the garbage collector.
const headStartLimit = time.Minute

// guess is which system a run asked for first, and where in the flake.
type guess struct {
	Attribute       string
	Name            string
	ByConfiguration bool
}

// headStart is the evaluation of a guess.
type headStart struct {
	*nixRun
	// args are its [Session.systemsArgs].
	args   []string
	output *heldOutput
	expiry *time.Timer
}

// systemsArgs are the arguments with which Nix is asked for some systems, without the mark that differs between processes.
func (s *Session) systemsArgs(names []string) []string {
	return s.evalArgs("--json", "--apply", s.request.systemsExpression("", names))
}

// sessionFor returns a session that asks for a guess, with the flake and the flags that this one began with.
func (s *Session) sessionFor(g guess) *Session {
	r := s.firstRequest
	flake, _, _ := strings.Cut(r.Ref, "#")
	r.Ref, r.byConfiguration = flake+"#"+g.Attribute, g.ByConfiguration
	return &Session{Evaluator: s.Evaluator, request: r}
}

func (s *Session) mayGuess() bool {
	r := s.firstRequest
	return s.answers != nil && !r.Untrusted && !r.SettingsOnly && !r.NamesOnly && !r.RemoteEval
}

// guessKey tells apart the commands that may ask for different systems of one flake.
func (s *Session) guessKey() string {
	r := s.firstRequest
	text, _ := json.Marshal([]any{r.Ref, r.Include, r.Exclude, r.Given, r.Combined, r.ForChange})
	return string(text)
}

// startEarly evaluates the system that the last run with this selection asked for first, unless the cache has it.
func (s *Session) startEarly(ctx context.Context) {
	s.firstRequest = s.request
	var g *guess
	if !s.mayGuess() || json.Unmarshal(s.answers.Hint(s.guessKey()), &g) != nil || g == nil {
		return
	}
	early, names := s.sessionFor(*g), []string{g.Name}
	if s.answers.HasSystem(g.Attribute, early.request.systemsExpression("", nil), g.Name) {
		return
	}
	s.answers.SetHint(s.guessKey(), nil) // if this run evaluates nothing here, the next one shouldn't guess again
	output := &heldOutput{held: child.Tail{Limit: maxLine}}
	if early.request.Stderr != nil {
		early.request.Stderr = func() io.Writer { return output }
	}
	env := s.heapFor(machineLimits(freeMemory(ctx, child.Local{}, runtime.GOOS), s.Processes))
	nix := early.startNix(context.WithoutCancel(ctx), names, env) // ctx ends when the map has been read
	s.early = &headStart{nix, early.systemsArgs(names), output, time.AfterFunc(headStartLimit, func() { nix.stop(nil) })}
}

// takeEarly returns the head start if it evaluates exactly these systems, and otherwise ends it.
func (s *Session) takeEarly(names []string) *nixRun {
	early := s.early
	if early == nil || !slices.Equal(early.args, s.systemsArgs(names)) || !early.expiry.Stop() {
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
		s.early.expiry.Stop()
		s.early.stop(nil)
		s.early.running.Wait()
		s.early = nil
	}
}

// rememberFirst saves what this run's first process evaluates as the next run's guess. That must be a single system, because
// nobody watches the memory of a head start. Its command must not depend on the map either, as it does with a hive's builders.
func (s *Session) rememberFirst(names []string) {
	if s.hasAsked || !s.mayGuess() {
		return
	}
	s.hasAsked = true
	_, attribute, _ := strings.Cut(s.request.Ref, "#")
	g := guess{attribute, names[0], s.request.byConfiguration}
	if len(names) == 1 && slices.Equal(s.sessionFor(g).systemsArgs(names), s.systemsArgs(names)) {
		hint, _ := json.Marshal(g)
		s.answers.SetHint(s.guessKey(), hint)
	}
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
