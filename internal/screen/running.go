package screen

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/building"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/message"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
)

const (
	// meterInterval is the least time between two plain lines of one meter.
	meterInterval = 15 * time.Second
	// heldLines is how much of its activation's output a failed node shows above the live view.
	heldLines = 8
)

// shown is what [Text] remembers of a node, or of the whole run, while it runs.
type shown struct {
	// metered is when the last line of a meter was printed in this phase.
	metered time.Time
	// held is the end of the host's output that only the live view has shown.
	held []string
	// notes are those that were printed when their phase ended.
	notes []string
	// longBuilds are the builds that have had their line in a log.
	longBuilds []string
	// saidSettling is set once the wait for services has had its line.
	saidSettling bool
	ended        bool
}

func (t *Text) shownOf(node string) *shown {
	if t.shown == nil {
		t.shown = map[string]*shown{}
	}
	if t.shown[node] == nil {
		t.shown[node] = &shown{}
	}
	return t.shown[node]
}

// brief reports whether the routine of a node appears only in its line of the live view.
func (t *Text) brief() bool { return t.Board != nil && !t.Verbose }

// onlyBuilds reports whether nothing worth a line happens in a node's turn, because its system was built before that.
func (t *Text) onlyBuilds() bool { return t.goal == report.GoalBuild && !t.Verbose }

func (t *Text) announce(a report.Announce) {
	t.rollback = a.Rollback
	if a.Failed {
		return
	}
	if t.active == nil {
		t.active = map[string]bool{}
	}
	alone := !t.several()
	t.active[a.Node] = true
	text := fmt.Sprintf("[%d/%d] %s: %s", a.Index, a.Total, a.Node, opening(t.goal, a))
	switch {
	case t.brief(), t.onlyBuilds():
		return
	case !t.several() && t.CI != nil: // the group's title is its line
		t.CI.fold(a.Time, text)
		return
	case t.several() && alone: // groups can't overlap
		t.CI.fold(a.Time, "several nodes at once")
	}
	t.say("", "%s", text)
}

// isFromNix reports whether the deployer's Nix printed the text.
func isFromNix(p report.Progress) bool {
	waits := p.Phase == report.Pause || p.Phase == report.Watch
	return p.Node == "" && !waits && p.Total == 0 && !p.Meter && !p.Begins
}

func isPlanMeter(p report.Progress) bool { return p.Phase == report.Probe && p.Total > 0 }

func isRoutine(p report.Progress) bool {
	activating := p.Phase == report.Switch || p.Phase == report.Finalize || p.Phase == report.Tidy || p.Phase == report.ProfilePhase
	// The result covers these two: it names failed units, and a user's activation that has failed again on the second try.
	judged := strings.HasPrefix(p.Text, "warning: the following units failed") || strings.HasPrefix(p.Text, "warning: user activation for")
	warning := !judged && strings.Contains(strings.ToLower(p.Text), "warning")
	return p.FromHost && activating && !warning
}

func (t *Text) progress(p report.Progress) {
	s := t.shownOf(p.Node)
	switch {
	case p.Verdict != "":
		t.finished(p.Time, p.Node, p.Verdict, p.Text)
	case p.Builds != nil && p.Builds.Failure != nil:
		t.buildFailure(p)
	case isPlanMeter(p): // only for the live view
	case !t.Verbose && p.FromHost && strings.HasPrefix(p.Text, "Not checking switch inhibitors (action = "): // they only apply to an activation
	case p.Warning:
		t.say(p.Node, "%s", p.Text)
	case p.Begins:
		s.metered = time.Time{}
	case t.NoProgress, p.Meter && t.Board != nil:
	case p.Builds != nil && p.Meter:
		t.longBuilds(p)
	case p.Builds != nil: // it names the packages
		t.say(p.Node, "%s", p.Text)
	case p.Meter && p.Total > 0 && p.Done == 0: // an evaluation that has only begun is no news for a log
	case !p.RollbackAt.IsZero(), p.Transient && t.brief():
	case p.Meter && p.Time.Sub(s.metered) < meterInterval:
	case p.Text == message.Settling && s.saidSettling:
	case p.Meter:
		s.metered = p.Time
		s.saidSettling = s.saidSettling || p.Text == message.Settling
		t.say(p.Node, "%s", p.Text)
	case t.brief() && isRoutine(p):
		s.held = append(s.held[max(0, len(s.held)+1-heldLines):], p.Text)
	case p.FromHost || p.FromStep:
		t.quote(p.Node, p.Text)
	case isFromNix(p):
		t.quote("nix", p.Text)
	default:
		t.say(p.Node, "%s", p.Text)
	}
}

