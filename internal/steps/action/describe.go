package action

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/util/shell"
)

// Describe is the action of a step for plans and logs, such as "./pool drain web1 (on the deployer)".
// It is empty for a step without an action.
func Describe(step nodemap.Step) string {
	switch put := step.Put; {
	case put != nil && put.Absent:
		return "remove " + shell.Line(put.Path)
	case put != nil:
		wanted := put.Complete()
		return "put " + shell.Line(put.Path) + " (" + wanted.Owner + ":" + wanted.Group + ", " + wanted.Mode + ")"
	case step.Get != nil:
		return "get " + shell.Line(step.Get.Path) + " into " + shell.Line(step.Get.To)
	}
	return describe(step.Run, step.Place)
}

// DescribeRestore is how the file of a step is restored.
func DescribeRestore(put nodemap.Put) string {
	return "restore " + shell.Line(put.Path) + " from " + old(put)
}

// describe is a command on one line. Of a script that is its first line with a command.
func describe(c nodemap.Command, p nodemap.Place) string {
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
	switch text = line(text); {
	case text == "":
		return ""
	case p.OnDeployer():
		return text + " (on the deployer)"
	case p.As != "":
		return text + " (as " + p.As + ")"
	}
	return text
}
