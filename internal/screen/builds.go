package screen

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/charmbracelet/x/ansi"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const (
	// widestBuild and widestPhase leave room for a log line at 80 columns.
	widestBuild = 28
	widestPhase = 12
	// A log gets a line for each build that has run for longBuild, and a sign of life after longSilence.
	longBuild   = 30 * time.Second
	longSilence = 5 * time.Minute
)

// showBuilds gives each machine that builds a task of its own.
func (b *Board) showBuilds(p report.Progress) {
	machine := p.Builds.Machine
	i := slices.IndexFunc(b.tasks, func(t *task) bool { return machine != "" && t.machine() == machine })
	if plain := b.find(p.Node, p.Phase); i < 0 && plain >= 0 && (machine == "" || b.tasks[plain].builds == nil) {
		i = plain
	}
	if i < 0 {
		i = len(b.tasks)
		b.tasks = append(b.tasks, &task{node: p.Node, phase: p.Phase, since: p.Time})
	}
	b.tasks[i].builds, b.tasks[i].text = p.Builds, p.Builds.Summary()
	if machine != "" && p.Builds.Ended {
		b.tasks = slices.Delete(b.tasks, i, i+1)
	}
}

// machine names the build host whose builds the task shows, if any.
func (t *task) machine() string {
	if t.builds == nil {
		return ""
	}
	return t.builds.Machine
}

// buildRows returns the rows below each task. The tasks share the room evenly.
func (b *Board) buildRows(now time.Time, room int) map[*task][]string {
	rows := map[*task][]string{}
	builders := slices.DeleteFunc(slices.Clone(b.tasks), func(t *task) bool { return t.builds == nil })
	for i, t := range slices.Backward(builders) { // the oldest gets what is left over
		share := max(0, room) / (i + 1)
		activities, nodes := activityRows(t.builds.Running, now), b.nodeRows(*t.builds)
		activities = fitRows(activities, max(share-len(nodes), (share+1)/2))
		rows[t] = append(activities, fitRows(nodes, share-len(activities))...)
		room -= len(rows[t])
	}
	return rows
}

// fitRows keeps the first rows, and counts the others if there is room for that.
func fitRows(rows []string, room int) []string {
	if len(rows) <= room || room < 2 {
		return rows[:min(len(rows), room)]
	}
	return append(rows[:room-1], fmt.Sprintf("  … and %d more", len(rows)-room+1))
}

func activityRows(running []building.Activity, now time.Time) (rows []string) {
	var names, phases int
	for _, a := range running {
		names = min(max(names, Columns(headline(a.Name))), widestBuild)
		phases = min(max(phases, Columns(headline(a.Phase))), widestPhase)
	}
	cell := func(text string, width int) string { return Padded(ansi.Truncate(headline(text), width, "…"), width) }
	for _, a := range running {
		age := fmt.Sprintf("%5s", max(0, now.Sub(a.Since)).Truncate(time.Second))
		facts := building.Join("  ", cell(a.Name, names), cell(a.Phase, phases), age, headline(a.Where))
		rows = append(rows, "  "+building.Join(" | ", facts, headline(a.Detail)))
	}
	return rows
}

// nodeRows names the nodes that have failed or are ready, and then those that wait, in the order of their builds' rows.
func (b *Board) nodeRows(s building.Status) (rows []string) {
	if len(s.Nodes) < 2 {
		return nil
	}
	groups := map[building.Node][]string{}
	names := slices.Sorted(maps.Keys(s.Nodes))
	for _, name := range names {
		groups[s.Nodes[name]] = append(groups[s.Nodes[name]], name)
	}
	add := func(state building.State, build, label string) {
		key := building.Node{State: state, Build: build}
		if nodes := groups[key]; nodes != nil {
			rows = append(rows, "  "+label+": "+report.Printable(NodeSpans(nodes)))
			delete(groups, key)
		}
	}
	short := func(build string) string { return ansi.Truncate(headline(build), widestBuild, "…") }
	for _, name := range names {
		n := s.Nodes[name]
		add(building.Failed, n.Build, b.Colours.Bad(building.Join(" at ", "failed", short(n.Build))))
	}
	add(building.Ready, "", b.Colours.Good("ready"))
	for _, a := range s.Running {
		add(building.Waiting, a.Name, building.Join(" for ", "waiting", short(a.Name)))
	}
	add(building.Waiting, "", "waiting")
	return rows
}

// buildFailure shows a failed build at once, since the summary may be hours away.
func (t *Text) buildFailure(p report.Progress) {
	failure := p.Builds.Failure
	if failure.IsLast {
		return
	}
	speaker := report.Printable(cmp.Or(p.Node, p.Builds.Machine, "nix"))
	for line := range strings.SplitSeq(report.Causes(verdict.BuildFailed, p.Text)[0], "\n") {
		t.quote(speaker, line)
	}
	var sentences []string
	if len(failure.Nodes) > 0 {
		sentences = append(sentences, NodeSpans(failure.Nodes)+" can no longer succeed.")
	}
	if !p.Builds.Ended && !t.saidBuildsGoOn {
		t.saidBuildsGoOn = true
		sentences = append(sentences, "Other builds go on.\nTo stop at the first error, use `--option keep-going false`.")
	}
	if len(sentences) > 0 {
		t.say("", "%s", strings.Join(sentences, " "))
	}
}

// longBuilds tells a log, which has no live view, about the builds that take long.
func (t *Text) longBuilds(p report.Progress) {
	s := t.shownOf(p.Node)
	for _, a := range p.Builds.Running {
		key := p.Builds.Machine + " " + a.Name
		if p.Time.Sub(a.Since) >= longBuild && !slices.Contains(s.longBuilds, key) {
			s.longBuilds = append(s.longBuilds, key)
			s.metered = p.Time
			t.say(p.Node, "%s", p.Builds.Line(a, p.Time))
			return
		}
	}
	s.metered = cmp.Or(s.metered, p.Time)
	if p.Time.Sub(s.metered) >= longSilence {
		s.metered = p.Time
		t.say(p.Node, "%s", p.Text)
	}
}
