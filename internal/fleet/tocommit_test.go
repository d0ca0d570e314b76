package fleet

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/tocommit"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// toCommit rolls nodes back to a commit, on a machine that has neither reports nor the checkout.
func (w *undoStack) toCommit(hash string, nodes []nodemap.Node, change func(*Fleet)) fleetRun {
	f := w.fleet(func(report.Record) {})
	f.Rollback, f.Source = &rollback.Request{Commit: &rollback.Commit{Hash: hash[:8]}}, &job.Source{}
	change(f)
	run := fleetRun{results: w.rollBack(f, *f.Rollback, nodes)}
	w.tell("rollback to %.8s: %s %s %s", hash, run.verdicts(), run.reason("a"), run.reason("b"))
	return run
}

func TestRollbackToEachCommit(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	nodes := []nodemap.Node{withApp(nodemap.Node{Name: "a"}, storepath.Path{}), {Name: "b"}}
	withEachClone(t, "systems and a profile", tooltest.Seed(t), func(team *gitTeam) {
		w := &undoStack{gitTeam: team}
		w.Nodes["a"].AddProfile("app", nodemap.ProfileCustom, hosttest.PackageOf("app", "1"))
		states := map[string]edits{}
		var commits []string
		for _, parts := range [][]string{{"a", "a.app"}, {"b"}, {"a.app"}, {"a"}, {"a", "b", "a.app"}} {
			w.land(w.edit(parts...))
			commits = append(commits, w.head().Commit)
			states[w.head().Commit] = w.state()
		}
		ways := []func(*Fleet){
			func(*Fleet) {},
			func(f *Fleet) { f.Rollout.Strategy = rollout.Lockstep },
			func(f *Fleet) { f.Preview(w.t.Context(), nodes, nil) },
		}
		// Back, further back, the same again, and forward.
		for i, place := range []int{3, 1, 1, 0, 2, 4} {
			w.succeeds(w.toCommit(commits[place], nodes, ways[i%len(ways)]))
			if got := w.state(); !maps.Equal(got, states[commits[place]]) || w.Nodes["b"].BootEntry != got["b"] {
				w.fail("the hosts don't have what they had at that commit")
			}
		}

		// Only host a knows the commit.
		if run := w.toCommit(commits[3], nodes[1:], ways[0]); run.results[0].Verdict != verdict.Refused || w.state()["b"] != states[commits[4]]["b"] {
			w.fail("b was not refused")
		}
		run := w.toCommit(commits[3], nodes[1:], func(f *Fleet) {
			f.RecordsOfOthers = func() []tocommit.Records {
				return w.fleet(func(report.Record) {}).Records(w.t.Context(), nodes[:1])
			}
		})
		namesDeploy := func(note string) bool { return strings.HasPrefix(note, "undoing 1 deploy: "+commits[4][:8]) }
		if w.state()["b"] != states[commits[3]]["b"] || !slices.ContainsFunc(run.results[0].Notes.Whole(), namesDeploy) {
			w.fail("b has not undone the last commit")
		}
	})
}
