package history

import (
	"math/rand/v2"
	"slices"
)

// Generate returns the histories of a seed, until they have this many deploys. More deploys only add histories at the end.
// With postgres, every fourth history has the real PostgreSQL, beginning with the second.
func Generate(seed uint64, deploys int, postgres bool) []History {
	var all []History
	for deploys > 0 {
		g := generator{Rand: rand.New(rand.NewPCG(seed, uint64(len(all))))}
		g.drawTraits(postgres && len(all)%4 == 1)
		g.config = g.First()
		for range 2 + g.IntN(2) {
			g.drawRound()
		}
		if g.last == Revert { // the interesting part is the second try
			g.drawRound()
		}
		all = append(all, g.History)
		deploys -= g.Deploys()
	}
	return all
}

// generator draws one history.
type generator struct {
	*rand.Rand
	History
	config Config
	// last is the main commit of the last round, and hasFailed says that its deploy had a fault or a broken unit.
	last      Action
	hasFailed bool
}

func (g *generator) chance(percent int) bool { return g.IntN(100) < percent }

func (g *generator) drawTraits(postgres bool) {
	if postgres {
		g.Traits = []Trait{Postgres}
	}
	percents := map[Trait]int{Worker: 30, Socket: 25, Wants: 30, Dynamic: 25, Link: 25, Srv: 40, LeavesVarLib: 35, Chat: 35, AutoRollback: 25, UnlessUpgraded: 40}
	for _, t := range traits {
		with := History{Traits: append(slices.Clone(g.Traits), t)}
		if g.chance(percents[t]) && with.clash() == nil {
			g.Traits = with.Traits
		}
	}
}

// drawRound adds some commits, their deploy, and what the team does next.
func (g *generator) drawRound() {
	if g.config.Broken && g.chance(75) {
		g.commit(Fix)
	}
	g.last = g.drawCommit()
	g.commit(g.last)
	// A revert rarely comes alone, so the host seldom gets exactly its old system.
	if g.chance(20) || (g.last == Revert && g.chance(50)) {
		g.commitOneOf(Edit, Edit, Edit, Tune, Tune, Upgrade, Upgrade, Move)
	}
	if g.last != Revert && g.chance(35) {
		g.commitOneOf(Break)
	}
	deploy := g.drawDeploy(Apply, 40)
	g.Events = append(g.Events, deploy)
	g.hasFailed = g.config.Broken || deploy.Fault != ""

	// People do more after a failure.
	percent := 25
	if g.hasFailed {
		percent = 60
	}
	for ; g.chance(percent); percent /= 2 {
		next := pick(g, Reboot, Reboot, Reboot, Rollback, Rollback, Paste, Paste)
		if next == Rollback {
			g.Events = append(g.Events, g.drawDeploy(Rollback, 15))
		} else {
			g.Events = append(g.Events, Event{Action: next})
		}
	}
}

// drawCommit prefers what teams do next: they add the line that a refusal asks for, revert what has failed, and try a reverted move again.
func (g *generator) drawCommit() Action {
	weights := map[Action]int{Edit: 1, Tune: 1, Move: 8, Bare: 1, Partial: 4, AddLine: 12, Upgrade: 3, Revert: 2}
	switch {
	case g.last == Revert:
		weights[Move] = 30
	case g.last == Move && g.hasFailed:
		weights = map[Action]int{Edit: 3, Tune: 2, Move: 2, Upgrade: 1, Revert: 10}
	}
	var urn []Action
	for _, commit := range commits {
		if g.allows(g.config, commit) {
			urn = append(urn, slices.Repeat([]Action{commit}, weights[commit])...)
		}
	}
	return pick(g, urn...)
}

// commitOneOf draws a commit, and adds it if it is possible.
func (g *generator) commitOneOf(urn ...Action) {
	if commit := pick(g, urn...); g.allows(g.config, commit) {
		g.commit(commit)
	}
}

func (g *generator) commit(a Action) {
	g.config = g.config.After(a)
	g.Events = append(g.Events, Event{Action: a})
}

func (g *generator) drawDeploy(verb Action, faultPercent int) Event {
	e := Event{Action: verb}
	if !g.chance(faultPercent) {
		return e
	}
	e.Fault = pick(g, Kill, Kill, Kill, Kill, Suspend, Suspend, Disconnect, Blip, HostReboot, HostReboot)
	e.At = pick(g, Copied, Stopped, Stepped, Stepped, Activated, Activated, Switched)
	if verb == Apply && e.Fault == Kill {
		e.Then = pick(g, "", "", "", Apply, Reboot)
	}
	return e
}

func pick[T any](g *generator, from ...T) T { return from[g.IntN(len(from))] }
