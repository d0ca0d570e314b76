package report

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// statusTable shows a line for each host and, below, details of those that need them.
func statusTable(all []Status, s Summary, verbose bool, on screen) string {
	var b strings.Builder
	rows := [][]string{{"NODE", "STATE", "GENERATION", "RUNS", "BOOTS"}}
	good, what := 0, "seen"
	for _, st := range all {
		word := "as wanted"
		if st.Wanted != "" {
			what = matching(st.LeftOut)
		}
		switch {
		case st.Verdict != "":
			word = on.verdict(st.Verdict)
		case len(st.Drift) > 0:
			word = on.colours.Bad("drift")
		case st.Wanted == "":
			word = "seen"
		case len(st.LeftOut) > 0:
			word = sameSystem
		}
		if st.Verdict == "" && len(st.Drift) == 0 {
			good++
			word = on.colours.Good(word)
		}
		rows = append(rows, []string{st.Node, word, cmp.Or(number(st.Generation), "-"), on.system(st.Node, cmp.Or(Printable(systemName(st.Running)), "-")), on.system(st.Node, boots(st))})
	}
	b.WriteString(Table(rows, cmp.Or(on.width, unlimited)))
	b.WriteString(originTable(all, cmp.Or(on.width, unlimited)))
	// The worst news come last.
	all = slices.Clone(all)
	slices.SortStableFunc(all, func(a, b Status) int { return cmp.Compare(severity(a), severity(b)) })
	var failed []Result
	for _, st := range all {
		if st.Verdict != "" {
			failed = append(failed, Result{Node: st.Node, Verdict: st.Verdict, Reason: st.Reason})
			st.Reason = ""
		}
		if lines := statusLines(st, verbose); len(lines) > 0 {
			fmt.Fprintf(&b, "\n%s:\n%s", st.Node, flow("  ", strings.Join(lines, "\n"), "  ", on.width))
		}
	}
	b.WriteString("\n" + on.failures(failed) + flow("", ending(len(all), good, what, s), "", on.width))
	return b.String()
}

// system leaves out on a terminal the part of a system's name that only repeats its node.
func (s screen) system(node, name string) string {
	if s.width == 0 {
		return name
	}
	return strings.TrimPrefix(name, "nixos-system-"+node+"-")
}

// severity is higher for a host with worse news.
func severity(st Status) int {
	switch {
	case st.Verdict != "":
		return 2
	case len(st.Drift) > 0:
		return 1
	}
	return 0
}

// fewGenerations is how many of a host's generations are shown without --verbose.
const fewGenerations = 5

// statusLines returns the details of a host. For a host that is as wanted these are only
// problems, unless verbose is set. What matters most comes last, near to the prompt.
func statusLines(st Status, verbose bool) []string {
	var lines []string
	say := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	details := st.Verdict == "" && (verbose || len(systemDrift(st)) > 0)
	if details {
		lines = append(lines, generationLines(st, verbose)...)
		say("running: %s", cmp.Or(st.Running, "no NixOS system"))
		for _, other := range []struct{ what, system string }{
			{"booted", st.Booted}, {"profile", st.Profile}, {"boot entry", st.BootEntry}, {"wanted", st.Wanted},
		} {
			if other.system != "" && (verbose || other.system != st.Running) {
				say("%s: %s", other.what, other.system)
			}
		}
		if st.BootEntry == "" && st.Container == "" {
			say("boot entry: unreadable")
		}
	}
	for _, o := range st.Origins {
		if verbose || o.System != st.Running { // the table has that one
			say("%s", st.Story(o))
		}
	}
	if len(st.LeftOut) > 0 {
		say("left out: %s", strings.Join(st.LeftOut, ", "))
	}
	for _, note := range st.Notes {
		say("note: %s", note)
	}
	for _, r := range notableRuns(st, verbose) {
		say("run %s", r)
	}
	lines = append(lines, st.Remarks()...)
	switch {
	case st.Wanted == "" || st.WantedSpecialisation == st.Specialisation || !details:
	case st.WantedSpecialisation == "":
		say("should run the base system")
	default:
		say("should run the specialisation %q", st.WantedSpecialisation)
	}
	lines = append(lines, besideLines(st, verbose)...)
	for _, drift := range systemDrift(st) {
		say("drift: %s", drift)
	}
	if st.Reason != "" {
		say("%s", st.Reason)
	}
	return lines
}

// boots describes the boot entry in the table. It compares instead of naming the system if it
// can: two names are wider than a terminal, and a rebuilt system keeps its name.
func boots(st Status) string {
	running, booting := systemName(st.Running), systemName(st.BootEntry)
	switch {
	case st.BootEntry != "" && st.BootEntry == st.Running:
		return "the same system"
	case st.BootEntry != "" && st.BootEntry == st.Base:
		return "its base system"
	case booting != "" && booting == running:
		return "another system"
	}
	return cmp.Or(Printable(booting), "-")
}

// notableRuns returns the records of earlier deploys to show: the last one, unless it succeeded
// and the host is as wanted, or all of them.
func notableRuns(st Status, all bool) []string {
	well := st.LastRun != nil && st.LastRun.State == "ended" && st.LastRun.ExitStatus == "0"
	switch {
	case all || len(st.Runs) == 0:
		return st.Runs
	case well && len(systemDrift(st)) == 0:
		return nil
	}
	return st.Runs[len(st.Runs)-1:]
}

// generationLines lists the generations, the newest first.
func generationLines(st Status, all bool) []string {
	// If all systems of a flake have one name, show their hashes, too.
	systems := map[string]string{}
	alike := map[string]bool{}
	for _, g := range st.Generations {
		name := named(g.System, g.Label)
		if first, ok := systems[name]; ok && first != g.System {
			alike[name] = true
		}
		systems[name] = g.System
	}
	var lines []string
	for i, g := range slices.Backward(st.Generations) {
		if !all && len(lines) == fewGenerations {
			lines = append(lines, fmt.Sprintf("… and %d older", i+1))
			break
		}
		var marks []string
		for _, mark := range []struct{ word, system string }{{"wanted", st.Wanted}, {"runs", cmp.Or(st.Base, st.Running)}, {"boots", st.BootEntry}} {
			if g.System == mark.system {
				marks = append(marks, mark.word)
			}
		}
		name := named(g.System, g.Label)
		if alike[name] {
			name += " " + shortHash(g.System)
		}
		line := fmt.Sprintf("generation %d of %s: %s", g.Number, g.Time.Format("2006-01-02 15:04"), name)
		if len(marks) > 0 {
			line += " (" + strings.Join(marks, ", ") + ")"
		}
		lines = append(lines, line)
	}
	return lines
}

func number(n int) string {
	if n == 0 {
		return ""
	}
	return fmt.Sprint(n)
}
