package advice

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
)

// GoOnWithout is the command that repeats a deploy without the nodes that have stopped it; empty if there is none.
func (c Call) GoOnWithout(nodes []string) []report.Command {
	selectsByLostReport := c.InCI && len(c.only("retry-failed").Flags) > 0
	if !c.Repeats || c.Caller != "" || selectsByLostReport || c.LostSelection {
		return nil
	}
	return []report.Command{{Purpose: "go on without it", Line: c.line(c.Verb, "", "--exclude", strings.Join(nodes, ","))}}
}

// mostNamed keeps the command of [Call.DeployOnly] short.
const mostNamed = 5

// DeployOnly is the command that deploys the nodes behind a broken canary by name, so that the operator can pick the urgent ones.
// It only excludes the canary if they are too many, if the call has a selection, which names might widen, or if a name would require an optional host.
func (c Call) DeployOnly(nodes []string, canary string) []report.Command {
	commands := c.GoOnWithout([]string{canary})
	hasSelection := len(c.only("on", "exclude", "retry-failed").Flags) > 0
	hasOptional := slices.ContainsFunc(nodes, func(node string) bool { return slices.Contains(c.Optional, node) })
	if len(commands) > 0 && len(nodes) <= mostNamed && !hasSelection && !hasOptional {
		commands[0].Line = c.without("all").line(c.Verb, "", "--on", strings.Join(nodes, ","))
	}
	return commands
}
