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

	"github.com/deploy-ssh/deploy-ssh/internal/util/child"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// maxLine bounds a line of Nix that we hold back until it ends.
const maxLine = 1 << 20

// traces is a runner that takes the answers about systems out of what Nix prints. Nobody else sees them.
type traces struct {
	runner child.Runner
	// mark tells our traces from those of the flake, and from what its builders print.
	mark string

	mu      sync.Mutex
	answers []json.RawMessage
}

func newTraces(runner child.Runner) *traces { return &traces{runner: runner, mark: rand.Text()} }

// Run implements [child.Runner].
func (t *traces) Run(ctx context.Context, c child.Command) (child.Result, error) {
	if c.Stderr == nil {
		return t.runner.Run(ctx, c)
	}
	rest := c.Stderr
	lines := &child.Lines{Most: maxLine, Line: func(line string) {
		if !t.take(line) {
			_, _ = io.WriteString(rest, line)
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

// take reports whether a line is ours, and keeps its answer if that is the next one, and whole.
func (t *traces) take(line string) bool {
	if event, structured := strings.CutPrefix(line, "@nix "); structured { // --log-format internal-json
		line = gjson.Get(event, "msg").Str
	}
	_, rest, ours := strings.Cut(line, "trace: "+t.mark+" ")
	index, answer, _ := strings.Cut(strings.TrimSpace(rest), " ")
	t.mu.Lock()
	defer t.mu.Unlock()
	if index == strconv.Itoa(len(t.answers)) && json.Valid([]byte(answer)) {
		t.answers = append(t.answers, json.RawMessage(answer))
	}
	return ours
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
