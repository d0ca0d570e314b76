package screen

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// badness is higher for worse news: a host that was changed and is not as wanted needs somebody
// now, and a host that may be an impostor matters more than one that is down.
func badness(r report.Result) int {
	switch {
	case r.Verdict == verdict.NoLogin:
		return 5
	case r.HostChanged == verdict.Yes || r.Verdict == verdict.Unknown:
		return 4
	case r.HostChanged == verdict.Maybe:
		return 3
	case r.Verdict == verdict.HostKeyRefused || r.Verdict == verdict.WrongHost:
		return 2
	case r.Verdict == verdict.Skipped:
		return -1
	case r.Verdict != verdict.NotStarted:
		return 1
	}
	return 0
}

// byAdvice groups the results that mean the same and need the same, the worst last.
func byAdvice(results []report.Result) [][]report.Result {
	groups := report.GroupBy(results, func(r report.Result) [4]string {
		return [4]string{string(r.Verdict) + andRebooted(r), string(r.HostChanged), r.Meaning, r.Next}
	})
	slices.SortStableFunc(groups, func(a, b []report.Result) int { return cmp.Compare(badness(a[0]), badness(b[0])) })
	return groups
}

// under indents what belongs to a node. Long names must not take the room of commands.
func (s Layout) under() string { return strings.Repeat(" ", min(s.names, 6)+2) }

// failure explains a group of [byAdvice]: the cause, the state of the host, and what to do. below are
// the results that follow it.
func (s Layout) failure(group, below []report.Result) string {
	r, under, commands := group[0], s.under(), jointCommands(group)
	label := s.labeller(commands)
	text := s.reasons(group)
	if state := s.hostState(r); state != "" {
		text += Flow(label("state"), state, label(""), s.prose())
	}
	for _, r := range group {
		for _, row := range s.profileRows(r) {
			if s.brevity > long && s.brevity < sampled { // the long form has them in its table
				text += Flow(under+row[0]+"  "+row[1]+"  ", row[2], under, s.Width)
			}
		}
	}
	for _, note := range s.noteTexts(group, "", false) {
		text += Flow(label("note"), note, label(""), s.Width)
	}
	// One command only runs again; several are the verdict's advice, filled in. A command that removes a key needs its warning.
	general := len(commands) == 0 || (s.brevity < terse && len(commands) == 1)
	if r.Next != "" && !s.clips(r) && (s.brevity == long || r.Verdict == verdict.HostKeyRefused || general || r.Next != r.Verdict.Row().Next) {
		text += s.Advice(label("next"), r.Next, label(""))
	}
	text += s.commands(commands, below)
	if log := logOf(group); log != "" && s.brevity < terse {
		text += s.logLine(label("log"), report.Printable(log))
	}
	return text
}

// logLine shows the path of a log after its label. It gives up the indentation if that makes the path fit on the line.
func (s Layout) logLine(label, log string) string {
	if rest, ok := strings.CutPrefix(log, s.home+"/"); ok && s.home != "" && s.brevity > long {
		log = "~/" + rest
	}
	for _, head := range []string{label, s.under() + "log  ", "log  "} {
		if Columns(head+log) <= s.Width {
			return head + log + "\n"
		}
	}
	return label + log + "\n"
}

// commands shows each command on a line of its own, however long that is. A terse summary leaves out those that
// the results below repeat.
func (s Layout) commands(commands [][]report.Command, below []report.Result) (text string) {
	label := s.labeller(commands)
	for _, same := range commands {
		for i, c := range same {
			if s.brevity >= sampled && i == fewCommands {
				text += fmt.Sprintf("%s… and %d more\n", label(""), len(same)-i)
				break
			}
			if s.brevity < terse || !slices.ContainsFunc(below, func(r report.Result) bool { return slices.Contains(r.Commands, c) }) {
				text += label(c.Label()) + s.Colours.Bold(report.PrintableLines(c.Line)) + "\n"
			}
		}
	}
	return text
}

