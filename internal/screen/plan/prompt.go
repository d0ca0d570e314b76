package plan

import (
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/screen"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// promptRows is what the terminal shows above a question and the two rows about the rollout.
func (f Form) promptRows() int { return max(f.Rows-1, screen.ScreenRows) - 3 }

// recaps are the shortest forms, for the screen before a question, from long to short.
var recaps = []cut{
	{packages: 12, files: 12, facts: 20},
	{packages: 12, files: 8, facts: 12},
	{packages: 12, files: 8, facts: 8},
	{packages: 6, files: 8, facts: 8},
	{packages: 3, files: 5, facts: 8, minor: true},
	{packages: 2, files: 3, facts: 4, minor: true},
	{packages: 1, files: 1, facts: 2, minor: true},
}

// forPrompt makes sure that the screen above a question has what matters. Unless all of it was asked for, a plan that is too long
// for that screen loses the context of its diffs, then the diffs that don't fit, and then the ends of its lists.
func (v *planView) forPrompt(text string) string {
	room := v.promptRows()
	if !v.Prompt || v.All || v.height(text) <= room {
		return text
	}
	joined := &planView{Form: v.Form, on: v.on, all: v.all, sum: v.sum, isRecap: true}
	joined.Diffs = NoDiffs
	joined.sort()
	for _, cut := range append([]cut{v.cut}, recaps...) {
		cut.details = true
		cut.table = true
		cut.recap = true
		for _, view := range []*planView{v, joined} {
			text = view.recap(cut, room)
			if v.height(text) <= room {
				return text
			}
		}
	}
	return text
}

// recap lays the plan out without empty lines between its sections, and with as many diffs as fit the room.
func (v *planView) recap(c cut, room int) string {
	layout := func() string {
		sections := strings.ReplaceAll(v.sectionsText(), "\n\n", "\n")
		return sections + "\n" + v.closing("Use -v to see all changes and their diffs.")
	}
	v.cut = c
	v.diffs = nil
	v.addDiffs(v.height, room-v.height(layout()))
	return layout()
}

func wouldActivate(n report.Planned) bool { return slices.Contains(n.Actions, verdict.ActActivate) }
