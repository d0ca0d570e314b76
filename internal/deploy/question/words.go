package question

import (
	"cmp"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/steps"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
)

// lastLines are the last words that a command said, on one line: mostly they say why it failed.
func lastLines(text string) string {
	const most = 3
	if len(text) == mostWords { // only the end was kept
		text = redact.Cut + text
	}
	var lines []string
	for line := range strings.Lines(text) {
		if line = steps.Short(line); line != "" {
			lines = append(lines, line)
		}
	}
	return strings.Join(lines[max(0, len(lines)-most):], "; ")
}

func orSilent(words string) string { return cmp.Or(lastLines(words), "it printed no message") }