// labeller returns a function that indents a label, and pads it so that the text after it lines up with these commands.
func (s Layout) labeller(commands [][]report.Command) func(word string) string {
	width := len("state")
	for _, same := range commands {
		width = max(width, Columns(same[0].Label()))
	}
	return func(word string) string { return s.under() + Padded(report.Printable(word), width+2) }
}

// verdictSaysAll reports whether the host's state is only what its verdict implies: that nothing has happened to it.
func verdictSaysAll(r report.Result) bool {
	return r.HostChanged == verdict.No && r.Verdict.Row().HostChanged == verdict.No
}

// tagged reports whether a few words beside the verdict say what became of the host. Otherwise [Layout.hostState] does.
func (s Layout) tagged(r report.Result) bool {
	return s.brevity == long || s.brevity >= terse || verdictSaysAll(r)
}

// hostState says what became of a failed node's host; empty if the words beside the verdict say it, or the summary has no room.
func (s Layout) hostState(r report.Result) string {
	switch {
	case verdictSaysAll(r):
		return ""
	case s.brevity == long:
		return r.Meaning
	case s.brevity >= terse && (len(r.Commands) > 0 || r.HostChanged == verdict.No):
		return ""
	case r.Verdict == verdict.Skipped:
		return "The host is offline."
	case r.HostChanged == verdict.No:
		return "The host was not changed."
	case r.HostChanged != "" && r.Verdict.Row().HostChanged == verdict.No:
		return r.Meaning + " Earlier parts of the deploy may have changed the host."
	}
	return r.Meaning
}

// logOf is the file with the output of a group's host, or the folder if there are several; empty without one.
func logOf(group []report.Result) (log string) {
	for _, r := range group {
		if log != "" && r.Log != "" {
			return path.Dir(log) + "/"
		}
		log = cmp.Or(log, r.Log)
	}
	return log
}

// fewCommands is how many commands of one purpose the shortest summary has.
const fewCommands = 3

var changeWords = map[verdict.Changed]string{verdict.No: "host not changed", verdict.Yes: "host changed", verdict.Maybe: "host may have changed"}

func changeOf(r report.Result) string {
	if r.Verdict == verdict.Skipped {
		return "offline"
	}
	if r.Verdict == verdict.WentBack && slices.ContainsFunc(r.Profiles, func(p report.ProfileResult) bool { return p.Verdict == verdict.WentBack }) {
		return "only the profile"
	}
	if r.Verdict == verdict.WentBack && r.To != nil && r.From != nil && r.To.Running == r.From.Running && cmp.Or(r.To.Base, r.To.Running) == r.Toplevel {
		return "old secrets restored"
	}
	if r.Verdict == verdict.RolledBack {
		return "by the host"
	}
	if r.Verdict == verdict.WentBack {
		return "after a failure"
	}
	return changeWords[r.HostChanged]
}

// causes has each cause in a group once.
func (s Layout) causes(group []report.Result) (causes []Shared) {
	for _, r := range group {
		for _, cause := range report.Causes(r.Verdict, r.Reason.Whole()) {
			key := cause // the first line of an error of Nix says too little
			if !byNix(r.Verdict) {
				key = s.key(r.Node, cause) + strings.Join(r.Messages.Important().Strings(), "\n")
			}
			causes = Share(causes, r.Node, key, cause)
		}
	}
	return causes
}

func byNix(v verdict.Verdict) bool { return v == verdict.EvalFailed || v == verdict.BuildFailed }

func (s Layout) clips(r report.Result) bool {
	causeComesLater := byNix(r.Verdict) || slices.ContainsFunc(r.Messages, message.Message.IsLongOutput)
	return s.brevity == clipped && r.HostChanged == verdict.No && !causeComesLater && len(r.Messages.Important()) == 0
}

// withEndOfOutput leaves out the start of what a failed step or its undo has printed, if the summary has no room for it.
func (s Layout) withEndOfOutput(r report.Result) report.Result {
	if s.brevity < folded {
		return r
	}
	lines := 8
	if s.brevity >= sampled {
		lines = 3
	}
	r.Reason = r.Reason.EndOfOutput(lines)
	r.Notes = lists.Map(r.Notes, func(note message.Text) message.Text { return note.EndOfOutput(lines) })
	return r
}

