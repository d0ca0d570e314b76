package fleet

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/internal/decide/rollback"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap"
	"github.com/deploy-ssh/deploy-ssh/internal/nodemap/rollout"
	"github.com/deploy-ssh/deploy-ssh/internal/report"
	"github.com/deploy-ssh/deploy-ssh/internal/util/storepath"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/hosttest"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

// lostToken is in [gitTeam.tokens] after a reboot.
const lostToken = "lost"

func withApp(n nodemap.Node, app storepath.Path) nodemap.Node {
	n.Profiles = []nodemap.Profile{{Name: "app", Kind: nodemap.ProfileCustom, Package: app}}
	n.ProfilesOrder = []string{nodemap.SystemProfile, "app"}
	return n
}

// undoStack is an editor's undo stack for a team's hosts. It reads nothing that the program records.
type undoStack struct {
	*gitTeam
	// before has the systems and the profile as they were before each change; nil for a change of the secret alone.
	before []edits
}

func (w *undoStack) state() edits {
	return edits{"a": w.Nodes["a"].Running, "b": w.Nodes["b"].Running, "a.app": w.Nodes["a"].Profiles["app"].Active}
}

// land commits edits on top of what the hosts have, and deploys them.
func (w *undoStack) land(e edits) {
	before := w.state()
	w.push("Cy", before.with(e))
	w.succeeds(w.ci(func(f *Fleet) { f.Rollout = rollout.Policy{} }))
	switch {
	case !maps.Equal(before, w.state()):
		w.before = append(w.before, before)
	case e["token"] != "" && w.head().parts["command"] == "":
		w.before = append(w.before, nil)
	}
}

// rollBackFleet runs a rollback without names, on a machine that has no reports.
func (w *undoStack) rollBackFleet() {
	want := w.state()
	stops := w.before[len(w.before)-1] == nil
	if !stops {
		want = w.before[len(w.before)-1]
		w.before = w.before[:len(w.before)-1]
	}
	nodes := []nodemap.Node{withApp(nodemap.Node{Name: "a"}, storepath.Path{}), {Name: "b"}}
	f := w.fleet(func(report.Record) {})
	f.Rollback = &rollback.Request{Unnamed: teamHosts, Started: time.Now()}
	switch w.random.IntN(4) {
	case 0:
		f.Rollout.Strategy = rollout.Lockstep
	case 1:
		f.Source = &job.Source{}
		f.Preview(w.t.Context(), nodes, nil)
	}
	run := fleetRun{results: w.rollBack(f, *f.Rollback, nodes)}
	w.tell("rollback: %s %s", run.verdicts(), run.reason("a"))
	if !stops {
		w.succeeds(run)
	} else if slices.ContainsFunc(run.results, func(r report.Result) bool { return r.Verdict != verdict.Refused }) {
		w.fail("the rollback has not stopped at the rotation")
	}
	if got := w.state(); !maps.Equal(got, want) || w.Nodes["a"].BootEntry != want["a"] {
		w.fail(fmt.Sprintf("the hosts have %s, want %s", got, want))
	}
}

var undoEvents = []func(*undoStack){
	func(w *undoStack) { w.land(w.edit(w.pick("a", "b", "a.app"), w.pick("a", "a.app", "token"))) },
	func(w *undoStack) { w.land(w.edit("a.app")) },
	func(w *undoStack) { w.land(w.edit(w.pick("b", "token"))) },
	func(w *undoStack) {
		w.tokens[w.pick(teamHosts...)] = lostToken
		w.land(nil)
	},
	func(w *undoStack) { // the secret comes from a command for one deploy
		w.land(w.edit("token", "command"))
		w.land(edits{"command": ""})
	},
	(*undoStack).rollBackFleet,
	(*undoStack).rollBackFleet,
	(*undoStack).rollBackFleet,
}

// A rollback takes back the last change of systems and profiles, and stops at a change of secrets.
func TestARollbackNeverSkipsAChange(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	for seed := range uint64(historiesToPlay() / 10) {
		withEachClone(t, fmt.Sprint(seed), seed+tooltest.Seed(t), func(team *gitTeam) {
			w := &undoStack{gitTeam: team}
			w.Nodes["a"].AddProfile("app", nodemap.ProfileCustom, hosttest.PackageOf("app", "1"))
			w.land(w.edit("token")) // no rollback gets past this
			w.land(w.edit("a", "a.app"))
			for range 10 {
				time.Sleep(time.Minute)
				undoEvents[w.random.IntN(len(undoEvents))](w)
			}
		})
	}
}
