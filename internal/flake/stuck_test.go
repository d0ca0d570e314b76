package flake

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
)

// hanging answers about five systems in their order, until it reaches one of those that never end.
type hanging []string

func (h hanging) Run(ctx context.Context, c child.Command) (child.Result, error) {
	mark, names := asked(c)
	if mark == "" {
		return child.Result{Stdout: []byte(`{` + head + `,"nodes":[{"name":"a"},{"name":"b"},{"name":"c"},{"name":"d"},{"name":"e"}]}`)}, nil
	}
	var answers []string
	for _, name := range names {
		if name = strings.Trim(name, `"`); slices.Contains(h, name) {
			announce(c, answers)
			return waiting{}.Run(ctx, c)
		}
		answers = append(answers, answerFor(name))
	}
	announce(c, answers)
	return child.Result{}, nil
}

func TestSystemsThatNeverEnd(t *testing.T) {
	t.Parallel()
	for want, never := range map[string]hanging{
		"a:path b:failed c:path d:path e:path":       {"b"},
		"a:failed b:path c:failed d:failed e:failed": {"a", "c", "d", "e"},
	} {
		m, err := Evaluator{Runner: never, Processes: 1, Limit: 200 * time.Millisecond}.Evaluate(t.Context(), Request{Ref: ".#fleet"})
		if err != nil || brief(m) != want {
			t.Fatalf("got %s, %v; want %s", brief(m), err, want)
		}
		for _, n := range m.Nodes {
			if n.EvalError != "" && !strings.Contains(n.EvalError, "took longer than 200ms") {
				t.Errorf("%s: %s", n.Name, n.EvalError)
			}
		}
	}
	// A cause that all share doesn't cost the limit for each.
	_, err := Evaluator{Runner: hanging{"a", "b", "c", "d", "e"}, Processes: 1, Limit: 200 * time.Millisecond}.Evaluate(t.Context(), Request{Ref: ".#fleet"})
	if !errors.As(err, new(*MapError)) || !strings.Contains(err.Error(), "those of a, b, c took longer than 200ms each") {
		t.Errorf("all hang: %v", err)
	}
}