var (
	logLine = regexp.MustCompile(`\n` + regexp.QuoteMeta(message.QuoteMark) + `.*`)
	// longBuildLog has the last eight lines of a longer log of a builder as its group.
	longBuildLog = regexp.MustCompile(`[Ll]ast \d+ log lines:(?:\n *>.*)+((?:\n *>.*){8})`)
	flakeCopy    = regexp.MustCompile(`/nix/store/[0-9a-z]{32}-source/`)
)

// shorten leaves out the lines of a cause that the summary has no room for.
func (s Layout) shorten(r report.Result, cause string) string {
	switch {
	case s.clips(r):
		return headline(cause)
	case r.Verdict == verdict.EvalFailed && s.brevity > long:
		return flakeCopy.ReplaceAllString(cause, "")
	case r.Verdict == verdict.BuildFailed && s.brevity >= sampled:
		return longBuildLog.ReplaceAllString(cause, "last 8 log lines:$1")
	case s.brevity >= sampled:
		return logLine.ReplaceAllString(cause, "")
	}
	return cause
}

// reasons shows each cause in a group once, after the nodes that have it and their verdict.
func (s Layout) reasons(group []report.Result) string {
	v := group[0].Verdict
	var b strings.Builder
	for _, c := range s.causes(group) {
		text, nodes := s.shorten(group[0], c.text), c.Nodes
		if c.varies {
			text, nodes = text+"\nsimilar: "+s.list(nodes[1:]), nodes[:1]
		}
		if v == verdict.EvalFailed {
			first := slices.IndexFunc(group, func(r report.Result) bool { return r.Node == nodes[0] })
			text += s.shorten(group[0], s.trace(nodes, group[first].Reason.Whole()))
		}
		text = s.withSettingsInLines(text, s.under())
		word := s.verdict(v)
		if s.brevity > long { // the long form has it in its table
			word += andRebooted(group[0])
		}
		if change := changeOf(group[0]); change != "" && s.tagged(group[0]) {
			word += " (" + change + ")"
		}
		names := strings.TrimSuffix(Flow("", s.list(nodes), "", s.Width), "\n")
		last := strings.LastIndex(names, "\n") + 1
		above, head := names[:last], Padded(names[last:], s.names)+"  "+word
		if s.Width > 0 && Columns(head) > s.Width {
			above, head = names+"\n", s.under()+word
		}
		// A cause that doesn't fit beside its verdict reads better below it, if that takes no more rows.
		beside, below := Flow(head+"  ", text, s.under(), s.Width), head+"\n"+Flow(s.under(), text, s.under(), s.Width)
		if strings.Count(below, "\n") <= strings.Count(beside, "\n") {
			beside = below
		}
		b.WriteString(above + beside)
	}
	return b.String()
}

// trace shows how Nix reached an error for the first of the nodes. A short summary has only the
// innermost frame, and only if the error names no file. That of an assertion is always in nixpkgs.
func (s Layout) trace(nodes []string, reason string) string {
	cause, frames := report.SplitTrace(reason)
	if len(frames) == 0 || s.brevity > long && (strings.Contains(cause, ".nix") || strings.Contains(cause, "Failed assertions")) {
		return ""
	}
	if s.brevity > long {
		frames = frames[len(frames)-1:]
	}
	if len(nodes) > 1 {
		frames[0] = "for " + nodes[0] + ": " + frames[0]
	}
	return "\n" + strings.Join(frames, "\n")
}

// Failures explains the nodes that a verb without a deploy could not ask, with an empty line after
// each group.
func (s Layout) Failures(results []report.Result) string {
	for _, r := range results {
		s.names = max(s.names, Columns(r.Node))
	}
	var b strings.Builder
	for _, group := range byAdvice(results) {
		b.WriteString(s.failure(group, nil) + "\n")
	}
	return b.String()
}
