package advice

import (
	"maps"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// This file has the advice for a host that has failed after its deploy had succeeded.

func init() {
	const inService = "The system has been in service, so it was not rolled back automatically. "
	maps.Copy(byCause, map[cause.Kind]row{
		cause.LateUnits:    {"", inService + "Roll back, or deploy a fix. If the cause has passed, run again.", []command{journal, goBack}},
		cause.LateCheck:    {"", inService + "Roll back, or deploy a fix. If the check can pass only once, give its step `watch = false`.", []command{status, goBack}},
		cause.LateReboot:   {"", "Find out why it rebooted, then run again.", []command{status, again}},
		cause.LateRollback: {"", "Find out why it was rolled back before you deploy this system again.", []command{status}},
		cause.LateSilence:  {"", "Find out whether the new system has cut the host off before you deploy it to others.", []command{status}},
	})
	maps.Copy(meanings, map[cause.Kind]string{
		cause.LateUnits:    "{runs}, but units have failed since its deploy. {boots}",
		cause.LateCheck:    "{runs}, but a health check no longer passes. {boots}",
		cause.LateReboot:   "{runs}, because it rebooted after its deploy.",
		cause.LateRollback: "The deploy succeeded, but a canary that is rolled back has not passed.",
		cause.LateSilence:  "The deploy succeeded, but deploy-ssh can't tell whether the host still works.",
	})
}

// GoOnWithout is the command that repeats a deploy without the nodes that have stopped it; empty if there is none.
func (c Call) GoOnWithout(nodes []string) []report.Command {
	if !c.Repeats || c.Caller != "" {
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
