package fleet

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/action"
	"github.com/deploy-ssh/deploy-ssh/internal/deploy/question"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/secrets/placement"
	"github.com/deploy-ssh/deploy-ssh/internal/session"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
)

// site is a [hosttest.Site] with the verbs of a fleet.
type site struct {
	*hosttest.Site
	t *testing.T
}

func newSite(t *testing.T) *site { return &site{hosttest.NewSite(t), t} }

// fleet is the one place where tests make a fleet. All that it does happens on the site.
func (s *site) fleet(emit func(report.Record)) *Fleet {
	f := &Fleet{
		Options: job.Options{Limits: job.DefaultLimits(), Deploy: noWayBack}, Rules: session.Rules{Open: s.Connect}, Emit: emit,
		Tools: deploy.Tools{
			Copy:  s.Copy,
			Ask:   func(a question.Asker) deploy.Asker { return s.Asker(a) },
			Act:   func(a action.Actor) deploy.Actor { return s.Actor(a) },
			Place: func(n nodemap.Node, set *placement.Set) deploy.Placer { return s.Placer(n, set) },
		},
	}
	f.Copier.Runner = hosttest.EmptyStore{}
	return f
}

// fleetWith is a fleet after a change, for tests that have the way back of --confirm-timeout.
func (s *site) fleetWith(change func(*Fleet)) *Fleet {
	f := s.fleet(func(report.Record) {})
	f.Deploy = nodemap.Deploy{}
	if change != nil {
		change(f)
	}
	return f
}

// watch calls a verb of the fleet, and has the site check its results.
func (s *site) watch(f *Fleet, nodes []nodemap.Node, verb func()) []report.Record {
	s.t.Helper()
	emit := f.Emit
	defer func() { f.Emit = emit }()
	records := s.Check(f.Options, nodes, func(send func(report.Record)) {
		f.Emit = func(r report.Record) {
			emit(r)
			send(r)
		}
		verb()
	})
	checkPublicFormats(s.t, records)
	return records
}

func (s *site) apply(ctx context.Context, f *Fleet, nodes []nodemap.Node, buildErrors map[string]error) (all []report.Result) {
	s.t.Helper()
	s.watch(f, nodes, func() { all = f.Run(ctx, nodes, buildErrors) })
	return all
}

func (s *site) plan(ctx context.Context, f *Fleet, nodes []nodemap.Node, buildErrors map[string]error, options deploy.PlanOptions) (all []report.Planned) {
	s.t.Helper()
	s.watch(f, nodes, func() { all = f.StartPlan(ctx, nodes, options).Finish(ctx, buildErrors) })
	return all
}

func (s *site) status(ctx context.Context, f *Fleet, nodes []nodemap.Node) (all []report.Status) {
	s.t.Helper()
	s.watch(f, nodes, func() { all = f.Status(ctx, nodes) })
	return all
}

// fleetRun is what came of a run over a site.
type fleetRun struct {
	results []report.Result
	records []report.Record
}

func (s *site) run(t *testing.T, ctx context.Context, toplevel string, names string, change func(*Fleet)) fleetRun {
	t.Helper()
	var nodes []nodemap.Node
	for _, name := range strings.Fields(names) {
		nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel)})
	}
	return s.runNodes(ctx, nodes, change)
}

func (s *site) runNodes(ctx context.Context, nodes []nodemap.Node, change func(*Fleet)) fleetRun {
	s.t.Helper()
	var out fleetRun
	f := s.fleet(func(r report.Record) { out.records = append(out.records, r) })
	if change != nil {
		change(f)
	}
	out.results = s.apply(ctx, f, nodes, nil)
	return out
}

// runSteps deploys nodes that all have these steps.
func (s *site) runSteps(ctx context.Context, toplevel, names, before, after string, change func(*Fleet)) fleetRun {
	var nodes []nodemap.Node
	for _, name := range strings.Fields(names) {
		nodes = append(nodes, nodemap.Node{Name: name, Toplevel: storepath.MustParse(toplevel), Before: hosttest.ParseSteps(before), After: hosttest.ParseSteps(after)})
	}
	return s.runNodes(ctx, nodes, change)
}

// ended compares how a node has ended, with the reason if one is wanted, and what was done meanwhile.
func (s *site) ended(t *testing.T, r report.Result, want, did string) {
	t.Helper()
	text := string(r.Verdict)
	if r.Reason != nil && strings.Contains(want, ":") {
		text += ": " + r.Reason.Whole()
	}
	if text != want {
		t.Errorf("got %s\nwant %s", text, want)
	}
	if diff := cmp.Diff(did, s.NotableCalls()); diff != "" {
		t.Errorf("calls (-want +got):\n%s", diff)
	}
}

func (r fleetRun) verdicts() string {
	var words []string
	for _, result := range r.results {
		words = append(words, result.Node+" "+string(result.Verdict))
	}
	return strings.Join(words, ", ")
}

// shown is the records in short: "+a" for an announcement, "a.copy" for a phase and
// "-a" for a result.
func (r fleetRun) shown() string {
	var words []string
	for _, record := range r.records {
		switch {
		case record.Announce != nil:
			words = append(words, "+"+record.Announce.Node)
		case record.Phase != nil:
			words = append(words, record.Phase.Node+"."+string(record.Phase.Name))
		case record.Result != nil:
			words = append(words, "-"+record.Result.Node)
		}
	}
	return strings.Join(words, " ")
}

func (r fleetRun) reason(node string) string {
	for _, result := range r.results {
		if result.Node == node {
			return result.Reason.Whole()
		}
	}
	return ""
}

func names(n int) string {
	var all []string
	for i := range n {
		all = append(all, fmt.Sprintf("n%02d", i))
	}
	return strings.Join(all, " ")
}

func limit(text string) (l rollout.Limit) {
	_ = l.Set(text)
	return l
}

// onTarget is what --build-on-target sets.
func onTarget() nodemap.Deploy {
	yes := true
	return nodemap.Deploy{BuildOnTarget: &yes}
}

// noWayBack is what --confirm-timeout 0 sets.
var noWayBack = nodemap.Deploy{Confirm: new(nodemap.Duration)}

// inOrder goes through the cases of a test in one order, so that their transcripts keep their numbers.
func inOrder[K comparable, V any](cases map[K]V) iter.Seq2[K, V] {
	return func(yield func(K, V) bool) {
		for _, key := range slices.SortedFunc(maps.Keys(cases), func(a, b K) int { return strings.Compare(fmt.Sprint(a), fmt.Sprint(b)) }) {
			if !yield(key, cases[key]) {
				return
			}
		}
	}
}
