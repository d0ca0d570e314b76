package screen

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/advice"
	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/settings"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

// Text writes for people.
type Text struct {
	// Out receives results, Err everything else.
	Out, Err io.Writer
	// Verbose shows how long each phase took.
	Verbose bool
	// NoProgress drops progress records.
	NoProgress bool
	// Board, if not nil, is shown as a live view. Err then gets only the lines that should stay.
	Board *Board
	// CI, if not nil, folds what Err gets.
	CI *CI

	// OneLog says that Out and Err are read together, so the summary needn't repeat a good node's notes.
	OneLog bool

	// Plans lays out the plans of nodes. Only a run that has plans needs it.
	Plans PlanScreen
	// Markdown writes the results of a deploy as Markdown.
	Markdown bool

	// Journal says that commands print journals, so that only their failures are news.
	Journal bool

	// LongForm is the command that shows the whole summary later. Without one, the summary leaves out no facts.
	LongForm string

	// Home, if not empty, is the folder that a terminal shows as ~ in the path of a log.
	Home string

	// Width and ErrWidth are the widths of Out and Err; 0 for a stream that is not a terminal.
	Width, ErrWidth int
	// OutColours and ErrColours are the colours of the two streams.
	OutColours, ErrColours Colours

	// goal is that of [Run].
	goal string
	// rollback says that the run is one.
	rollback bool
	results  []report.Result
	statuses []report.Status
	// active are the nodes between their turn and their result.
	active    map[string]bool
	shown     map[string]*shown
	commands  []report.Exec
	planned   []report.Planned
	facts     []report.Facts
	profiles  []report.Profiles
	collected []report.Collected
	frozen    []report.Frozen
	history   *report.FleetHistory
	dryRun    *report.DryRun
	// failures are the verdicts and reasons that have had their line, and annotated those that CI has got.
	failures, annotated []Shared
	// saidBuildsGoOn keeps the advice after a failed build from being repeated.
	saidBuildsGoOn bool
	// failed is the first error of a write.
	failed error
}

// PlanScreen lays out the plans of all nodes. Package plan implements it.
type PlanScreen interface {
	Show(all []report.Planned, s report.Summary, on Layout, verbose bool) string
}

// Handle implements [Handler]. Once a write has failed, it returns that error.
func (t *Text) Handle(r report.Record) error {
	if t.Board != nil {
		t.Board.update(r)
	}
	if r.Run != nil {
		t.CI.fold(r.Run.Time, "preparing "+r.Run.Source)
		t.goal = r.Run.Goal
	}
	switch {
	case r.Run != nil && !t.Verbose:
	case r.Run != nil && r.Run.Source == settings.KeyNodes:
		t.say("", "taking the nodes from the environment, without an evaluation")
	case r.Run != nil && r.Run.Source == nodemap.DefaultFlake: // which of its attributes has the map is not known yet
		t.say("", "evaluating the flake in this folder")
	case r.Run != nil:
		t.say("", "evaluating %s", r.Run.Source)
	case r.Reach != nil:
		t.reach(*r.Reach)
	case r.Plan != nil:
		for _, note := range t.notable(r.Plan.Notes) {
			t.say("", "%s", note)
		}
	case r.Announce != nil:
		t.announce(*r.Announce)
	case r.Progress != nil:
		t.progress(*r.Progress)
	case r.Phase != nil:
		t.phase(*r.Phase)
	case r.Result != nil:
		t.result(*r.Result)
	case r.LateFailure != nil, r.WatchNote != nil:
		t.amend(r)
	case r.Status != nil:
		status := *r.Status
		status.Notes = t.notable(status.Notes)
		t.statuses = append(t.statuses, status)
	case r.Generations != nil:
		t.profiles = append(t.profiles, *r.Generations)
	case r.Facts != nil:
		t.facts = append(t.facts, *r.Facts)
	case r.Collected != nil:
		t.collected = append(t.collected, *r.Collected)
	case r.Frozen != nil:
		t.frozen = append(t.frozen, *r.Frozen)
	case r.History != nil:
		t.history = r.History
	case r.DryRun != nil:
		t.dryRun = r.DryRun
	case r.Output != nil:
		t.output(*r.Output)
	case r.Exec != nil:
		t.exec(*r.Exec)
	case r.Planned != nil:
		t.planned = append(t.planned, *r.Planned)
	case r.Summary != nil && len(t.commands) > 0:
		t.execEnding(*r.Summary)
	case r.Summary != nil:
		t.annotateRepeats()
		t.write(t.Out, t.summary(*r.Summary))
	}
	return t.failed
}

