package screen

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/steps/drift"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// statusTable shows a line for each host, the worst last, and below them the details of those that are broken.
func statusTable(all []report.Status, s report.Summary, verbose bool, on Layout) string {
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b report.Status) int { return cmp.Compare(severity(a), severity(b)) })
	rows := [][]string{{"NODE", "STATE", "GEN", "DETAILS"}}
	var answered, failed []report.Result
	var details string
	for _, st := range all {
		rows = append(rows, []string{st.Node, on.state(st), cmp.Or(Number(runningGeneration(st)), "-"), gistOf(st)})
		if st.Verdict != "" {
			failed = append(failed, report.Result{Node: st.Node, Verdict: st.Verdict, Reason: message.Of(st.Reason), Notes: message.Each(st.Notes...), Next: st.Next, Commands: st.Commands})
			continue
		}
		notes := st.Notes
		if len(st.LeftOut) > 0 {
			notes = append(slices.Clip(notes), "left out: "+strings.Join(st.LeftOut, ", "))
		}
		answered = append(answered, report.Result{Node: st.Node, Notes: message.Each(notes...)})
	}
	for _, group := range report.GroupBy(all, func(st report.Status) string { return troubleOf(st, verbose) }) {
		if group[0].Verdict == "" {
			details += on.statusDetails(group, verbose)
		}
	}
	notes := on.notes("", answered)
	if notes != "" {
		notes = "\n" + notes
	}
	return wrappedTable(rows, on.Width) + notes + details + "\n" + on.Failures(failed) + Flow("", statusEnding(all, s), "", on.Width)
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
		if f.Condition == st.Condition {
			worst = append(worst, f.Text)
		}
	}
	return fmt.Sprint(st.Condition, worst, st.Next, len(st.Commands) > 0)
}

// statusDetails is what follows the table about hosts with the same trouble, ending with the commands that help. It is empty if the
// table says it all.
func (s Layout) statusDetails(group []report.Status, verbose bool) (text string) {
	var blocks []Shared
	var advised []report.Result
	for _, st := range group {
		lines := statusLines(st, verbose)
		if s.Width > 0 && !verbose && st.Condition == report.Broken {
			lines = briefStatusLines(st)
		}
		if block := strings.Join(lines, "\n"); block != "" {
			blocks = Share(blocks, st.Node, block, block)
		}
		advised = append(advised, report.Result{Node: st.Node, Commands: st.Commands})
	}
	for _, block := range blocks {
		under := "  "
		if len(block.Nodes) < len(group) {
			text += Flow(under, strings.Join(block.Nodes, ", ")+":", under, s.Width)
			under += "  "
		}
		text += Flow(under, block.text, under, s.Width)
	}
	commands := jointCommands(advised)
	if label := s.labeller(commands); group[0].Next != "" {
		text += Flow(label("next"), group[0].Next, label(""), s.prose())
	}
	text += s.commands(commands, nil)
	if text == "" {
		return ""
	}
	return "\n" + Flow("", strings.Join(report.NodesOf(advised), ", ")+":", "", s.Width) + text
}

// briefStatusLines are those details of a broken host that its row in the table lacks.
func briefStatusLines(st report.Status) (lines []string) {
	if origin := st.Provenance(); len(st.Origins) > 0 {
		lines = append(lines, "runs "+origin)
	}
	if should := st.ShouldRun(); should != "" {
		lines = append(lines, should)
	}
	isInRow := func(item drift.Item) bool { return item.ClosedBy == "" }
	if slices.ContainsFunc(drift.Differing(st.Beside), func(item drift.Item) bool { return !isInRow(item) }) {
		lines = append(lines, besideLines(st, false)...)
	}
	rest := st.Host
	rest.FailedUnits, rest.Restarting, rest.OpenSteps, rest.RebootPending = nil, nil, nil, nil
	return append(lines, rest.Remarks()...)
}

// wrappedTable is a table whose last column continues on further lines, so that nothing is cut off.
func wrappedTable(rows [][]string, width int) string {
	last := len(rows[0]) - 1
	widths := make([]int, last)
	for _, row := range rows {
		for i := range widths {
			widths[i] = max(widths[i], Columns(row[i]))
		}
	}
	var b strings.Builder
	for _, row := range rows {
		head := ""
		for i, width := range widths {
			head += Padded(row[i], width+2)
		}
		under := strings.Repeat(" ", Columns(head))
		if len(under) > width*2/3 { // long names leave no room for a column
			under = "    "
		}
		b.WriteString(Flow(head, row[last], under, width))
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

// stateWord says how a host is. One that was not compared with the map, or only in part, is not called as wanted.
func stateWord(st report.Status) string {
	switch {
	case st.Verdict != "":
		return string(st.Verdict)
	case st.Condition.Rank() > report.Fine.Rank():
		return strings.ReplaceAll(string(st.Condition), "-", " ")
	case !wasCompared(st), st.SecretsUnread:
		return "seen"
	case len(st.LeftOut) > 0:
		return SameSystem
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

// gistOf says why a host is as it is or, without a finding, what it runs. A finding with a quote has a line of its own.
func gistOf(st report.Status) string {
	var gist, separator string
	for _, f := range st.Findings {
		if f.Condition == report.Outdated && st.Condition != report.Outdated {
			f.Text = string(report.Outdated) // what it runs is the lesser news
		}
		if f.Quote != "" {
			gist = strings.TrimPrefix(gist+"\n", "\n") + report.Printable(f.Text+": "+strings.Join(strings.Fields(f.Quote), " "))
			separator = "\n"
			continue
		}
		gist += separator + report.Printable(f.Text)
		separator = "; "
	}
	return cmp.Or(gist, report.Printable(st.Provenance()))
}

// statusEnding counts the hosts by state. all has the worst last.
func statusEnding(all []report.Status, s report.Summary) string {
	good, what := 0, "answered"
	var others []Shared
	for _, st := range all {
		if wasCompared(st) {
			what = Matching(st.LeftOut)
		}
		if partly := st.SecretsUnread && wasCompared(st); severity(st) <= 0 && !partly {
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

// statusLines returns the details of a host that is broken or, if verbose is set, all that is known about any host.
// What matters most comes last, near to the prompt.
func statusLines(st report.Status, verbose bool) []string {
	if !verbose && st.Condition != report.Broken {
		return nil
	}
	var lines []string
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if verbose && (st.Running != "" || len(st.Profiles) == 0) {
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
		if verbose || o.System == st.Running {
			say("%s", st.Story(o))
		}
	}
	for _, r := range notableRuns(st, verbose) {
		say("run %s", r)
	}
	if should := st.ShouldRun(); should != "" {
		say("%s", should)
	}
	lines = append(lines, besideLines(st, verbose)...)
	for _, drift := range systemDrift(st) {
		say("drift: %s", drift)
	}
	return append(lines, st.Remarks()...)
}

// notableRuns returns the records of earlier deploys to show: the last one, unless it succeeded
// and the host is as wanted, or all of them.
func notableRuns(st report.Status, all bool) []string {
	if len(st.Runs) == 0 {
		return nil
	}
	runs, last := slices.Clone(st.Runs), cmp.Or(st.LastRun, &host.Run{})
	well := last.State == "ended" && last.ExitStatus == "0"
	if code, _ := strconv.Atoi(last.ExitStatus); code > 0 && last.Name == host.Activating {
		runs[len(runs)-1] = fmt.Sprintf("%s: the activation failed (exit code %d)", last.ID, code)
	}
	switch {
	case all:
		return runs
	case well && len(systemDrift(st)) == 0:
		return nil
	}
	return runs[len(runs)-1:]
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
