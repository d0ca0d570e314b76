package screen

import (
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/facts"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// replacedOn is one node's answer to the fact package without a name.
type replacedOn struct {
	node string
	facts.Replaced
}

// replacedText lists the services with replaced packages. Hosts with the same answer share it.
func replacedText(all []replacedOn, width int) string {
	var answers []Shared
	for _, r := range all {
		text := replacedLines(r.Replaced, max(0, width-len("  "))) // factsText indents it
		answers = Share(answers, r.node, text, text)
	}
	var b strings.Builder
	for _, same := range answers {
		b.WriteString(SomeNodes(same.Nodes) + ":\n" + same.text)
	}
	return b.String()
}

func replacedLines(r facts.Replaced, width int) string {
	var b strings.Builder
	line := func(text string) { b.WriteString(Flow("  ", report.Printable(text), "    ", width)) }
	for _, s := range r.Services {
		text := s.Unit + " uses " + strings.Join(lists.Map(s.Packages, describeOldPackage), ", ")
		if s.Obstacle != "" {
			text += "; no restart is offered, because " + s.Obstacle
		}
		line(text)
	}
	switch {
	case len(r.Unread) > 0:
		line("could not read " + strings.Join(r.Unread, ", "))
	case len(r.Services) == 0:
		line("no service uses a replaced package")
	}
	return b.String()
}

func describeOldPackage(p facts.OldPackage) string {
	now := strings.Join(p.Installed, " and ")
	if now == p.Loaded {
		return p.Name + " " + p.Loaded + " (since rebuilt)"
	}
	return p.Name + " " + p.Loaded + " (now " + now + ")"
}