func (t *Text) phase(p report.Phase) {
	if p.OK && !t.Verbose {
		p.Detail = news(p)
	}
	switch {
	case !p.OK && p.Node != "":
		return // the node's verdict follows, with the reason
	case !p.OK:
		t.say("", "%s: %s", p.Name, p.Detail)
		return
	case t.brief() && t.active[p.Node] && p.Step == "":
		return // the summary has the notes
	case p.Detail != "":
		t.say(p.Node, "%s", p.Detail)
	case t.Verbose && p.Cache != "":
		t.say(p.Node, "%s done in %s (cache %s)", p.Name, duration(p.Seconds), p.Cache)
	case t.Verbose:
		t.say(p.Node, "%s done in %s", p.Name, duration(p.Seconds))
	}
	for _, note := range t.notable(p.Notes) {
		shown := t.shownOf(p.Node)
		shown.notes = append(shown.notes, note)
		t.say(p.Node, "note: %s", note)
	}
}

func (t *Text) result(r report.Result) {
	if r.Verdict.Good() {
		shown := t.notable(r.Notes.Whole())
		if t.OneLog && !t.Markdown { // the reader of the summary has seen some above it
			shown = lists.Without(shown, t.shownOf(r.Node).notes)
		}
		r.Notes = slices.DeleteFunc(slices.Clone(r.Notes), func(note message.Text) bool { return !slices.Contains(shown, note.Whole()) })
	} else if !t.Verbose { // the other routine notes may explain a failure
		r.Notes = slices.DeleteFunc(slices.Clone(r.Notes), func(note message.Text) bool {
			return strings.HasPrefix(note.Whole(), message.ProbedAgain) || strings.HasPrefix(note.Whole(), message.CopiedAhead)
		})
	}
	t.rollback = t.rollback || r.Rollback
	t.results = append(t.results, r)
	t.finished(r.Time, r.Node, r.Verdict, r.Reason.EndOfOutput(1).Whole())
	t.annotate(r.Node, r.Verdict, r.Reason)
}

// summary has the table and, below, the explanations.
func (t *Text) summary(s report.Summary) string {
	switch {
	case len(t.statuses) > 0:
		return statusTable(t.statuses, s, t.Verbose, t.layout())
	case len(t.profiles) > 0:
		return profilesText(t.profiles, s, t.layout())
	case len(t.facts) > 0:
		return factsText(t.facts, s, t.Width)
	case len(t.collected) > 0:
		return collectedText(t.collected, s, t.layout())
	case len(t.frozen) > 0:
		return frozenText(t.frozen, s, t.layout())
	case t.history != nil:
		return historyText(*t.history, s, t.layout())
	case t.dryRun != nil:
		return dryRunText(*t.dryRun, t.results, t.layout())
	case len(t.planned) > 0:
		return t.Plans.Show(t.planned, s, t.layout(), t.Verbose)
	case t.Markdown:
		return t.resultsMarkdown(s)
	}
	return t.resultsText(s)
}

// ending says how many nodes are what, such as "built", and names the others.
func ending(total, good int, what string, s report.Summary) string {
	return endingWith(total, good, what, s, func(nodes []string) string { return strings.Join(nodes, ", ") })
}

