package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// statusTable shows a row for each host, the worst last. Hosts with the same trouble share the commands below their rows.
func statusTable(all []report.Status, s report.Summary, verbose bool, on Layout) string {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b report.Status) int { return cmp.Compare(severity(a), severity(b)) })
	rows := [][]string{{"NODE", "STATE", "GEN", "DETAILS"}}
	below := map[int]string{}
	for _, group := range report.GroupBy(all, func(st report.Status) string { return troubleOf(st, verbose) }) {
		for i, st := range group {
			gist, lines := gistOf(st), strings.Join(statusLines(st, verbose), "\n")
			if first, _, isLong := strings.Cut(gist, "\n"); isLong && i > 0 && gist == gistOf(group[i-1]) {
				gist = first + ", as above"
			}
			rows = append(rows, []string{st.Node, on.state(st), cmp.Or(Number(runningGeneration(st)), "-"), gist})
			if lines != "" {
				below[len(rows)-1] = Flow("  ", lines, "  ", on.Width)
			}
		}
		if group[0].Verdict == "" {
			below[len(rows)-1] += on.statusAdvice(group)
		}
	}
	var answered, failed []report.Result
	for _, st := range all {
		if st.Verdict != "" {
			failed = append(failed, report.Result{Node: st.Node, Verdict: st.Verdict, Reason: message.Of(st.Reason), Notes: message.Each(st.Notes...), Next: st.Next, Commands: st.Commands})
			continue
		}
		answered = append(answered, report.Result{Node: st.Node, Notes: message.Each(st.Notes...)})
	}
	notes := on.notes("", answered)
	if notes != "" {
		notes = "\n" + notes
	}
	return wrappedTable(rows, below, on.Width) + notes + "\n" + on.Failures(failed) + Flow("", statusEnding(all, s), "", on.Width)
}

// runningGeneration is 0 if the running system has no generation, as after a failed deploy.
func runningGeneration(st report.Status) int {
	running := cmp.Or(st.Base, st.Running)
	if running == st.Profile || len(st.Generations) == 0 {
		return st.Generation
	}
	for _, g := range slices.Backward(st.Generations) {
		if g.System == running {
			return g.Number
		}
	}
	return 0
}

// troubleOf is equal for the hosts whose details are shown together.
func troubleOf(st report.Status, verbose bool) string {
	if verbose || st.Verdict != "" {
		return "node " + st.Node
	}
	var worst []string
	for _, f := range st.Findings {
		if f.Condition == st.Condition && st.Condition == report.Broken {
			worst = append(worst, f.Text)
		}
	}
	return fmt.Sprint(st.Condition, worst, st.Next, len(st.Commands) > 0)
}

// statusAdvice has the next step and the commands for hosts with the same trouble.
func (s Layout) statusAdvice(group []report.Status) (text string) {
	advised := lists.Map(group, func(st report.Status) report.Result { return report.Result{Node: st.Node, Commands: st.Commands} })
	commands := jointCommands(advised)
	if label, next := s.labeller(commands), group[0].Next; next != "" {
		if len(group) > 1 {
			next = strings.Join(report.NodesOf(advised), ", ") + ": " + next
		}
		text = Flow(label("next"), next, label(""), s.prose())
	}
	return text + s.commands(commands, nil)
}

// wrappedTable is a table whose last column continues on further lines, so that nothing is cut off. Quoted lines there get the
// whole width. below has the text that follows a row, by its index.
func wrappedTable(rows [][]string, below map[int]string, width int) string {
	last := len(rows[0]) - 1
	widths := columnWidths(rows)[:last]
	var b strings.Builder
	for n, row := range rows {
		head := ""
		for i, width := range widths {
			head += Padded(row[i], width+2)
		}
		under := strings.Repeat(" ", Columns(head))
		if len(under) > width*2/3 { // long names leave no room for a column
			under = "    "
		}
		for line := range strings.SplitSeq(row[last], "\n") {
			if strings.HasPrefix(line, message.QuoteMark) && head == under {
				b.WriteString(Flow("", line, "", width))
				continue
			}
			b.WriteString(Flow(head, line, under, width))
			head = under
		}
		b.WriteString(below[n])
	}
	return b.String()
}

// severity is higher for a host with worse news.
func severity(st report.Status) int {
	switch st.Verdict {
	case "":
		return 2 * st.Condition.Rank()
	case verdict.Skipped:
		return 1
	}
	return 2 * (report.Broken.Rank() + 1)
}

// stateWord says how a host is. One that was not compared with the map is not called as wanted.
func stateWord(st report.Status) string {
	switch {
	case st.Verdict != "":
		return string(st.Verdict)
	case st.Condition.Rank() > report.Fine.Rank():
		return strings.ReplaceAll(string(st.Condition), "-", " ")
	case !wasCompared(st):
		return "seen"
	}
	return "up to date"
}

func (s Layout) state(st report.Status) string {
	switch word := report.Printable(stateWord(st)); {
	case st.Verdict != "":
		return s.verdict(st.Verdict)
	case st.Condition == report.Broken:
		return s.Colours.Bad(word)
	case st.Condition.Rank() > report.Fine.Rank():
		return s.Colours.Unknown(word)
	default:
		return s.Colours.Good(word)
	}
}

