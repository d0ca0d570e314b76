package danger

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file has the rule for a service that gets another folder.

// stateMoves leaves out the data folder of PostgreSQL, which has a rule of its own.
func (c *Change) stateMoves() []system.Move {
	return lists.Filter(c.moves(), func(m system.Move) bool { return !m.IsCluster })
}

func movesState(c *Change) (all []finding) {
	moves := c.stateMoves()
	owned := lists.Filter(moves, func(m system.Move) bool { return !m.Certain && m.IsOwnedBy(c.Host.Owners[m.From]) })
	for _, m := range moves {
		i := slices.IndexFunc(owned, m.IsPartOf)
		if i >= 0 && owned[i].From != m.From { // the folder around it stands for both
			continue
		}
		m.Certain = m.Certain || i >= 0
		all = append(all, c.judgeMove(m)...)
	}
	return all
}

// claimedFolders are those that have data if their files belong to a service.
func (c *Change) claimedFolders() (all []string) {
	for _, m := range c.stateMoves() {
		if !m.Certain && len(m.Claimants) > 0 {
			all = append(all, m.From)
		}
	}
	return all
}

// judgeMove refuses a move of data until the host has shown a complete copy, or that there is nothing to copy. A move of a
// folder that may have no data gets a note instead.
func (c *Change) judgeMove(m system.Move) []finding {
	if slices.Contains(c.Host.Kinds[m.From], isFile) && !m.IsDatabase() { // such as a key
		return nil
	}
	name, from, to := m.Service.Title(), m.From, c.destination(m)
	switch state := c.wholeArrival(from, to); {
	case state == complete:
		return c.sampled(from, to)
	case !m.Certain && state == unseen:
		return noteAbout(from, fmt.Sprintf("%s moves from %s to %s%s", name, from, to, c.Host.describe(from)))
	case !m.Certain:
		return noteAbout(from, fmt.Sprintf("%s moves from %s, which has files, to %s%s", name, from, to, c.flaw(from, to, state)))
	case state == empty:
		return c.loses(name+" would start with an empty "+to+"; its files are in "+from, Copy{from, to}, state)
	default:
		return c.loses(name+" would look for the files of "+from+" in "+to+c.flaw(from, to, state), Copy{from, to}, state)
	}
}

// describe ends the note about a move whose folders the host has not compared.
func (h Host) describe(from string) string {
	if h.hasFiles(from) == yes {
		return "; the host has files in the old folder, and gave no answer about the new one"
	}
	return "; the host gave no answer about the old folder"
}

// destination is where the files of a move belong. For a DynamicUser, systemd keeps them in a private folder behind a link.
func (c *Change) destination(m system.Move) string {
	private := system.Private(m.To)
	switch {
	case c.willHaveFiles(m.To) == yes:
		return m.To
	case c.willHaveFiles(private) == yes:
		return private
	case c.willHaveFiles(m.To) == no && slices.Contains(c.Host.Kinds[m.From], isLink) && m.Service.IsPrivate(m.To): // it was private before, too
		return private
	}
	return m.To
}
