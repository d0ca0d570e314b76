package fleet

import (
	"fmt"
	"strings"
	"testing"

	"github.com/deploy-ssh/deploy-ssh/internal/decide/job"
	"github.com/deploy-ssh/deploy-ssh/tests/helpers/tooltest"
)

func (w *gitTeam) hasToken(want string) {
	w.t.Helper()
	for _, name := range teamHosts {
		if w.tokens[name] != want {
			w.fail(fmt.Sprintf("%s has the token %s, want %s", name, w.tokens[name], want))
		}
	}
}

// bystanderEvents are deploys in which nobody means to change the token.
var bystanderEvents = []func(*gitTeam){
	func(w *gitTeam) {
		w.push("Bot", w.edit(w.pick("a", "b", "readme")))
		w.ci()
	},
	func(w *gitTeam) {
		w.push("Bot", nil)
		w.ci(func(f *Fleet) { f.Goal = job.GoalSecrets })
	},
	func(w *gitTeam) {
		w.push("Bot", w.edit("a"))
		w.ci(func(f *Fleet) { f.NoSecrets = true })
	},
	func(w *gitTeam) { w.apply(w.t.Context(), w.freshRunner(), w.main[w.random.IntN(len(w.main))]) },
	func(w *gitTeam) {
		w.try("Eve", w.edit("readme"), w.random.IntN(2) == 0)
		delete(w.branches, "Eve")
	},
}

// A value that somebody has replaced from a branch stays away, until the main branch has had the new one and reverts it.
func TestNoReplacedValueReturnsUnasked(t *testing.T) {
	t.Parallel()
	tooltest.Need(t, "git")
	for seed := range uint64(max(historiesToPlay()/8, 1)) {
		withEachClone(t, fmt.Sprint(seed), seed+tooltest.Seed(t), func(w *gitTeam) {
			for range 2 {
				w.push("Cy", w.edit(w.pick("rekeyed", "token", "a")))
				w.succeeds(w.ci())
				leaked, name := w.head().parts["token"], w.pick("Ann", "Bob")
				for range 1 + w.random.IntN(2) {
					w.succeeds(w.try(name, w.edit("token"), w.random.IntN(3) == 0))
				}
				fresh := w.branches[name].edits["token"]
				staysFresh := func() {
					for range 3 {
						bystanderEvents[w.random.IntN(len(bystanderEvents))](w)
						w.hasToken(fresh)
					}
				}
				staysFresh()
				w.push("Bot", nil)
				beforeMerge := w.head()
				if !strings.Contains(w.ci().reason("a"), name) {
					w.fail("no refusal names " + name)
				}

				w.merge(name)
				w.succeeds(w.ci())
				w.isRefused(w.apply(w.t.Context(), w.freshRunner(), beforeMerge))
				staysFresh()

				w.push("Cy", edits{"token": leaked})
				w.succeeds(w.ci())
				w.hasToken(leaked)
			}
		})
	}
}
