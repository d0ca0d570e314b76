package steps

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/util/redact"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// DescribeAction is the action of a step for plans and logs, such as "./pool drain web1 (on the deployer)".
// It is empty for a step without an action.
func DescribeAction(step nodemap.Step) string {
	switch put := step.Put; {
	case put != nil && put.Absent:
		return "remove " + shell.Line(put.Path)
	case put != nil:
		wanted := put.Complete()
		return "put " + shell.Line(put.Path) + " (" + wanted.Owner + ":" + wanted.Group + ", " + wanted.Mode + ")"
	case step.Get != nil:
		return "get " + shell.Line(step.Get.Path) + " into " + shell.Line(step.Get.To)
	}
	return DescribeCommand(step.Run, step.Place)
}

// DescribeRestore is how the file of a step is restored.
func DescribeRestore(put nodemap.Put) string {
	return "restore " + shell.Line(put.Path) + " from /nix/var/deploy-ssh/old/" + Key(put)
}

// DescribeCommand is a command on one line. Of a script that is its first line with a command.
func DescribeCommand(c nodemap.Command, p nodemap.Place) string {
	text := shell.Line(c.Words...)
	if c.Script != "" {
		var lines []string
		for l := range strings.Lines(c.Script) {
			if l = strings.TrimSpace(l); l != "" && l[0] != '#' {
				lines = append(lines, l)
			}
		}
		text = strings.Join(lines[:min(1, len(lines))], "")
		if len(lines) > 1 {
			text += " …"
		}
	}
	switch text = Line(text); {
	case text == "":
		return ""
	case p.OnDeployer():
		return text + " (on the deployer)"
	case p.As != "":
		return text + " (as " + p.As + ")"
	}
	return text
}

// DescribeCheck says in a few words what a check asks, for plans: its name, or "nginx.service is active".
func DescribeCheck(c nodemap.Check) string {
	from := ""
	if c.OnDeployer() {
		from = " from the deployer"
	}
	switch {
	case c.Name != "":
		return c.Name
	case len(c.Run.Words) > 0:
		return Short(shell.Line(c.Run.Words...))
	case c.Run.Script != "":
		return Short(c.Run.Script)
	case c.Unit != "":
		return c.Unit + " is active"
	case c.Port != 0:
		return fmt.Sprintf("port %d is open%s", c.Port, from)
	case c.URL != "":
		return c.URL + " answers" + from
	}
	return Short(facts.Wanted{Name: c.Fact, Args: c.Args}.String())
}

// Short shows a text on one line of bounded length.
func Short(text string) string {
	return redact.Shortened(redact.OneLine(text), 200)
}

// Line is a text with blanks for its control characters.
func Line(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) {
			return ' '
		}
		return r
	}, text)
}

// DescribeUpgrade is the condition of a step with onUpgrade.
func DescribeUpgrade(services nodemap.Services) string {
	if slices.Contains(services, nodemap.AnyService) {
		return "an upgrade of a service with data"
	}
	return "an upgrade of " + strings.Join(services, " or ")
}