// endingOfDeploy is the last line for these results. A freeze is somebody's decision, so it doesn't call those hosts failed.
func endingOfDeploy(results []report.Result, what string, s report.Summary, list func([]string) string) string {
	good := lists.Filter(results, func(r report.Result) bool { return r.Verdict.Good() })
	frozen := report.NodesOf(lists.Filter(results, advice.IsRefusedByFreeze))
	s.FailedBy = report.GroupByVerdict(results)
	s.Failed = lists.Without(s.Failed, frozen)
	return endingWith(len(results), len(good), what, s, list) + clause("frozen:", list(frozen))
}

// endingWith is [ending] with another way to list nodes.
func endingWith(total, good int, what string, s report.Summary, list func([]string) string) string {
	nodes := report.Counted(total, "node")
	switch {
	case s.Interrupted:
		return fmt.Sprintf("interrupted: %d of %s %s, in %s", good, nodes, what, duration(s.Seconds))
	case good == total:
		return fmt.Sprintf("%s %s, in %s", nodes, what, duration(s.Seconds))
	}
	var others string
	failed := s.Failed
	for _, g := range s.FailedBy {
		if word, ok := notFailed[g.Verdict]; ok {
			others += clause(word, list(g.Nodes))
			failed = lists.Without(failed, g.Nodes)
		}
	}
	return fmt.Sprintf("%d of %s %s, in %s", good, nodes, what, duration(s.Seconds)) +
		clause("failed:", list(failed)) + others + clause("skipped:", SomeNodes(s.Skipped))
}

// notFailed are the verdicts that a last line must not call a failure.
var notFailed = map[verdict.Verdict]string{verdict.Unknown: "unknown:", verdict.NotStarted: "not started:"}

// clause adds nodes to a last line; it is empty without nodes.
func clause(words, nodes string) string {
	if nodes == "" {
		return ""
	}
	return "; " + words + " " + nodes
}

func generations(r report.Result) string {
	show := func(s *host.Systems) string {
		if s == nil || s.Generation == 0 {
			return "?"
		}
		return fmt.Sprint(s.Generation)
	}
	switch {
	case r.From == nil && r.To == nil:
		return "-"
	case r.To == nil || r.From != nil && r.From.Generation == r.To.Generation:
		return show(r.From)
	}
	return show(r.From) + " → " + show(r.To)
}

func (t *Text) say(node, format string, args ...any) {
	node = cmp.Or(node, "deploy-ssh")
	text := node + ": " + report.PrintableLines(fmt.Sprintf(format, args...))
	// Indent the later lines of a text. If several nodes are active, their lines mix, so each
	// line begins with the node.
	under := "\n  "
	if t.several() {
		under = "\n" + node + ":   "
	}
	t.write(t.Err, Wrap(strings.ReplaceAll(strings.TrimRight(text, "\n"), "\n", under)+"\n", t.ErrWidth))
}

// several reports whether more than one node is active.
func (t *Text) several() bool { return len(t.active) > 1 }

// quote shows a line that another program has printed.
func (t *Text) quote(speaker, line string) { t.write(t.Err, speaker+" | "+report.Printable(line)+"\n") }

func (t *Text) write(to io.Writer, text string) {
	_, err := io.WriteString(to, text)
	t.failed = cmp.Or(t.failed, err)
}

func duration(seconds float64) string {
	d := time.Duration(seconds * float64(time.Second))
	switch {
	case d < 10*time.Second:
		return fmt.Sprintf("%.1fs", seconds)
	case d < time.Minute:
		return fmt.Sprintf("%.0fs", seconds)
	}
	return d.Round(time.Second).String()
}

// SystemHash is the hash of a store path; anything else is returned as it is.
func SystemHash(toplevel string) string {
	base := toplevel[strings.LastIndex(toplevel, "/")+1:]
	if hash, name, ok := strings.Cut(base, "-"); ok && len(hash) == 32 && name != "" {
		return hash
	}
	return toplevel
}

// ShortHash is the beginning of a system's hash, enough for a person to compare two.
func ShortHash(toplevel string) string {
	hash := SystemHash(toplevel)
	if strings.Contains(hash, "/") {
		return hash
	}
	return hash[:min(len(hash), 8)]
}

func Login(user, host string) string {
	if user == "" {
		return host
	}
	return user + "@" + host
}
