package job

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/host"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict"
	"github.com/deploy-ssh/deploy-ssh/internal/verdict/cause"
)

// TwoGenerations finds the generations that the verb diff compares. A from of 0 is the one that ran before to, and a to of 0 is the
// running system, which may have no number. end is not nil if there is nothing to compare.
func (p *Plan) TwoGenerations(from, to int) (before, after host.Generation, end *verdict.Decision) {
	h := p.Host
	if p.Node.NoSystem {
		return before, after, verdict.Refuse(0, "the node has no NixOS system, and only the generations of those can be compared")
	}
	after = host.Generation{System: h.BaseOf(h.Running)} // a generation is never a specialisation
	if after.System == h.Profile {
		after.Number = h.Generation
	}
	if from == 0 && to > 0 {
		from = verdict.SystemHistory(h).Predecessor(to)
	}
	for _, g := range h.Generations {
		if g.Number == to {
			after = g
		}
		if g.Number == from || (from == 0 && g.Number < to) {
			before = g
		}
	}
	for _, number := range []int{from, to} {
		if number > 0 && !slices.ContainsFunc(h.Generations, func(g host.Generation) bool { return g.Number == number }) {
			return before, after, verdict.Refuse(cause.NoGeneration, fmt.Sprintf("the host has no generation %d", number))
		}
	}
	switch {
	case before.System == "":
		return before, after, verdict.Refuse(cause.NoGeneration, fmt.Sprintf("the host has no generation before %d", to))
	case after.System == "":
		return before, after, verdict.Refuse(0, "the host runs no NixOS system")
	case before.Details.Gone:
		return before, after, goneGeneration(before)
	case after.Details.Gone:
		return before, after, goneGeneration(after)
	case before.System == after.System:
		return before, after, ends(verdict.Unchanged, "")
	}
	return before, after, nil
}

func goneGeneration(g host.Generation) *verdict.Decision {
	return verdict.Refuse(cause.NoGeneration, fmt.Sprintf("the system of generation %d is no longer in the host's store", g.Number))
}
