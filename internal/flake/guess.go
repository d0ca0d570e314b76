package flake

import (
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// After an edit, people mostly repeat their last command. So a head start can begin at once, on the guess that the run will
// ask for the same systems.

// guess names the systems that had a process each in the last run, and where they are in the flake.
type guess struct {
	Attribute       string
	Names           []string
	ByConfiguration bool
}

// sessionFor returns a session that asks for a guess, with the flake and the flags that this one began with.
func (s *Session) sessionFor(g guess) *Session {
	r := s.firstRequest
	flake, _, _ := strings.Cut(r.Ref, "#")
	r.Ref, r.byConfiguration = flake+"#"+g.Attribute, g.ByConfiguration
	return &Session{Evaluator: s.Evaluator, request: r}
}

func (s *Session) mayGuess() bool { return s.answers != nil && s.firstRequest.allowsHeadStart() }

// guessKey tells apart the commands that may ask for different systems of one flake.
func (s *Session) guessKey() string {
	r := s.firstRequest
	text, _ := json.Marshal([]any{r.Ref, r.Include, r.Exclude, r.Given, r.Combined, r.ForChange})
	return string(text)
}

// startGuess evaluates the guess of the last run with this selection, without the systems that the cache has.
func (s *Session) startGuess(ctx context.Context) {
	var g guess
	if !s.mayGuess() || json.Unmarshal(s.answers.Hint(s.guessKey()), &g) != nil {
		return
	}
	asking := s.sessionFor(g)
	names := s.answers.Of(g.Attribute).Unsaved(asking.request.systemsExpression("", nil), g.Names)
	if len(names) == 0 {
		return
	}
	s.answers.SetHint(s.guessKey(), nil) // if this run evaluates nothing here, the next one shouldn't guess again
	if limits := s.limits(ctx); len(names) <= limits.processes {
		s.startEarly(ctx, asking, lists.Map(names, func(name string) candidate { return candidate{Name: name, IsGuess: true} }), limits)
	}
}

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
