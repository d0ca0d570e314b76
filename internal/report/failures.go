package report

import (
	"cmp"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Group has the nodes with the same verdict, in list order.
type Group struct {
	Verdict verdict.Verdict `json:"verdict"`
	Nodes   []string        `json:"nodes"`
}

// GroupByVerdict groups the nodes that are not as wanted by verdict, in the order of their first nodes.
func GroupByVerdict(results []Result) []Group {
	var groups []Group
	for _, same := range GroupBy(results, func(r Result) verdict.Verdict { return r.Verdict }) {
		if v := same[0].Verdict; v.ExitCode() != verdict.ExitGood {
			groups = append(groups, Group{Verdict: v, Nodes: nodesOf(same)})
		}
	}
	return groups
}

func nodesOf(results []Result) []string {
	var nodes []string
	for _, r := range results {
		nodes = append(nodes, r.Node)
	}
	return nodes
}

// badness is higher for worse news: a host that was changed and is not as wanted needs somebody
// now, and a host that may be an impostor matters more than one that is down.
func badness(r Result) int {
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
func byAdvice(results []Result) [][]Result {
	groups := GroupBy(results, func(r Result) [4]string {
		return [4]string{string(r.Verdict), string(r.HostChanged), r.Meaning, r.Next}
	})
	slices.SortStableFunc(groups, func(a, b []Result) int { return cmp.Compare(badness(a[0]), badness(b[0])) })
	return groups
}

// under indents what belongs to a node. Long names must not take the room of commands.
func (s screen) under() string { return strings.Repeat(" ", min(s.names, 6)+2) }

// failure explains a group of [byAdvice]: the cause, the state of the host, and what to do. below are
// the results that follow it.
func (s screen) failure(group, below []Result) string {
	r, under, commands := group[0], s.under(), jointCommands(group)
	label := s.labeller(commands)
	text := s.reasons(group)
	if state := s.hostState(r); state != "" {
		text += flow(label("state"), state, label(""), s.prose())
	}
	for _, r := range group {
		for _, row := range s.profileRows(r) {
			if s.brevity > long && s.brevity < sampled { // the long form has them in its table
				text += flow(under+row[0]+"  "+row[1]+"  ", row[2], under, s.width)
			}
		}
	}
	for _, note := range s.noteTexts(group, "", false) {
		text += flow(label("note"), note, label(""), s.width)
	}
	// One command only runs again; several are the verdict's advice, filled in. A command that removes a key needs its warning.
	general := len(commands) == 0 || (s.brevity < terse && len(commands) == 1)
	if r.Next != "" && !s.clips(r) && (s.brevity == long || r.Verdict == verdict.HostKeyRefused || general || r.Next != r.Verdict.Row().Next) {
		text += flow(label("next"), r.Next, label(""), s.prose())
	}
	text += s.commands(commands, below)
	if log := logOf(group); log != "" && s.brevity < terse {
		text += s.logLine(label("log"), Printable(log))
	}
	return text
}

// logLine shows the path of a log after its label. It gives up the indentation if that makes the path fit on the line.
func (s screen) logLine(label, log string) string {
	if rest, ok := strings.CutPrefix(log, s.home+"/"); ok && s.home != "" && s.brevity > long {
		log = "~/" + rest
	}
	for _, head := range []string{label, s.under() + "log  ", "log  "} {
		if columns(head+log) <= s.width {
			return head + log + "\n"
		}
	}
	return label + log + "\n"
}

// commands shows each command on a line of its own, however long that is. A terse summary leaves out those that
// the results below repeat.
func (s screen) commands(commands [][]Command, below []Result) (text string) {
	label := s.labeller(commands)
	for _, same := range commands {
		for i, c := range same {
			if s.brevity >= sampled && i == fewCommands {
				text += fmt.Sprintf("%s… and %d more\n", label(""), len(same)-i)
				break
			}
			if s.brevity < terse || !slices.ContainsFunc(below, func(r Result) bool { return slices.Contains(r.Commands, c) }) {
				text += label(c.Label()) + s.colours.Bold(PrintableLines(c.Line)) + "\n"
			}
		}
	}
	return text
}

// labeller returns a function that indents a label, and pads it so that the text after it lines up with these commands.
func (s screen) labeller(commands [][]Command) func(word string) string {
	width := len("state")
	for _, same := range commands {
		width = max(width, columns(same[0].Label()))
	}
	return func(word string) string { return s.under() + padded(Printable(word), width+2) }
}

// labels has the words for people where they differ from a purpose, which scripts may depend on.
var labels = map[string]string{"again": "retry", "go back": "roll back", "look": "inspect", "make room": "clean up", "longer": "or wait", "protect": "fix"}

// Label says in a word or two what the command is for.
func (c Command) Label() string { return cmp.Or(labels[c.Purpose], c.Purpose) }

// tagged reports whether a few words beside the verdict say what became of the host. Otherwise [screen.hostState] does.
func (s screen) tagged() bool { return s.brevity == long || s.brevity >= terse }

// hostState says what became of a failed node's host; empty if the summary has no room for it.
func (s screen) hostState(r Result) string {
	switch {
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
func logOf(group []Result) (log string) {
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

func changeOf(r Result) string {
	if r.Verdict == verdict.Skipped {
		return "offline"
	}
	if r.Verdict == verdict.WentBack && slices.ContainsFunc(r.Profiles, func(p ProfileResult) bool { return p.Verdict == verdict.WentBack }) {
		return "profile rolled back"
	}
	if r.Verdict == verdict.WentBack && r.To != nil && r.From != nil && r.To.Running == r.From.Running && cmp.Or(r.To.Base, r.To.Running) == r.Toplevel {
		return "old secrets restored"
	}
	if r.Verdict == verdict.RolledBack || r.Verdict == verdict.WentBack {
		return "back on the old system"
	}
	return changeWords[r.HostChanged]
}

// causes has each cause in a group once.
func (s screen) causes(group []Result) (causes []shared) {
	for _, r := range group {
		for _, cause := range Causes(r.Verdict, r.Reason) {
			key := cause // the first line of an error of Nix says too little
			if !byNix(r.Verdict) {
				key = s.key(r.Node, cause)
			}
			causes = share(causes, r.Node, key, cause)
		}
	}
	return causes
}

func byNix(v verdict.Verdict) bool { return v == verdict.EvalFailed || v == verdict.BuildFailed }

func (s screen) clips(r Result) bool {
	return s.brevity == clipped && r.HostChanged == verdict.No && !byNix(r.Verdict)
}

var (
	logLine = regexp.MustCompile(`\n` + regexp.QuoteMeta(verdict.QuoteMark) + `.*`)
	// longBuildLog has the last eight lines of a longer log of a builder as its group.
	longBuildLog = regexp.MustCompile(`[Ll]ast \d+ log lines:(?:\n *>.*)+((?:\n *>.*){8})`)
	flakeCopy    = regexp.MustCompile(`/nix/store/[0-9a-z]{32}-source/`)
)

// shorten leaves out the lines of a cause that the summary has no room for.
func (s screen) shorten(r Result, cause string) string {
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
func (s screen) reasons(group []Result) string {
	v := group[0].Verdict
	var b strings.Builder
	for _, c := range s.causes(group) {
		text, nodes := s.shorten(group[0], c.text), c.nodes
		if c.varies {
			text, nodes = text+"\nsimilar: "+s.list(nodes[1:]), nodes[:1]
		}
		if v == verdict.EvalFailed {
			first := slices.IndexFunc(group, func(r Result) bool { return r.Node == nodes[0] })
			text += s.shorten(group[0], s.trace(nodes, group[first].Reason))
		}
		word := s.verdict(v)
		if change := changeOf(group[0]); change != "" && s.tagged() {
			word += " (" + change + ")"
		}
		names := strings.TrimSuffix(flow("", s.list(nodes), "", s.width), "\n")
		last := strings.LastIndex(names, "\n") + 1
		above, head := names[:last], padded(names[last:], s.names)+"  "+word
		if s.width > 0 && columns(head) > s.width {
			above, head = names+"\n", s.under()+word
		}
		// A cause that doesn't fit beside its verdict reads better below it, if that takes no more rows.
		beside, below := flow(head+"  ", text, s.under(), s.width), head+"\n"+flow(s.under(), text, s.under(), s.width)
		if strings.Count(below, "\n") <= strings.Count(beside, "\n") {
			beside = below
		}
		b.WriteString(above + beside)
	}
	return b.String()
}

// trace shows how Nix reached an error for the first of the nodes. A short summary has only the
// innermost frame, and only if the error names no file. That of an assertion is always in nixpkgs.
func (s screen) trace(nodes []string, reason string) string {
	cause, frames := splitTrace(reason)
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

// failures explains the nodes that a verb without a deploy could not ask, with an empty line after
// each group.
func (s screen) failures(results []Result) string {
	for _, r := range results {
		s.names = max(s.names, columns(r.Node))
	}
	var b strings.Builder
	for _, group := range byAdvice(results) {
		b.WriteString(s.failure(group, nil) + "\n")
	}
	return b.String()
}
