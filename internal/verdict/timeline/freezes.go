package timeline

import (
	"cmp"
	"slices"
	"time"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
)

// This file adds the freezes. A rollback doesn't see them, so they never split a change.

// FreezeEntry says that somebody has frozen one host, or lifted its freeze.
type FreezeEntry struct {
	node string
	host.FreezeEvent
}

// FreezeEntries returns a host's history of freezes, together with its present one, which that history may lack.
func FreezeEntries(node string, events []host.FreezeEvent, present *host.Freeze) (all []FreezeEntry) {
	if present != nil && !present.Unreadable {
		events = append(slices.Clone(events), host.FreezeEvent{Freeze: *present})
	}
	for _, e := range events {
		e.Time = e.Time.UTC()
		all = addNew(all, FreezeEntry{node, e})
	}
	return all
}

// freezePause is the longest time between two hosts of one command, each of which gets the time of its own turn.
const freezePause = time.Minute

// WithFreezes sorts the freezes of all hosts in among the changes. The newest comes first.
func WithFreezes(changes []Change, entries []FreezeEntry) []Change {
	var freezes []Change
	for _, e := range slices.SortedStableFunc(slices.Values(entries), func(a, b FreezeEntry) int { return a.Time.Compare(b.Time) }) {
		i := e.commandIn(freezes)
		if i < 0 {
			i = len(freezes)
			freezes = append(freezes, Change{Time: e.Time, Kind: e.kind(), By: []host.Deployer{e.By}, Reason: e.Reason})
		}
		freezes[i].Hosts = append(freezes[i].Hosts, e.outcome())
	}
	all := slices.Clone(changes)
	for _, c := range slices.Backward(freezes) {
		slices.SortFunc(c.Hosts, func(a, b Outcome) int { return cmp.Compare(a.Node, b.Node) })
		all = append(all, c)
	}
	slices.SortStableFunc(all, func(a, b Change) int { return b.Time.Compare(a.Time) })
	return all
}

// commandIn returns the index of the earlier freeze or lift that the same command has made on other hosts; -1 if there is none.
func (e FreezeEntry) commandIn(earlier []Change) int {
	found := -1
	for i, c := range slices.Backward(earlier) {
		if slices.ContainsFunc(c.Hosts, func(o Outcome) bool { return o.Node == e.node }) {
			break // each host's events stay in their order
		}
		isAlike := c.Kind == e.kind() && c.By[0] == e.By && c.Reason == e.Reason
		if isAlike && e.Time.Sub(c.LastTime()) <= freezePause {
			found = i
		}
	}
	return found
}

func (e FreezeEntry) kind() Kind {
	if e.Lifted {
		return Lift
	}
	return Freeze
}

func (e FreezeEntry) outcome() Outcome {
	if e.Lifted {
		return Outcome{Node: e.node, Result: "lifted", Time: e.Time}
	}
	return Outcome{Node: e.node, Result: "frozen", Time: e.Time}
}
