package danger

import (
	"fmt"
	"slices"

	"github.com/deploy-ssh/deploy-ssh/internal/compare/system"
	"github.com/deploy-ssh/deploy-ssh/internal/util/lists"
)

// This file judges whether the files of a folder have arrived in another. People often copy them first, so only the host can tell.

// Copy is a folder, and the place that should have its files.
type Copy struct{ From, To string }

// CopyState is what a [Copy] looks like. The zero value is for one that the host could not look at.
type CopyState string

const (
	complete CopyState = "complete"
	empty    CopyState = "empty"
	// nested is for a copy that lies one level too deep, and outdated for one in which all is older than a file of the original.
	nested   CopyState = "nested"
	outdated CopyState = "outdated"
)

// arrival says whether the new system will have the files of a folder at a path.
func (c *Change) arrival(from, to string) CopyState {
	had, has := c.Host.hasFiles(from), c.willHaveFiles(to)
	switch state := c.Host.Copies[Copy{from, c.preview(to)}]; {
	case has == yes && state != "":
		return state
	case had == no || c.preview(to) == from:
		return complete
	case had == yes && has == no:
		return empty
	}
	return ""
}

// flaws end a sentence about a place that should have some files.
var flaws = map[CopyState]string{empty: ", which has none", outdated: ", which has an outdated copy", nested: ", which has them one level too deep"}

// moves are those of all services. Many rules ask for them, so the systems are compared only once.
func (c *Change) moves() []system.Move {
	if both := [2]*system.System{c.Old.System, c.New.System}; both != c.movedBetween {
		c.moved, c.movedBetween = system.Moves(c.Old.System, c.New.System), both
	}
	return c.moved
}

// stateMoves leaves out the data folder of PostgreSQL, which has a rule of its own.
func (c *Change) stateMoves() []system.Move {
	return lists.Filter(c.moves(), func(m system.Move) bool { return !m.IsCluster })
}

func movesState(c *Change) (all []finding) {
	for _, m := range c.stateMoves() {
		from, to := m.From, m.To
		if slices.Contains(c.Host.Kinds[from], isFile) && !m.IsDatabase() { // such as a key
			continue
		}
		if c.willHaveFiles(to) != yes && c.willHaveFiles(system.Private(to)) == yes {
			to = system.Private(to)
		}
		state := c.arrival(from, to)
		switch name := m.Service.Title(); {
		case state == complete:
		case state == "" || !m.Certain:
			all = append(all, doubt(fmt.Sprintf("whether %s finds its files when it moves from %s to %s", name, from, to))...)
		case state == empty:
			if slices.Contains(c.Host.Kinds[from], isLink) && m.Service.IsPrivate(to) { // it was private before, too
				to = system.Private(to)
			}
			all = append(all, c.loses(name+" would start with an empty "+to+"; its files are in "+from, Copy{from, to}, state)...)
		default:
			all = append(all, c.loses(name+" would look for the files of "+from+" in "+to+flaws[state], Copy{from, to}, state)...)
		}
	}
	return all
}

// copies are the folders whose files the new system may show elsewhere, each with the place where the host has that now.
func (c *Change) copies() (all []Copy) {
	for folder, target := range c.newLinks() {
		all = append(all, Copy{folder, c.preview(target)})
	}
	for _, m := range c.changedMounts() {
		if m.covers() {
			all = append(all, Copy{m.new.Point, c.preview(m.new.Point)})
		} else if holdsData(m.old) {
			all = append(all, Copy{m.old.Point, c.preview(m.old.Point)})
		}
	}
	for _, m := range c.stateMoves() {
		all = append(all, Copy{m.From, c.preview(m.To)}, Copy{m.From, c.preview(system.Private(m.To))})
	}
	return slices.Compact(all)
}

// dataFolders are the places in which the rules about data look for files.
func (c *Change) dataFolders() []string {
	all := lists.Map(c.wipes(), func(rule system.Rule) string { return rule.Path })
	for _, pair := range c.copies() {
		all = append(all, pair.From, pair.To)
	}
	return all
}
