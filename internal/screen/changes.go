package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/files"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/units"
	"github.com/deploy-ssh/deploy-ssh/internal/compare/upgrade"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// fewChanges is how many names of one kind a terminal shows without --verbose.
const fewChanges = 8

// changeLines says what has changed on a good node, and gives the commands for what is left to do.
func (s Layout) changeLines(r report.Result) []string {
	return append(s.whatChanged(r), lists.Map(offeredAfter(r), labelledCommand)...)
}

// whatChanged returns a line such as "restarted nginx.service" for each kind of change in a result.
func (s Layout) whatChanged(r report.Result) (lines []string) {
	c := cmp.Or(r.Changes, &report.Changes{})
	var ran []string
	for _, step := range r.Steps {
		if step.Changed {
			ran = append(ran, step.Name)
		}
	}
	with := func(names []string, action units.Action) []string {
		return slices.Concat(files.NotableFirst(names), UserUnits(c.UserUnits, action))
	}
	for _, kind := range []struct {
		words string
		names []string
	}{
		{"restarted", with(c.Restarted, units.Restart)}, {"reloaded", NotableReloads(with(c.Reloaded, units.Reload), s.verbose)},
		{"started", with(c.Started, units.Start)}, {"stopped", with(c.Stopped, units.Stop)},
		{"changed, but not restarted", UserUnits(c.UserUnits, units.Keep)}, // a note names the system's own
		{"updated secrets", c.Secrets}, {"removed secrets", c.RemovedSecrets}, {"ran steps", ran},
	} {
		names := strings.Join(kind.names, ", ")
		if s.brevity > long {
			names = lists.Some(kind.names, fewChanges+1, fewChanges)
		}
		if names != "" {
			lines = append(lines, kind.words+": "+report.Printable(names))
		}
	}
	return lines
}

// offeredAfter returns the commands of a good result. The hosts that a rollback leaves alone share one, in its first lines.
func offeredAfter(r report.Result) []report.Command {
	if r.Rollback && r.Verdict == verdict.Unchanged {
		return nil
	}
	return r.Commands
}

// labelledCommand gives the command for a freeze a line of its own, because its label is a sentence.
func labelledCommand(c report.Command) string {
	if isFreeze(c) {
		return c.Label() + ":\n  " + report.Printable(c.Line)
	}
	return c.Label() + ": " + report.Printable(c.Line)
}

// changeWidth is the width for one of the results' change lines. A command is never wrapped, so that it can be pasted.
func (s Layout) changeWidth(line string, results ...report.Result) int {
	for _, r := range results {
		if slices.ContainsFunc(r.Commands, func(c report.Command) bool { return labelledCommand(c) == line }) {
			return Unlimited
		}
	}
	return s.Width
}

// UserUnits names the user units with one action, such as "agent.service (user unit of alice)".
func UserUnits(all []units.UserUnit, action units.Action) (names []string) {
	for _, u := range all {
		isRoutine := action == units.Keep && host.IsRoutineUnit(u.Unit)
		if u.Action == action && !isRoutine {
			names = append(names, u.Unit+" (user unit of "+report.Some(u.Users)+")")
		}
	}
	return names
}

// NotableReloads leaves out D-Bus unless the screen is verbose. Most edits reload it, and nobody notices that.
func NotableReloads(names []string, verbose bool) []string {
	return slices.DeleteFunc(slices.Clone(names), func(name string) bool {
		return !verbose && (strings.HasPrefix(name, "dbus.service") || strings.HasPrefix(name, "dbus-broker.service"))
	})
}

// sharedChanges shows each change once, after the nodes that have it.
func (s Layout) sharedChanges(good []report.Result) string {
	var all []Shared
	var offers []report.Result
	for _, r := range good {
		freezes := lists.Filter(r.Commands, isFreeze)
		offers = append(offers, report.Result{Node: r.Node, Commands: freezes})
		lines := lists.Without(s.changeLines(r), lists.Map(freezes, labelledCommand))
		if rolledBack(r) {
			lines = slices.Insert(lines, 0, rollbackText(r))
		}
		for _, line := range lines {
			all = Share(all, r.Node, line, line)
		}
	}
	var b strings.Builder
	for _, change := range all {
		b.WriteString(Flow("", s.list(change.Nodes)+": "+change.text, "  ", s.changeWidth(change.text, good...)))
	}
	for _, c := range slices.Concat(jointCommands(offers)...) { // one command for all the hosts
		b.WriteString(labelledCommand(c) + "\n")
	}
	return b.String()
}

func isFreeze(c report.Command) bool { return c.Purpose == advice.FreezePurpose }

func rolledBack(r report.Result) bool {
	return r.Rollback && (r.Verdict == verdict.Switched || r.Verdict == verdict.Updated)
}

func rollbackText(r report.Result) string {
	if from, to, moved := strings.Cut(generations(r), " → "); moved {
		return "as requested, from generation " + from + " to " + to
	}
	if r.Verdict == verdict.Updated && r.Changes != nil && len(r.Changes.Secrets) > 0 {
		return "as requested, only its secrets"
	}
	if r.To != nil && r.To.Generation > 0 {
		return fmt.Sprintf("as requested, to generation %d", r.To.Generation)
	}
	return "as requested"
}

// outcomeText says in a few words what became of a good node, beside its verdict.
func (s Layout) outcomeText(r report.Result) string {
	var parts []string
	switch {
	case rolledBack(r):
		parts = append(parts, rollbackText(r))
	case r.Verdict == verdict.Unchanged && r.Rollback:
		parts = append(parts, "nothing to undo")
	case r.Verdict == verdict.Unchanged && s.goal == report.GoalSecrets:
		parts = append(parts, "no secret to upload")
	case r.Verdict == verdict.Unchanged:
		parts = append(parts, "already up to date")
	case r.Verdict == verdict.Staged && r.Reason != nil:
		parts = append(parts, headline(r.Reason.Whole()))
	}
	if g := generations(r); g != "-" && !rolledBack(r) && r.Verdict != verdict.Staged {
		parts = append(parts, "generation "+g)
	}
	if r.To != nil && r.To.Specialisation != "" {
		parts = append(parts, fmt.Sprintf("specialisation %q", r.To.Specialisation))
	}
	if r.Rebooted {
		parts = append(parts, "rebooted")
	}
	return strings.Join(append(parts, duration(r.Seconds)), ", ")
}

// undoOffer shows the command that takes a failed rollout back. The command is never wrapped, so that it can be pasted.
func (s Layout) undoOffer(u *report.UndoOffer) string {
	if u == nil {
		return ""
	}
	text := "To undo this deploy on every host that it changed (" + SomeNodes(u.Nodes) + "):"
	if u.Earlier {
		text = "An earlier run of the same deploy changed " + SomeNodes(u.Nodes) + ". To undo that too:"
	}
	text = Flow("", text, "", s.Width) + "  " + report.Printable(u.Line) + "\n"
	if len(u.Downgrades) > 0 {
		text += Flow("", report.Printable("That would "+upgrade.Downgrading("", u.Downgrades)+"; data is not rolled back."), "", s.Width)
	}
	return text
}
