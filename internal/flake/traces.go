package flake

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"io"
	"strconv"
	"strings"
	"sync"

	"github.com/tidwall/gjson"

	"github.com/deploy-ssh/deploy-ssh/internal/osutil/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// maxLine bounds a line of Nix that we hold back until it ends.
const maxLine = 1 << 20

// traces is a runner that takes the answers about systems out of what Nix prints. Nobody else sees them.
type traces struct {
	runner child.Runner
	// mark tells our traces from those of the flake, and from what its builders print.
	mark string

	// hasPreface is closed once preface is set.
	hasPreface chan struct{}
	preface    preface

	mu      sync.Mutex
	answers []json.RawMessage
	// rest gets all other lines. Between a preface and [traces.release] they are held, so that a wrong guess shows nothing.
	rest                  io.Writer
	held                  child.Tail
	isHolding, isReleased bool
}

// preface is what a head start traces before its systems.
type preface struct {
	// Settings is the answer about a share of a hive's nodes, or null.
	Settings json.RawMessage
	// Systems are those that it evaluates next.
	Systems []string
}

func newTraces(runner child.Runner) *traces {
	return &traces{runner: runner, mark: rand.Text(), hasPreface: make(chan struct{}), held: child.Tail{Limit: maxLine}}
}

// Run implements [child.Runner].
func (t *traces) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if c.Stderr == nil {
		return t.runner.Run(ctx, c)
	}
	t.rest = c.Stderr
	lines := &child.Lines{Most: maxLine, Line: func(line string) {
		if !t.take(line) {
			t.pass(line)
		}
	}}
	c.Stderr = lines
	result, err := t.runner.Run(ctx, c)
	lines.Flush()
	result.Stderr = []byte(t.without(string(result.Stderr)))
	if failed, ok := errors.AsType[*child.Error](err); ok {
		failed.Stderr = strings.TrimSpace(t.without(failed.Stderr))
	}
	return result, err
}

// take reports whether a line is ours, and keeps it if it is whole and has the next answer or the preface.
func (t *traces) take(line string) bool {
	if event, structured := strings.CutPrefix(line, "@nix "); structured { // --log-format internal-json
		line = gjson.Get(event, "msg").Str
	}
	_, rest, ours := strings.Cut(line, "trace: "+t.mark+" ")
	index, answer, _ := strings.Cut(strings.TrimSpace(rest), " ")
	t.mu.Lock()
	defer t.mu.Unlock()
	switch {
	case index == strconv.Itoa(len(t.answers)) && json.Valid([]byte(answer)):
		t.answers = append(t.answers, json.RawMessage(answer))
	case index == "preface" && !t.isHolding && json.Unmarshal([]byte(answer), &t.preface) == nil:
		t.isHolding = true
		close(t.hasPreface)
	}
	return ours
}

// pass shows or holds a line that isn't ours.
func (t *traces) pass(line string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	to := t.rest
	if t.isHolding && !t.isReleased {
		to = &t.held
	}
	_, _ = io.WriteString(to, line)
}

// release shows the lines that were held, and all later ones.
func (t *traces) release() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.isHolding {
		_, _ = t.rest.Write(t.held.Bytes())
	}
	t.isReleased = true
}

// between returns those answers with these indices that have come.
func (t *traces) between(from, to int) []json.RawMessage {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.answers[from:min(to, len(t.answers))]
}

// without removes our lines from a text.
func (t *traces) without(text string) string {
	return lists.WithoutLines(text, func(line string) bool { return strings.Contains(line, "trace: "+t.mark) })
}
