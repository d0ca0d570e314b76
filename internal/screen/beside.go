package screen

import (
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
)

// besideLines say what of each module is in sync, and how the rest differs.
func besideLines(st report.Status) []string {
	var synced, lines []string
	if len(st.Beside) > 0 && len(systemDrift(st)) == 0 && st.Wanted != "" {
		synced = append(synced, "the system")
	}
	for _, part := range st.Beside {
		differ := drift.Differing([]drift.Part{part})
		if len(differ) == 0 {
			synced = append(synced, partTitle(part))
			continue
		}
		lines = append(lines, fmt.Sprintf("%s: %d of %d in sync", partTitle(part), len(part.Items)-len(differ), len(part.Items)))
		for _, item := range differ {
			lines = append(lines, itemLines(part, item)...)
		}
	}
	if len(synced) > 0 {
		lines = append([]string{"in sync: " + strings.Join(synced, ", ")}, lines...)
	}
	return lines
}

// systemDrift is how the host's system differs; what belongs beside it comes later in the list.
func systemDrift(st report.Status) []string {
	return st.Drift[:max(0, len(st.Drift)-len(drift.Differing(st.Beside)))]
}

func partTitle(part drift.Part) string {
	steps := slices.ContainsFunc(part.Items, func(item drift.Item) bool { return item.Step != "" })
	secrets := slices.ContainsFunc(part.Items, func(item drift.Item) bool { return item.Secret != "" })
	switch {
	case part.Module != "":
		return part.Module
	case !secrets:
		return "the node's steps"
	case !steps:
		return "the node's secrets"
	}
	return "the node's steps and secrets"
}

// itemLines show an item below the title of its part.
func itemLines(part drift.Part, item drift.Item) []string {
	name := strings.TrimPrefix(item.Step, part.Module+": ")
	if item.Secret != "" {
		name = "the secret " + item.Secret
	}
	text := "  " + name + ": " + item.String()
	switch {
	case item.State == drift.Unread:
	case item.ClosedBy == "":
		text += " (apply does not fix it)"
	case item.ClosedBy == drift.Change:
		text += " (apply fixes it when it changes the system)"
	}
	lines := []string{text}
	for line := range strings.Lines(item.Diff) {
		lines = append(lines, "    "+strings.TrimSuffix(line, "\n"))
	}
	return lines
}
