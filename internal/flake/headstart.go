package flake

import (
	"context"
	"encoding/json"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file evaluates systems while the map is still being read. After an edit, people mostly repeat their last command, so
// we guess that it will ask for the same systems. The guess only saves time: a run uses its answers only if it would have
// asked Nix the same question itself.

// headStartLimit is how long the map waits for a head start, which starts processes only in the first half of that. It is also
// how long a head start then waits to be taken, as while a prompt is open, with nothing to protect its derivations.
const headStartLimit = time.Minute

// guess names the systems that had a process each in the last run, and where they are in the flake.
type guess struct {
	Attribute       string
	Names           []string
	ByConfiguration bool
}

// headStart is the evaluation of a guess.
type headStart struct {
	names []string
	// args are its [Session.systemsArgs].
	args []string
	// runs are complete once launched is closed.
	runs     []earlyRun
	launched chan struct{}
	// halt lets no further process start, and expiry also ends those that run.
	halt   context.CancelFunc
	expiry *time.Timer
}

// earlyRun evaluates one system. In a hive, its standard output then has the settings of that node.
type earlyRun struct {
	*nixRun
	name   string
	output *heldOutput
}

// systemsArgs are the arguments with which Nix is asked for systems, without the names and the mark.
func (s *Session) systemsArgs() []string {
	return s.evalArgs("--json", "--apply", s.request.systemsExpression("", nil))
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

// startEarly evaluates the guess of the last run with this selection, without the systems that the cache has.
func (s *Session) startEarly(ctx context.Context) {
	s.firstRequest = s.request
	var g guess
	if !s.mayGuess() || json.Unmarshal(s.answers.Hint(s.guessKey()), &g) != nil {
		return
	}
	early := s.sessionFor(g)
	names := s.answers.Of(g.Attribute).Unsaved(early.request.systemsExpression("", nil), g.Names)
	if len(names) == 0 {
		return
	}
	s.answers.SetHint(s.guessKey(), nil) // if this run evaluates nothing here, the next one shouldn't guess again
	limits := s.limits(ctx)
	running, stop := context.WithCancel(context.WithoutCancel(ctx)) // ctx ends when the map has been read
	launching, halt := context.WithTimeout(running, headStartLimit/2)
	s.early = &headStart{names: names, args: early.systemsArgs(), launched: make(chan struct{}), halt: halt, expiry: time.AfterFunc(s.limit(), stop)}
	env := s.heapFor(limits)
	early.request.withSettings = true
	go s.early.launch(launching, limits.processes, func(name string) earlyRun {
		output := &heldOutput{held: child.Tail{Limit: maxLine}}
		if early.request.Stderr != nil {
			early.request.Stderr = func() io.Writer { return output }
		}
		return earlyRun{early.startNix(running, []string{name}, env), name, output}
	})
}

// launch starts the processes, some at a time. It gives up after a failure, which the other systems probably share.
func (h *headStart) launch(ctx context.Context, atOnce int, start func(name string) earlyRun) {
	defer close(h.launched)
	ends := make(chan error, len(h.names))
	for i, name := range h.names {
		if i >= atOnce {
			select {
			case err := <-ends:
				if err != nil || ctx.Err() != nil {
					return
				}
			case <-ctx.Done():
				return
			}
		}
		run := start(name)
		h.runs = append(h.runs, run)
		run.running.Go(func() {
			<-run.ended
			ends <- run.err
		})
	}
}

// await returns the processes that have succeeded, once all have ended or the context has.
func (h *headStart) await(ctx context.Context) (good []earlyRun) {
	defer context.AfterFunc(ctx, h.halt)()
	<-h.launched
	for _, run := range h.runs {
		select {
		case <-run.ended:
			if run.err == nil {
				good = append(good, run)
			}
		case <-ctx.Done():
		}
	}
	return good
}

// earlyShares returns the settings that a head start has for some nodes of a hive. What Nix printed stays with the systems.
func (s *Session) earlyShares(ctx context.Context, names []string) (shares []child.Result) {
	if !slices.Equal(s.early.args, s.systemsArgs()) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, min(headStartLimit, s.limit()/10)) // the map needs the rest of its time
	defer cancel()
	for _, run := range s.early.await(ctx) {
		if slices.Contains(names, run.name) && gjson.GetBytes(run.result.Stdout, "theirs").Exists() {
			shares = append(shares, child.Result{Stdout: run.result.Stdout})
		}
	}
	return shares
}

// takeEarly returns the processes of the head start that evaluate one of these systems, and ends the others.
func (s *Session) takeEarly(names []string) (taken []earlyRun) {
	early := s.early
	if early == nil {
		return nil
	}
	s.early = nil
	early.halt()
	<-early.launched
	isUsable := early.expiry.Stop() && slices.Equal(early.args, s.systemsArgs())
	for _, run := range early.runs {
		if isUsable && slices.Contains(names, run.name) {
			run.output.release(s.request.stderr())
			taken = append(taken, run)
			continue
		}
		run.stop(nil)
		run.running.Wait()
	}
	return taken
}

// dropEarly ends a head start that nobody has taken.
func (s *Session) dropEarly() { s.takeEarly(nil) }

// rememberGuess saves systems as the next run's guess, if they are the first that this run has asked for. Their command must
// not depend on the map, as it does with a hive's builders.
func (s *Session) rememberGuess(names []string) {
	_, attribute, _ := strings.Cut(s.request.Ref, "#")
	g := guess{attribute, lists.Union(names), s.request.byConfiguration}
	if !s.hasAsked && s.mayGuess() && slices.Equal(s.sessionFor(g).systemsArgs(), s.systemsArgs()) {
		hint, _ := json.Marshal(g)
		s.answers.SetHint(s.guessKey(), hint)
	}
	s.hasAsked = true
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