// gistOf says why a host is as it is or, without a finding, what it runs. The first finding shares its line with those that have no
// quote, and the quotes follow.
func gistOf(st report.Status) string {
	var texts []string
	var below string
	for i, f := range st.Findings {
		if f.Condition == report.Outdated && st.Condition != report.Outdated {
			f.Text = string(report.Outdated) // what it runs is the lesser news
		}
		switch text, quote := report.Printable(f.Text), quoted(f.Quote); {
		case i > 0 && quote != "":
			below += "\n" + text + quote
		case strings.HasPrefix(quote, "\n"):
			texts, below = append(texts, text), quote
		default:
			texts = append(texts, text+quote)
		}
	}
	return cmp.Or(strings.Join(slices.Compact(texts), "; ")+below, report.Printable(st.Provenance()))
}

// quoted follows a finding: on its line if the quote is one short line, and otherwise below it.
func quoted(quote string) string {
	lines := strings.Split(report.PrintableLines(storeHash.ReplaceAllString(strings.TrimSpace(quote), "…-")), "\n")
	if len(lines) == 1 && len(lines[0]) < 40 {
		return strings.TrimSuffix(": "+lines[0], ": ")
	}
	return message.Lines(lines...).Whole()
}

// statusEnding counts the hosts by state. all has the worst last.
func statusEnding(all []report.Status, s report.Summary) string {
	good, what := 0, "answered"
	var others []Shared
	for _, st := range all {
		if wasCompared(st) {
			what = Matching(st.LeftOut)
		}
		if severity(st) <= 0 {
			good++
		} else {
			others = Share(others, st.Node, report.Printable(countedAs(st)), "")
		}
	}
	if !slices.ContainsFunc(all, wasCompared) { // a broken host has answered too
		good = len(slices.DeleteFunc(slices.Clone(all), func(st report.Status) bool { return st.Verdict != "" }))
	}
	text := report.Counted(len(all), "node") + " " + what
	if good < len(all) {
		text = fmt.Sprintf("%d of %s", good, text)
	}
	for _, state := range others {
		text += fmt.Sprintf(", %d %s", len(state.Nodes), state.Key)
	}
	if s.Interrupted {
		text = "interrupted: " + text
	}
	return text + ", in " + duration(s.Seconds)
}

// countedAs is the word for a host's state after a number.
func countedAs(st report.Status) string {
	if st.Condition == report.AwaitsReboot {
		return "to reboot"
	}
	return stateWord(st)
}

// statusLines returns what a broken host's row lacks or, if verbose is set, all that is known about any host.
// What matters most comes last, near to the prompt.
func statusLines(st report.Status, verbose bool) []string {
	if st.Verdict != "" || (!verbose && st.Condition != report.Broken) {
		return nil
	}
	isNote := func(remark string) bool { return slices.Contains(st.Notes, remark) }
	if !verbose {
		rest := st.Host
		rest.FailedUnits, rest.Restarting, rest.OpenSteps, rest.RebootPending, rest.Specialisation = nil, nil, nil, nil, ""
		return slices.DeleteFunc(rest.Remarks(), isNote)
	}
	var lines []string
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if st.Running != "" || len(st.Profiles) == 0 {
		lines = generationLines(st)
		say("running: %s", cmp.Or(st.Running, "no NixOS system"))
		for _, other := range []struct{ what, system string }{
			{"booted", st.Booted}, {"profile", st.Profile}, {"boot entry", st.BootEntry}, {"target", st.Wanted},
		} {
			if other.system != "" {
				say("%s: %s", other.what, other.system)
			}
		}
		if st.BootEntry == "" && st.Container == "" {
			say("boot entry: unreadable")
		}
	}
	lines = append(lines, profileLines(st)...)
	for _, o := range st.Origins {
		say("%s", st.Story(o))
	}
	for _, r := range earlierRuns(st) {
		say("run %s", r)
	}
	if should := st.ShouldRun(); should != "" {
		say("%s", should)
	}
	lines = append(lines, besideLines(st)...)
	for _, drift := range systemDrift(st) {
		say("drift: %s", drift)
	}
	return append(lines, slices.DeleteFunc(st.Remarks(), isNote)...)
}

// earlierRuns returns the records of earlier deploys.
func earlierRuns(st report.Status) []string {
	runs, last := slices.Clone(st.Runs), cmp.Or(st.LastRun, &host.Run{})
	if code, _ := strconv.Atoi(last.ExitStatus); code > 0 && last.Name == host.Activating && len(runs) > 0 {
		runs[len(runs)-1] = fmt.Sprintf("%s: the activation failed (exit code %d)", last.ID, code)
	}
	return runs
}

// generationLines lists the generations, the newest first.
func generationLines(st report.Status) []string {
	// If all systems of a flake have one name, show their hashes, too.
	systems := map[string]string{}
	alike := map[string]bool{}
	for _, g := range st.Generations {
		name := NamedSystem(g.System, g.Label)
		if first, ok := systems[name]; ok && first != g.System {
			alike[name] = true
		}
		systems[name] = g.System
	}
	var lines []string
	for _, g := range slices.Backward(st.Generations) {
		var marks []string
		for _, mark := range []struct{ word, system string }{{"target", st.Wanted}, {"runs", cmp.Or(st.Base, st.Running)}, {"boots", st.BootEntry}} {
			if g.System == mark.system {
				marks = append(marks, mark.word)
			}
		}
		name := NamedSystem(g.System, g.Label)
		if alike[name] {
			name += " " + ShortHash(g.System)
		}
		line := fmt.Sprintf("generation %d of %s: %s", g.Number, g.Time.UTC().Format("2006-01-02 15:04 MST"), name)
		if len(marks) > 0 {
			line += " (" + strings.Join(marks, ", ") + ")"
		}
		lines = append(lines, line)
	}
	return lines
}

func Number(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}