var storeHash = regexp.MustCompile(`/nix/store/[0-9a-z]{32}-`)

// outputExplains reports whether the end of the host's output may say more about a failure than its reason does.
func outputExplains(v verdict.Verdict, reason string) bool {
	switch v {
	case verdict.Refused, verdict.TimedOut, verdict.ActivationFailed, verdict.Partial, verdict.Unfinalized:
		return !strings.Contains(reason, "\n"+message.QuoteMark)
	}
	return false
}

// annotate puts a failure on the page of a CI job, unless an earlier node has had the same.
func (t *Text) annotate(node string, v verdict.Verdict, reason message.Text) {
	if t.CI == nil || v.Good() || v.Row().Class == verdict.Neither {
		return
	}
	word := VerdictWord(v, t.rollback)
	key := word + "\n" + reason.Whole()
	isNew := !slices.ContainsFunc(t.annotated, func(s Shared) bool { return s.Key == key })
	t.annotated = Share(t.annotated, node, key, word)
	if byNix(v) {
		reason = message.Of(storeHash.ReplaceAllString(report.Causes(v, reason.Public())[0], ""))
	}
	if isNew {
		t.CI.Annotate(node+": "+word, reason)
	}
}

// annotateRepeats names the nodes that annotate has left out. GitHub shows only ten annotations for a step.
func (t *Text) annotateRepeats() {
	for _, same := range t.annotated {
		if len(same.Nodes) > 1 {
			t.CI.Annotate(SomeNodes(same.Nodes[1:])+": "+same.text, message.Of("same as "+same.Nodes[0]))
		}
	}
}

// firstWithFailure returns the first node whose line has shown this verdict and reason, which may be this node. A line that CI has
// folded away doesn't count.
func (t *Text) firstWithFailure(node string, v verdict.Verdict, reason string) string {
	if reason == "" || v.Good() || t.Verbose {
		return node
	}
	key := string(v) + "\n" + reason
	if i := slices.IndexFunc(t.failures, func(s Shared) bool { return s.Key == key }); i >= 0 {
		return t.failures[i].Nodes[0]
	}
	if !t.CI.isFolding() {
		t.failures = Share(t.failures, node, key, reason)
	}
	return node
}

// finished shows once how a node ended. The summary has the rest of the reason.
func (t *Text) finished(at time.Time, node string, v verdict.Verdict, reason string) {
	s := t.shownOf(node)
	if s.ended {
		return
	}
	held, whole := s.held, reason
	if byNix(v) {
		reason = storeHash.ReplaceAllString(report.Causes(v, reason)[0], "")
	}
	*s = shown{ended: true, notes: s.notes}
	delete(t.active, node)
	if len(t.active) == 0 {
		t.CI.Unfold(at)
	}
	if outputExplains(v, reason) {
		for _, line := range held {
			t.quote(node, line)
		}
	}
	reason = headline(reason)
	if first := t.firstWithFailure(node, v, whole); first != node {
		reason = "same as " + first
	}
	switch word := VerdictWord(v, t.rollback); {
	case v.Row().Class == verdict.Neither && t.brief(): // they would push the failure that stopped the run off the screen
	case v.Good() && t.onlyBuilds():
	case v.Good() && t.brief() && t.Width > 0: // the live view names the node until the summary does
	case t.brief() && t.Board.total == 1 && t.Width > 0: // the summary follows at once
	case t.Board != nil:
		t.write(t.Err, t.Board.verdictLine(node, t.Board.Colours.Of(v, word), reason)+"\n")
	default:
		t.write(t.Err, building.Join(": ", node, t.ErrColours.Of(v, word), reason)+"\n")
	}
}
